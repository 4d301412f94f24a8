import { directory, integer } from '../../config/kinds.ts';
import { option } from '../../config/option.ts';
import type { Command } from '../command.ts';
import { nodeSelectionFlags, ownEtcd, store } from '../common-flags.ts';

/** Backup commands compatible with current and former CKE versions, in help order. */
export const etcdBackupCommands: readonly Command[] = [
  {
    words: ['etcd', 'local-backup'],
    summary: 'save a backup into a folder of this machine, and remove the oldest',
    flags: {
      dir: option(directory, {
        group: 'Snapshots',
        help: 'the folder, which is made where it is missing',
        default: '/var/cke/etcd-backups',
      }),
      'max-backups': option(integer(1, 1_000_000), {
        group: 'Snapshots',
        help: 'how many to keep',
        default: '10',
      }),
      ...ownEtcd,
      ...nodeSelectionFlags,
    },
    examples: [
      {
        does: 'From a timer of systemd or cron',
        line: 'e2d etcd local-backup --dir /var/backups/etcd --max-backups 14',
      },
    ],
    singleDash: true,
    load: () => import('./local-backup.ts'),
  },
  {
    words: ['etcd', 'backup'],
    summary: 'list the snapshots of the store as CKE does, or get one into this directory',
    flags: { ...store, ...nodeSelectionFlags },
    argument: { name: 'list|get NAME', many: true, offers: ['list', 'get'] },
    examples: [
      { does: 'Their names, as JSON', line: 'e2d etcd backup list' },
      {
        does: 'One as a database, zipped by gzip',
        line: 'e2d etcd backup get snapshot-20261121_100000.db.gz',
      },
    ],
    singleDash: true,
    load: () => import('./backup.ts'),
  },
];
