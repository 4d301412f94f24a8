import type { Guard } from './guard.ts';

const file = 'src/cluster/backup/digests/local-runs.ts';
const inRuns = (test: string) => ({
  file: 'test/unit/cluster/backup/digests/local-runs.test.ts',
  test,
});
const inHealth = (test: string) => ({
  file: 'test/unit/cluster/backup/reports/backup-health.heavy.test.ts',
  test,
});

/** Guards that decide when a node rules out a revert, and what its status calls verified. */
export const etcdRunGuards: readonly Guard[] = [
  {
    id: 'S35-run-repeated',
    rule: 'S35',
    guard: 'a peer is a witness only if it repeats the ID of this etcd process',
    prevents: 'Stale gossip from before a revert rules that revert out.',
    file,
    find: 'repeated.includes(run.id)',
    without: 'repeated.length >= 0',
    caughtBy: inRuns('gossip about a process that ended before this one began'),
  },
  {
    id: 'S35-run-later-probe',
    rule: 'S35',
    guard: 'a node repeats an ID only after a later probe has found quorum',
    prevents: 'A node whose etcd has ended vouches for a reverted one.',
    file,
    find: '[run.id, ...run.confirmed]',
    without: '[run.id, ...heard]',
    caughtBy: inRuns('an ID is repeated only after a later probe'),
  },
  {
    id: 'S35-run-same-lineage',
    rule: 'S35',
    guard: 'a witness has the same lineage',
    prevents: 'A process of another history rules out a revert.',
    file,
    find: ' || peer.lineage !== own.lineage',
    without: '',
    caughtBy: inRuns('a peer is no witness with'),
  },
  {
    id: 'S35-status-uncompared',
    rule: 'S35',
    guard: 'a backup that was not compared with etcd is not up to date',
    prevents: 'After a revert, status calls the backup of another history up to date.',
    file: 'src/cluster/backup/reports/backup-verdict.ts',
    find: "if (health.isUncompared) return { state: 'behind', checkedAgoMs };",
    without: '',
    caughtBy: inHealth('the backup is not up to date until the writer has compared'),
  },
  {
    id: 'S35-status-earlier-writer',
    rule: 'S35',
    guard: 'segments that an earlier release may have written do not count as verified',
    prevents: 'During an upgrade, status calls changes verified that have no digest.',
    file: 'src/cluster/backup/reports/verified-revision.ts',
    find: 'continued > unknownWriterUpTo',
    without: 'unknownWriterUpTo > 0',
    caughtBy: inHealth('a follower claims only what names prove'),
  },
  {
    id: 'S35-status-recorded',
    rule: 'S35',
    guard: 'a comparison counts only once its record is stored',
    prevents: 'Status calls changes verified that a restore then refuses as unverified.',
    file: 'src/cluster/backup/change-log/record-queue.ts',
    find: 'return waiting !== undefined;',
    without: 'return false;',
    caughtBy: {
      file: 'test/unit/cluster/backup/digests/writer.heavy.test.ts',
      test: 'changes are reported as verified only once the backup store says so',
    },
  },
];
