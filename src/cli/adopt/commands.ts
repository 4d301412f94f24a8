import { file, matching, toggle } from '../../base/config/kinds.ts';
import { option } from '../../base/config/option.ts';
import type { Command } from '../command.ts';
import { nodeSelectionFlags, ownEtcd, pick, store } from '../common-flags.ts';

export const unitName = matching(
  /^[A-Za-z0-9][A-Za-z0-9:_.@-]{0,200}$/,
  'a systemd unit name',
  'NAME',
);
const planFlags = {
  'dry-run': option(toggle, { help: 'show the plan and change nothing' }),
  yes: option(toggle, { help: 'skip the confirmation' }),
};

/** Commands to migrate to e2d from another etcd manager, and away from e2d. */
export const adoptCommands: readonly Command[] = [
  {
    words: ['adopt'],
    summary: "take over this machine's running etcd from its current manager",
    flags: {
      ...planFlags,
      manifest: option(file, { help: 'static pod manifest of etcd, if e2d does not detect it' }),
      ...nodeSelectionFlags,
      ...pick('Node', 'name', 'wal-dir', 'host', 'client-addr', 'gossip-addr'),
      ...pick('Node', 'listen-client-addr', 'listen-peer-addr', 'listen-gossip-addr'),
      ...pick('Cluster', 'gossip-label', 'bootstrap-addrs'),
      ...pick('TLS', 'ca-cert', 'ca-key', 'peer-ca-cert', 'server-cert', 'server-key'),
      ...pick('TLS', 'peer-cert', 'peer-key', 'client-cert', 'client-key', 'client-cert-auth'),
      ...pick('TLS', 'gossip-key-file'),
      ...pick('etcd', 'etcd-user', 'etcd-password-file'),
      ...pick('etcd', 'etcd-bin-dir', 'etcd-cache-dir', 'etcd-version'),
      ...store,
      ...pick('Backup', 'snapshot-encryption', 'snapshot-encryption-key-file'),
    },
    examples: [
      { does: 'Show the detected etcd and the plan', line: 'e2d adopt --dry-run' },
      { does: 'Adopt etcd; run this on one machine at a time', line: 'e2d adopt' },
      {
        does: 'Also turn on encrypted backups',
        line: 'e2d adopt --snapshot-backup-url s3://b/etcd --snapshot-encryption-key-file /etc/b.key',
      },
    ],
    load: () => import('./adopt.ts'),
  },
  {
    words: ['release'],
    summary: 'stop e2d on this machine permanently and leave etcd running',
    flags: {
      ...planFlags,
      unit: option(unitName, { help: 'systemd unit to create for etcd', default: 'etcd' }),
      manifest: option(file, {
        help: 'static pod manifest to put back, which "e2d adopt" took from the kubelet',
      }),
      'remove-keys': option(toggle, {
        help: "delete e2d's own keys from etcd; use this on the last node",
      }),
      ...nodeSelectionFlags,
      ...ownEtcd,
    },
    examples: [
      { does: 'Release etcd; run this on one machine at a time', line: 'e2d release' },
      { does: 'On the last machine', line: 'e2d release --remove-keys' },
    ],
    load: () => import('./release.ts'),
  },
];
