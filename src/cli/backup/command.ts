import { toggle } from '../../base/config/kinds.ts';
import { option } from '../../base/config/option.ts';
import type { Command } from '../command.ts';
import { decryptionKeyFlags, etcdBinaries, pick, reword, store } from '../common-flags.ts';
import { endpointList } from './endpoints-flag.ts';

export const backupCommand: Command = {
  words: ['backup'],
  summary: 'continuously back up any etcd cluster, without managing it',
  flags: {
    'etcd-endpoints': option(endpointList, {
      help: 'client URLs of the cluster',
      defaultNote: '$ETCDCTL_ENDPOINTS',
    }),
    setup: option(toggle, {
      help: 'save these settings and an encryption key for the e2d-backup service, and exit',
    }),
    ...reword({
      'state-dir': {
        help: 'directory for restore tests, the event log and the control socket',
        defaultNote: 'data/e2d',
      },
      'http-addr': 'listen address for /metrics and health checks',
      config: { help: 'YAML config file', defaultNote: 'none' },
    }),
    ...reword({
      'ca-cert': { help: 'CA certificate (PEM) of etcd', defaultNote: '$ETCDCTL_CACERT' },
      'client-cert': { help: 'client certificate (PEM)', defaultNote: '$ETCDCTL_CERT' },
      'client-key': { help: 'private key of --client-cert', defaultNote: '$ETCDCTL_KEY' },
      'etcd-user': { help: 'etcd user with the root role', defaultNote: '$ETCDCTL_USER' },
      'etcd-password-file': { help: 'file with its password', defaultNote: '$ETCDCTL_PASSWORD' },
    }),
    ...store,
    ...decryptionKeyFlags,
    ...pick('Backup', 'backup-delay', 'backup-full-interval', 'backup-max-requests'),
    ...pick('Backup', 'backup-compaction', 'restore-time-target', 'snapshot-verify-interval'),
    ...pick('Backup', 'snapshot-interval', 'snapshot-compression', 'snapshot-encryption'),
    ...pick('Backup', 'heartbeat-url'),
    ...pick('Retention', 'snapshot-keep-all', 'snapshot-keep-hourly', 'snapshot-keep-daily'),
    ...pick('Retention', 'snapshot-keep-count'),
    ...etcdBinaries,
    ...pick('Logging', 'log-level', 'log-format'),
  },
  examples: [
    {
      does: 'Back up a cluster to a bucket',
      line: 'e2d backup --etcd-endpoints https://10.0.0.4:2379 --snapshot-backup-url s3://b/etcd',
    },
    {
      does: 'A cluster that e2d runs does not need this command; give its nodes the URL instead',
      line: 'e2d run --snapshot-backup-url s3://b/etcd',
    },
  ],
  onlyReads: 'any-cluster',
  load: () => import('./small-heap.ts'),
};
