import type { Guard } from './guard.ts';

const inSimulation = (test: string) => ({ file: 'test/simulation/backup-only.test.ts', test });
const inKeys = (test: string) => ({
  file: 'test/unit/cluster/backup-only/data-loss/key-sample.test.ts',
  test,
});

export const dataLossGuards: readonly Guard[] = [
  {
    id: 'S40-compared',
    rule: 'S40',
    guard: 'the first snapshot of a lineage is compared with the backup before it',
    prevents: 'An empty etcd becomes the newest backup, and status stays green.',
    file: 'src/cluster/backup/snapshots/take-and-upload-snapshot.ts',
    find: 'past.newest === null ? request.compareWithEarlier : undefined',
    without: 'undefined',
    caughtBy: inSimulation('an etcd that is wiped with a new ID'),
  },
  {
    id: 'S40-by-keys',
    rule: 'S40',
    guard: 'the keys show a new installation whose ID and position look like a gap',
    prevents: 'A reinstalled cluster that has passed the old revision displaces the backup.',
    file: 'src/cluster/backup-only/data-loss/key-sample.ts',
    find: 'hasOtherKey || otherValues > 1',
    without: 'false',
    caughtBy: inKeys('a new installation that is past the old revision'),
    alsoCaughtBy: inSimulation('an etcd that is reinstalled'),
  },
  {
    id: 'S40-latest-asks',
    rule: 'S40',
    guard: 'latest asks while a loss is open',
    prevents: 'An operator restores the empty cluster.',
    file: 'machines/backup/planner/plan-restore.ts',
    find: 'if (requester.isLineageCertain) return latest;',
    without: 'return latest;',
    caughtBy: inSimulation('an etcd that is wiped with the same cluster ID'),
  },
  {
    id: 'S40-retention',
    rule: 'S40',
    guard: "retention keeps a lost cluster's last restore point",
    prevents: 'The backups of the empty cluster make the real ones expire.',
    file: 'machines/backup/retention.ts',
    find: '...heldForLoss(request.entries, lineage),',
    without: '',
    caughtBy: inSimulation('an etcd that is wiped twice'),
  },
  {
    id: 'S40-repeated',
    rule: 'S40',
    guard: "a lineage's later snapshots repeat its loss",
    prevents: 'The second snapshot of the empty cluster ends the alarm.',
    file: 'src/cluster/backup/snapshots/save-snapshot.ts',
    find: '...(dataLoss && { dataLoss: { ...dataLoss, keys } }),',
    without: '',
    caughtBy: inSimulation('an etcd that is wiped with a new ID'),
  },
  {
    id: 'S40-bump-of-empty',
    rule: 'S40',
    guard: 'a bump ends a loss only if it brings back keys that the new cluster never had',
    prevents: 'A restore of the empty cluster turns status green.',
    file: 'machines/backup-only/data-loss.ts',
    find: 'hasEarlierKeys(evidence, restoredRevision)',
    without: 'true',
    caughtBy: inKeys('a bump of the empty cluster, with new writes'),
  },
  {
    id: 'S40-repeated-id',
    rule: 'S40',
    guard: 'a lineage that reports a loss does not show that the lost cluster runs',
    prevents: 'A second wipe, which repeats the cluster ID, ends the first loss.',
    file: 'machines/backup-only/still-backed-up.ts',
    find: 'lostBefore(entries, name).length === 0',
    without: 'true',
    caughtBy: {
      file: 'test/unit/machines/backup-only/still-backed-up.test.ts',
      test: 'does not pass for the lost one',
    },
  },
];
