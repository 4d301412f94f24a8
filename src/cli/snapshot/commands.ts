import { age, directory, duration, file, integer, text, toggle } from '../../base/config/kinds.ts';
import { option } from '../../base/config/option.ts';
import { optionOf } from '../../base/config/options.ts';
import { etcdEndpointsFlag } from '../backup/endpoints-flag.ts';
import type { Argument, Command } from '../command.ts';
import {
  decryptionKeyFlags,
  etcdBinaries,
  json,
  login,
  nodeSelectionFlags,
  ownEtcd,
  pick,
  reword,
  store,
  tls,
} from '../common-flags.ts';
import { clusterToken, memberPairs } from './member-flags.ts';
import { pointInTimeFlags, restorePoint, startPoint, untilFlag } from './point-in-time-flags.ts';
import {
  includeExpiredFlag,
  kubernetesPrefixFlag,
  objectSelectorFlags,
  selectorFlags,
} from './selector-flags.ts';

const retention = pick(
  'Retention',
  'snapshot-keep-all',
  'snapshot-keep-hourly',
  'snapshot-keep-daily',
  'snapshot-keep-count',
  'snapshot-prune-ancestors',
);
const { 'etcd-releases-url': _, ...localEtcd } = etcdBinaries;

const yes = option(toggle, { help: 'skip the confirmation' });
const lineage = option(text, {
  help: 'lineage to use',
  defaultNote: 'that of the running cluster',
});

const id: Argument = { name: 'ID' };

const showSecrets = {
  'show-secrets': option(toggle, { help: 'show the data of Secrets in the output of --yaml' }),
};

/** The `e2d snapshot` subcommands, in help order. */
export const snapshotCommands: readonly Command[] = [
  {
    words: ['snapshot', 'save'],
    needsCurrentStore: true,
    summary: 'save a snapshot of the running cluster to the backup store or a file',
    flags: {
      to: option(optionOf('snapshot-backup-url').kind, {
        help:
          'save to this backup store instead of the configured one; a file:// directory is ' +
          'created if its parent exists',
      }),
      output: option(file, {
        help:
          'save to an unencrypted file, as etcdctl does; a name that ends in .gz is compressed, ' +
          'and a directory gets a generated file name',
      }),
      'max-backups': option(integer(1, 1_000_000), {
        help: 'with --output DIR: number of etcd-*.backup files to keep',
        defaultNote: 'all',
      }),
      ...store,
      ...reword({
        'snapshot-compression': 'compress the snapshot',
        'snapshot-encryption':
          'encrypt the snapshot, except with --output; requires --ca-key or ' +
          '--snapshot-encryption-key-file',
      }),
      ...decryptionKeyFlags,
      ...retention,
      ...ownEtcd,
      ...nodeSelectionFlags,
      json,
    },
    examples: [
      { does: "Save to the cluster's backup store", line: 'e2d snapshot save' },
      {
        does: 'Save to a directory and keep the last 14 files',
        line: 'e2d snapshot save --output /var/backups/etcd --max-backups 14',
      },
    ],
    onlyReads: 'any-cluster',
    load: () => import('./save.ts'),
  },
  {
    words: ['snapshot', 'list'],
    summary: 'list the snapshots in the backup store, newest first',
    flags: {
      ranges: option(toggle, {
        help: 'list the ranges of time and revisions that can be restored',
      }),
      ...store,
      ...decryptionKeyFlags,
      ...nodeSelectionFlags,
      json,
    },
    examples: [
      {
        does: 'List the snapshots in a bucket',
        line: 'e2d snapshot list --snapshot-backup-url s3://b/etcd',
      },
    ],
    load: () => import('./list.ts'),
  },
  {
    words: ['snapshot', 'show'],
    summary: "show a snapshot's details, and whether a restore would choose it",
    flags: {
      ...store,
      ...decryptionKeyFlags,
      ...localEtcd,
      ...nodeSelectionFlags,
      json,
    },
    argument: id,
    examples: [{ does: 'Show the latest snapshot', line: 'e2d snapshot show latest' }],
    load: () => import('./show.ts'),
  },
  {
    words: ['snapshot', 'get'],
    summary: 'export a snapshot or a point in time as a file that etcdutl can restore',
    flags: {
      output: option(file, { help: 'file to write, which is replaced if it exists; required' }),
      'as-stored': option(toggle, {
        help: 'download the stored bytes without decompressing or decrypting them',
      }),
      'skip-verification': option(toggle, {
        help: "export the data without comparing it with etcd's digest",
      }),
      ...pointInTimeFlags,
      'bump-revision': option(integer(1, 10 ** 12), {
        help:
          'raise the revision by this much, and above all revisions in the backup store, so that ' +
          'watchers notice a restore',
      }),
      lineage,
      ...store,
      ...decryptionKeyFlags,
      ...etcdBinaries,
      ...nodeSelectionFlags,
      json,
    },
    argument: { ...id, optional: true },
    examples: [
      {
        does: 'Download the database at the newest restorable point',
        line: 'e2d snapshot get latest --output etcd.db',
      },
      {
        does: 'Download the database as it was an hour ago',
        line: 'e2d snapshot get --to-time 1h --output before.db',
      },
    ],
    load: () => import('./get.ts'),
  },
  {
    words: ['snapshot', 'log'],
    printsData: true,
    summary: 'list key changes over time, using only the backup store',
    flags: {
      ...objectSelectorFlags,
      deletions: option(toggle, { help: 'show only deletions' }),
      'skip-routine': option(toggle, {
        help: "leave out Kubernetes Leases and Events, and e2d's own keys",
      }),
      yaml: option(toggle, {
        help: 'show a diff of each change: text, JSON, or a Kubernetes object with its likely writer',
      }),
      ...showSecrets,
      since: option(startPoint, {
        help: 'show changes after this point: a revision, ID@REVISION, a timestamp, or an age',
        defaultNote: 'the newest snapshot',
      }),
      ...untilFlag,
      lineage,
      ...store,
      ...decryptionKeyFlags,
      ...etcdEndpointsFlag,
      ...nodeSelectionFlags,
      json,
    },
    argument: { name: 'TYPE/NAME', many: true, optional: true },
    examples: [
      {
        does: 'Find out when a key was deleted',
        line: 'e2d snapshot log --since 1h --prefix /registry/deployments/',
      },
      {
        does: 'Show who changed what in a Kubernetes object',
        line: 'e2d snapshot log deployment/web --namespace shop --since 24h --yaml',
      },
    ],
    load: () => import('./log.ts'),
  },
  {
    words: ['snapshot', 'diff'],
    printsData: true,
    summary: 'list the keys that differ between two points in time in the backup store',
    flags: {
      ...selectorFlags,
      yaml: option(toggle, {
        help: 'also show how each value changed: text, JSON, or a Kubernetes object as YAML',
      }),
      ...showSecrets,
      lineage,
      ...store,
      ...decryptionKeyFlags,
      ...etcdEndpointsFlag,
      ...nodeSelectionFlags,
      json,
    },
    argument: { name: 'POINT POINT', count: 2 },
    examples: [
      { does: 'Compare two revisions', line: 'e2d snapshot diff 120345 120400' },
      { does: 'Compare one hour ago with ten minutes ago', line: 'e2d snapshot diff 1h 10m' },
      {
        does: "Compare the end of a snapshot's history with the newest backup",
        line: 'e2d snapshot diff 2026-11-21T10:00:00Z-000000012345-a1b2c3@latest latest',
      },
    ],
    load: () => import('./diff.ts'),
  },
  {
    words: ['snapshot', 'get-key'],
    printsData: true,
    summary: 'read one key from the backup store, without a cluster restore',
    flags: {
      at: option(restorePoint, {
        help: 'point in time to read: a revision, ID@REVISION, ID@latest, a timestamp, or an age',
        defaultNote: "the key's last value, even if it was deleted",
      }),
      output: option(file, { help: 'write the value to this new file' }),
      put: option(toggle, { help: 'write the key to the running cluster, unless it exists there' }),
      wait: option(duration(1), {
        help: "with --put: time to wait for the key's last write to reach the backup store",
        default: '30s',
      }),
      yaml: option(toggle, { help: 'show a Kubernetes object as YAML' }),
      ...showSecrets,
      namespace: option(selectorFlags.namespace.kind, {
        help: 'Kubernetes namespace of TYPE/NAME',
      }),
      ...kubernetesPrefixFlag,
      lineage,
      ...store,
      ...decryptionKeyFlags,
      ...etcdEndpointsFlag,
      ...ownEtcd,
      ...nodeSelectionFlags,
    },
    argument: { name: 'KEY|TYPE/NAME' },
    examples: [
      {
        does: 'Show a Kubernetes object',
        line: 'e2d snapshot get-key deployment/web --namespace shop --yaml',
      },
      {
        does: 'Restore a key to its value of ten minutes ago',
        line: 'e2d snapshot get-key /app/settings --at 10m --put',
      },
    ],
    load: () => import('./get-key.ts'),
  },
  {
    words: ['snapshot', 'restore-keys'],
    summary: 'write deleted keys or a Kubernetes namespace back into the cluster',
    flags: {
      ...objectSelectorFlags,
      at: option(restorePoint, {
        help: 'point in time to restore: a revision, ID@REVISION, ID@latest, a timestamp, or an age',
        defaultNote: 'just before the most recent deletion began',
      }),
      overwrite: option(toggle, { help: 'replace keys that exist with a different value' }),
      ...includeExpiredFlag,
      force: option(toggle, {
        help: 'restore Kubernetes objects despite conflicts or an unknown encryption key',
      }),
      wait: option(duration(1), {
        help: 'time to wait for a recent deletion to reach the backup store',
        default: '30s',
      }),
      'dry-run': option(toggle, { help: 'list what would be restored, and change nothing' }),
      yes,
      lineage,
      ...store,
      ...decryptionKeyFlags,
      ...etcdEndpointsFlag,
      ...ownEtcd,
      ...nodeSelectionFlags,
      json,
    },
    argument: { name: 'KEY|TYPE/NAME', many: true, optional: true },
    examples: [
      {
        does: 'Restore a deleted Kubernetes namespace',
        line: 'e2d snapshot restore-keys --namespace shop',
      },
      {
        does: 'Restore one deleted Kubernetes object',
        line: 'e2d snapshot restore-keys deployment/web --namespace shop',
      },
      {
        does: 'Reset a prefix to its values of ten minutes ago',
        line: 'e2d snapshot restore-keys --prefix /app/ --at 10m --overwrite',
      },
    ],
    load: () => import('./restore-keys.ts'),
  },
  {
    words: ['snapshot', 'verify'],
    summary: 'verify the integrity of snapshots, or restore-test them with --restore',
    flags: {
      all: option(toggle, { help: 'verify all snapshots' }),
      restore: option(toggle, {
        help:
          'restore into a temporary etcd, compare the keys, and record the result in the ' +
          'backup store',
      }),
      'max-age': option(age, {
        help: 'also fail if the last backup is older than this, or its last restore test failed',
      }),
      accept: option(
        { ...text, placeholder: 'ID' },
        {
          help: "only confirm that etcd's current data is correct, after a dispute or a loss; status shows the ID",
        },
      ),
      'retire-key': option(
        { ...text, placeholder: 'KEY_ID' },
        {
          help: 'only confirm that the old encryption key with this ID is no longer needed',
        },
      ),
      lineage: option(text, {
        help: 'lineage of the cluster to check, if several use the backup store',
        defaultNote: 'with --max-age, every cluster that is not a copy',
      }),
      'work-dir': option(directory, {
        help: 'working directory; --restore needs 3.2 times the database size free, plus 0.45 GB',
        defaultNote: "the system's temporary directory",
      }),
      ...store,
      ...decryptionKeyFlags,
      ...etcdBinaries,
      ...etcdEndpointsFlag,
      ...ownEtcd,
      ...nodeSelectionFlags,
      json,
    },
    argument: { ...id, optional: true },
    examples: [
      { does: 'Verify the latest snapshot', line: 'e2d snapshot verify' },
      {
        does: 'Test a restore and measure how long it takes',
        line: 'e2d snapshot verify --restore',
      },
      {
        does: 'Check that a backup store or its replica is still being written',
        line: 'e2d snapshot verify --max-age 15m --snapshot-backup-url s3://b/etcd',
      },
    ],
    load: () => import('./verify.ts'),
  },
  {
    words: ['snapshot', 'check-store'],
    needsCurrentStore: true,
    summary: 'test whether the backup store supports what e2d relies on',
    flags: {
      local: option(toggle, {
        help: 'run the checks in this command, even if the running node uses the backup store',
      }),
      ...store,
      ...nodeSelectionFlags,
      json,
    },
    examples: [
      { does: 'Have the running node test its backup store', line: 'e2d snapshot check-store' },
      {
        does: 'Test a bucket before you use it',
        line: 'e2d snapshot check-store --snapshot-backup-url s3://b/etcd',
      },
    ],
    load: () => import('./check-store.ts'),
  },
  {
    words: ['snapshot', 'prune'],
    needsCurrentStore: true,
    summary: 'delete the snapshots of a lineage that the retention policy does not keep',
    flags: {
      'dry-run': option(toggle, {
        help: 'show why each snapshot is kept or deleted, and delete nothing',
      }),
      force: option(toggle, {
        help:
          'prune even if that deletes most of the snapshots that the previous retention policy ' +
          'keeps',
      }),
      lineage: option(text, {
        help: 'full ID of the lineage to prune; needed if etcd is not running',
        defaultNote: 'that of the running cluster',
      }),
      ...store,
      ...decryptionKeyFlags,
      ...retention,
      ...ownEtcd,
      ...nodeSelectionFlags,
      json,
    },
    examples: [{ does: 'Preview the pruning', line: 'e2d snapshot prune --dry-run' }],
    onlyReads: 'any-cluster',
    load: () => import('./prune.ts'),
  },
  {
    words: ['snapshot', 'delete'],
    needsCurrentStore: true,
    summary: 'delete snapshots by ID',
    flags: {
      force: option(toggle, {
        help: 'allow deleting the newest snapshot of a lineage, and the newest restore-tested one',
      }),
      yes,
      ...store,
      ...nodeSelectionFlags,
      json,
    },
    argument: { ...id, many: true },
    examples: [
      {
        does: 'Delete one snapshot without confirmation',
        line: 'e2d snapshot delete --yes 2026-11-21T10:00:00Z-000000012345-a1b2c3',
      },
    ],
    load: () => import('./delete.ts'),
  },
  {
    words: ['snapshot', 'restore'],
    summary: 'restore a snapshot into the data directory of a stopped node',
    flags: {
      'initial-cluster': option(memberPairs, {
        help: 'all members, if several nodes restore the same snapshot',
        defaultNote: 'only this node; others can join later',
      }),
      'initial-cluster-token': option(clusterToken, {
        help: 'cluster token; must be new, and the same on all of these nodes',
        defaultNote: 'random',
      }),
      lineage: option(text, {
        help: 'current lineage ID; confirms discarding newer writes on other members',
      }),
      yes: option(toggle, {
        help: 'skip the confirmation; requires --lineage if other members may have newer data',
      }),
      ...pointInTimeFlags,
      ...pick('Node', 'name', 'host', 'client-addr', 'peer-addr'),
      ...tls,
      ...login,
      ...pick('Cluster', 'required-cluster-size', 'bootstrap-addrs'),
      ...store,
      ...decryptionKeyFlags,
      ...etcdBinaries,
      ...nodeSelectionFlags,
      json,
    },
    argument: { name: 'ID|FILE', isFile: true, optional: true },
    examples: [
      {
        does: 'Restore a single node',
        line: 'e2d snapshot restore latest --data-dir /var/lib/etcd',
      },
      {
        does: 'Restore to the point in time ten minutes ago',
        line: 'e2d snapshot restore --to-time 10m --data-dir /var/lib/etcd',
      },
      {
        does: 'Restore from a file that etcdctl saved',
        line: 'e2d snapshot restore ./etcd.db --data-dir /var/lib/etcd --yes',
      },
    ],
    load: () => import('../restore/manual-restore.ts'),
  },
];
