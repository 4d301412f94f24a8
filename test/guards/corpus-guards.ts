import type { Guard } from './guard.ts';

/** A scenario of `test/simulation/corpus.json`, identified by the start of its description. */
const inCorpus = (sentence: string) => ({
  file: 'test/simulation/corpus.test.ts',
  test: `never again: ${sentence}`,
});

/** Guards that only a simulated cluster can test. Each covers a bug from the corpus. */
export const corpusGuards: readonly Guard[] = [
  {
    id: 'S1-unseen-data',
    rule: 'S1',
    guard: 'a node makes no decision while its data cannot be inspected',
    prevents: 'A healthy member is removed while its disk is still being mounted.',
    file: 'machines/lifecycle/local-disk.ts',
    find: "  if (data.kind !== 'unknown') return null;",
    without: "  if (data.kind !== 'unknown' || data.problem) return null;",
    caughtBy: inCorpus('A disk that came some seconds after e2d was taken for a lost one'),
  },
  {
    id: 'S4-newest-by-history',
    rule: 'S4',
    guard: 'snapshots are ordered by history, not by revision',
    prevents: 'An abandoned history is restored after a cluster was rolled back and then lost.',
    file: 'machines/backup/snapshot-order.ts',
    find: '    b.ordinal - a.ordinal ||\n    b.raftTerm - a.raftTerm ||\n',
    without: '',
    caughtBy: inCorpus('After a cluster was put back to an older copy of its disks'),
  },
  {
    id: 'S6-one-wrong-clock',
    rule: 'S6',
    guard: 'the largest gap between two snapshots does not count towards their age',
    prevents: 'Nearly all snapshots are pruned because one clock was ahead.',
    file: 'machines/backup/retention.ts',
    find: 'passedMs - longestMs',
    without: 'passedMs',
    caughtBy: inCorpus('One clock that was 400 days ahead'),
  },
  {
    id: 'S8-data-before-each-start',
    rule: 'S8',
    guard: 'the data is checked before each start, and the start is decided again after etcd exits',
    prevents:
      'An empty etcd starts under the old IDs, and forms a quorum without acknowledged writes.',
    file: 'machines/member/etcd-region.ts',
    find: 'after: { restartBackoff: decideAgain }',
    without: "after: { restartBackoff: { target: 'launching' } }",
    backedUpBy: {
      file: 'src/member/launch-own-etcd.ts',
      find: '  refuseOtherData(hostCheck, premise);\n',
      without: '',
    },
    caughtBy: inCorpus('Data was removed under a living e2d'),
  },
  {
    id: 'S1-remembered-disk',
    rule: 'S1',
    guard: 'a simulated machine remembers that its data is on a separate disk',
    prevents: 'A second cluster is created in the mount points of disks that are mounted late.',
    file: 'src/simulation/simulated-host.ts',
    find: 'if (machine.disk.isMounted) machine.knowsDisk = true;',
    without: '',
    caughtBy: inCorpus('After a power cut the disks came later than the machines'),
  },
  {
    id: 'S22-deleted-record',
    rule: 'S22',
    guard: 'a missing cluster record is written again',
    prevents: 'Snapshots and rollbacks stop working after an operator deletes all keys.',
    file: 'src/etcd/membership/cluster-record.ts',
    find: 'stored !== null && !isWrong(stored)',
    without: 'stored === null || !isWrong(stored)',
    caughtBy: inCorpus('An operator deleted all keys'),
  },
  {
    id: 'S7-cloned-machines',
    rule: 'S7',
    guard: 'a node that is bound to no cluster or plan gets a new ID at every start',
    prevents: 'Cloned machines mistake each other for themselves.',
    file: 'machines/lifecycle/identity-at-start.ts',
    find: 'if (remembered === null || !isBound) {',
    without: 'if (remembered === null) {',
    caughtBy: inCorpus('Machines that were cloned after e2d had run on one of them'),
  },
  {
    id: 'S2-bound-node-serves',
    rule: 'S2',
    guard: 'etcd runs while a rollback request waits for another node',
    prevents:
      'Nodes with intact data never start etcd, because the coordinator is permanently gone.',
    file: 'machines/lifecycle/decide-restore.ts',
    find: '  if (hasData && isBoundByRollback(facts.identity) && !isCalledBack(facts)) return null;\n',
    without: '',
    backedUpBy: {
      file: 'machines/paths/restore-from-snapshot/next-step.ts',
      find: "return isBoundByRollback(identity) && planStep?.kind === 'wait' && data.kind === 'readable';",
      without: 'return false;',
    },
    caughtBy: inCorpus('Nodes that had agreed to go back never started etcd again'),
  },
];
