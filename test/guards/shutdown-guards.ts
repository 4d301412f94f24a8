import type { Guard } from './guard.ts';

const decisions = 'machines/lifecycle/clean-shutdown.ts';
const recording = 'src/shutdown/record-shutdown.ts';
const takingOver = 'src/shutdown/take-over.ts';
const simulated = (test: string) => ({ file: 'test/unit/simulation/shutdown.test.ts', test });
const inChart = (test: string) => ({ file: 'test/unit/machines/shutdown/machine.test.ts', test });

/** The guards of a clean shutdown and of the takeover by new machines. */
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
    file: 'src/backup/restore/effects.ts',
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
];
