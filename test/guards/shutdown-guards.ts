import type { Guard } from './guard.ts';

const decisions = 'machines/lifecycle/clean-shutdown.ts';
const recording = 'src/cluster/shutdown/record-shutdown.ts';
const takingOver = 'src/cluster/shutdown/take-over.ts';
const simulated = (test: string) => ({ file: 'test/unit/tools/simulation/shutdown.test.ts', test });
const inChart = (test: string) => ({ file: 'test/unit/machines/shutdown/machine.test.ts', test });
const inLifetime = (test: string) => ({
  file: 'test/unit/tools/simulation/backup-lifetime.test.ts',
  test,
});

/** The guards of a planned stop and of the takeover by new machines. */
export const shutdownGuards: readonly Guard[] = [
  {
    id: 'S29-majority',
    rule: 'S29',
    guard: 'a shutdown record needs stop reports from a majority',
    prevents: 'A shutdown is recorded while the cluster still accepts writes.',
    file: decisions,
    find: 'stopped.length < quorumOf(memberIds.length)',
    without: 'false',
    caughtBy: {
      file: 'test/unit/machines/lifecycle/clean-shutdown.test.ts',
      test: 'needs reports from a majority of the members',
    },
  },
  {
    id: 'S29-last-revision-stored',
    rule: 'S29',
    guard: 'the record is written only when the backup ends at the last revision',
    prevents: 'A shutdown record promises writes that are not in the backup.',
    file: recording,
    find: 'stored?.revision !== record.revision',
    without: 'false',
    caughtBy: simulated('when a member reports writes that an intact backup lacks'),
  },
  {
    id: 'S29-conditional-writes',
    rule: 'S29',
    guard: 'nothing is written to a backup store without conditional writes',
    prevents: 'Old and new machines both win the claim.',
    file: recording,
    find: '!(await host.hasConditionalWrites(objects, { signal }))',
    without: 'false',
    caughtBy: simulated('when the backup store has no conditional writes'),
  },
  {
    id: 'S29-older-peers',
    rule: 'S29',
    guard: 'no stop is reported while a peer does not know this rule',
    prevents: 'An older e2d restarts the cluster while its record is still valid.',
    file: 'machines/shutdown/decisions.ts',
    find: 'peersWithoutClaim(context).length === 0',
    without: 'true',
    caughtBy: inChart('no stop is reported while a peer does not know this rule'),
  },
  {
    id: 'S29-claim-before-start',
    rule: 'S29',
    guard: 'a returning member waits for its claim, and stays down after a takeover',
    prevents: 'Old machines serve alongside the restored cluster.',
    file: 'machines/lifecycle/decide.ts',
    find: 'waitForShutdownClaim(facts)',
    without: 'null',
    caughtBy: inChart('a returning member does not start etcd before its claim'),
  },
  {
    id: 'S29-claim-before-restore',
    rule: 'S29',
    guard: 'new machines claim the record before they commit the restore',
    prevents: 'The cluster is restored after an old member has returned and accepted writes.',
    file: 'src/cluster/restore/effects.ts',
    find: 'takeover !== undefined',
    without: 'false',
    caughtBy: simulated('the first claim wins'),
  },
  {
    id: 'S29-exact-revision',
    rule: 'S29',
    guard: 'the restore must reach the recorded revision',
    prevents: 'An older snapshot is restored automatically, and acknowledged writes are lost.',
    file: takingOver,
    find: 'found.revision !== revision',
    without: 'false',
    caughtBy: simulated('the last snapshot is damaged'),
  },
  {
    id: 'S29-ran-again',
    rule: 'S29',
    guard: 'a record is void once the backup shows that the cluster ran again',
    prevents: 'A restore relies on a record that predates a restart under an older e2d.',
    file: takingOver,
    find: 'end?.revision !== record.revision || end.newest.record.raftIndex > record.raftIndex',
    without: 'false',
    caughtBy: simulated('when the cluster restarted without a claim'),
  },
  {
    id: 'S30-during-operation',
    rule: 'S30',
    guard: 'the backup continues while a node restores, decides or stops',
    prevents: 'Writes during a slow rollback are lost with the machine.',
    file: 'machines/backup/lifetime.ts',
    find: 'isBackedUp(context) && !etcdIsNotRunning(context)',
    without: 'false',
    caughtBy: inLifetime('a slow rollback backs up every write'),
  },
  {
    id: 'S30-rollback-finishes',
    rule: 'S30',
    guard: 'a rollback stores the last writes before it moves the data aside',
    prevents: 'Undoing a rollback loses acknowledged writes.',
    file: 'machines/paths/restore-from-snapshot/next-step.ts',
    find: "isReplacing && settings.snapshots !== null && data.kind === 'readable'",
    without: 'false',
    caughtBy: inLifetime('a rollback without a change log stores the last writes'),
  },
  {
    id: 'S30-no-gap',
    rule: 'S30',
    guard: 'the change log is continued from the database of the stopped etcd',
    prevents: 'The revisions just before a stop cannot be restored.',
    file: 'src/cluster/shutdown/finish-backup.ts',
    find: 'if (data.revision > end.revision || !end.isRestorable) {',
    without: 'if (false) {',
    caughtBy: inLifetime('a stop leaves no gap in the change log'),
  },
];
