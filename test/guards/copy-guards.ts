import type { Guard } from './guard.ts';

const inCopies = (test: string) => ({
  file: 'test/unit/machines/backup/graph/copies.test.ts',
  test,
});
const inChart = (test: string) => ({
  file: 'test/unit/machines/backup/recording-alive.test.ts',
  test,
});
const inRefusal = (test: string) => ({
  file: 'test/unit/cluster/restore/running-original.test.ts',
  test,
});

export const copyGuards: readonly Guard[] = [
  {
    id: 'S1-missing-lineage',
    rule: 'S1',
    guard: 'a missing snapshot of a restored cluster blocks the fallback to its parent',
    prevents: 'An outdated copy of the backup store silently drops all writes since a restore.',
    file: 'machines/backup/candidates.ts',
    find: ', request.unlistedLineage',
    without: '',
    caughtBy: {
      file: 'test/unit/tools/simulation/offered-points.test.ts',
      test: 'lineages missing, an earlier one is only offered',
    },
  },
  {
    id: 'S33-alive-original',
    rule: 'S33',
    guard: 'a lineage does not continue one that has recorded that it is alive',
    prevents: 'An idle cluster that loses its disks restores the data of its copy.',
    file: 'machines/backup/graph/edges.ts',
    find: ' || isOriginAlive || isReplacedAlive',
    without: '',
    caughtBy: inCopies('nodes that remember their lineage get their own data'),
  },
  {
    id: 'S33-all-addresses',
    rule: 'S33',
    guard: 'nodes match a lineage only by all their addresses',
    prevents: 'One reused address decides which cluster is restored.',
    file: 'machines/backup/graph/owners.ts',
    find: 'peerUrls.every(isMember)',
    without: 'peerUrls.some(isMember)',
    caughtBy: inCopies('only some addresses'),
  },
  {
    id: 'S33-ran-together',
    rule: 'S33',
    guard: 'addresses count only between lineages that ran at the same time',
    prevents: 'New machines at reused addresses restore a cluster that was replaced long ago.',
    file: 'machines/backup/graph/copies.ts',
    find: 'name === match || alongside.includes(name)',
    without: 'true',
    caughtBy: inCopies('a lineage that may have ended'),
  },
  {
    id: 'S33-steps-down',
    rule: 'S33',
    guard: 'a cluster that may step down writes no alive record',
    prevents: 'Old machines that return for a moment turn the real cluster into a copy.',
    file: 'machines/backup/recording-alive.ts',
    find: ' && !mayStepDown(context)',
    without: '',
    caughtBy: inChart('may step down for a successor'),
  },
  {
    id: 'S33-running-original',
    rule: 'S33',
    guard: 'an approved restore is refused while its cluster answers',
    prevents: 'A second cluster starts on the backup store of a running one.',
    file: 'src/cluster/restore/choose-from-listing.ts',
    find: 'if (original !== null) throw runningOriginalError(original);',
    without: '',
    caughtBy: inRefusal('the node refuses an approved restore'),
  },
  {
    id: 'S6-no-guessed-lineage',
    rule: 'S6',
    guard: 'a failed restore suggests no point while the lineage is in question',
    prevents: 'An operator follows the advice, and restores another cluster’s data.',
    file: 'src/cluster/restore/choose-from-listing.ts',
    find: 'ambiguous !== null && ',
    without: 'ambiguous === undefined && ',
    caughtBy: {
      file: 'test/unit/cluster/restore/suggested-points.test.ts',
      test: 'S6: a node that cannot tell which lineage is its own suggests neither',
    },
  },
  {
    id: 'S33-unnoticed-copy',
    rule: 'S33',
    guard: 'a restored cluster waits before it prunes its parent',
    prevents: 'A copy deletes the backups of its original before that has noticed it.',
    file: 'src/cluster/backup/retention/unnoticed-copy.ts',
    find: "if (!log.hasRecord(shutdown) || shutdown.claim?.by === 'member') return true;",
    without: '',
    caughtBy: {
      file: 'test/unit/cluster/backup/shared-store-watch.test.ts',
      test: 'prunes nothing of its parent',
    },
  },
];
