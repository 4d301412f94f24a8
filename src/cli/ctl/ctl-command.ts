import { integer, matching } from '../../config/kinds.ts';
import { option } from '../../config/option.ts';
import type { Command } from '../command.ts';
import { nodeSelectionFlags, store } from '../common-flags.ts';

const { 'snapshot-backup-url': _, ...keysToStore } = store;

/** A replacement for etcd-manager-ctl, with the same commands and flags. */
export const ctlCommand: Command = {
  words: ['ctl'],
  summary: 'what etcd-manager-ctl does: orders that lie in the store, for --control-store',
  flags: {
    'backup-store': option(matching(/^\P{Cc}+$/u, 'the URL or folder of a store', 'URL'), {
      group: 'Snapshots',
      help: 'the store',
      defaultNote: 'that of the node, else /backups',
    }),
    'member-count': option(integer(1, 99), {
      group: 'Cluster',
      help: 'for configure-cluster: how many members the cluster is to have',
    }),
    'etcd-version': option(matching(/^\d+\.\d+\.\d+$/, 'a version such as 3.6.14', 'VERSION'), {
      group: 'Cluster',
      help: 'for configure-cluster: the version of etcd that it is to run',
    }),
    lineage: option(matching(/^\S+$/, 'the name of a lineage', 'LINEAGE'), {
      group: 'Cluster',
      help: 'for restore-backup: the lineage whose later writes you give up, where one is alive',
    }),
    ...keysToStore,
    ...nodeSelectionFlags,
  },
  argument: {
    name: 'COMMAND',
    optional: true,
    many: true,
    offers: [
      'get',
      'configure-cluster',
      'list-backups',
      'list-commands',
      'delete-command',
      'restore-backup',
    ],
  },
  examples: [
    {
      does: 'What the store says that the cluster is to be',
      line: 'e2d ctl -backup-store=s3://b/etcd get',
    },
    { does: 'Other sizes and versions', line: 'e2d ctl -member-count=3 configure-cluster' },
    { does: 'A restore', line: 'e2d ctl restore-backup 2019-05-07T18:28:01Z-000977' },
    {
      does: 'The same by the name that scripts call',
      line: 'ln -s "$(command -v e2d)" /usr/local/bin/etcd-manager-ctl',
    },
  ],
  singleDash: true,
  load: () => import('./ctl.ts'),
};
