import type { Guard } from './guard.ts';

const file = 'test/unit/cluster/backup/snapshots/cover-with-log.test.ts';
const flush = 'src/cluster/backup/change-log/flush-change-log.ts';
const cover = 'src/cluster/backup/snapshots/cover-with-log.ts';

/** Guards for a change log that takes the place of the snapshots around a membership change. */
export const replacementGuards: readonly Guard[] = [
  {
    id: 'S35-cover-verified',
    rule: 'S35',
    guard: 'only a verified change log replaces the snapshot before a membership change',
    prevents: 'The backup before a change cannot be checked against etcd.',
    file: flush,
    find: 'if (digest === null) continue;',
    without: '',
    caughtBy: { file, test: 'has no digest for the write' },
  },
  {
    id: 'S6-cover-own-write',
    rule: 'S6',
    guard: 'the change log must have the very write that flushed it',
    prevents: 'A clone’s change log passes for the backup of this cluster.',
    file: flush,
    find: 'return isOwnWrite ?',
    without: 'return true ?',
    caughtBy: { file, test: 'the log has another write at that revision' },
  },
  {
    id: 'S2-cover-older-nodes',
    rule: 'S2',
    guard: 'a cluster with an older e2d takes snapshots around a membership change',
    prevents: 'An older node restores without waiting for a new voter.',
    file: cover,
    find: ' || snapshots.allReadVersion2?.(listed) === false',
    without: '',
    caughtBy: { file, test: 'a node runs an older e2d' },
  },
  {
    id: 'S2-cover-quorum-listed',
    rule: 'S2',
    guard: 'the newest snapshot itself leads to a quorum of the voters',
    prevents: 'An older release restores while the cluster’s machines are only switched off.',
    file: 'machines/backup/later-members.ts',
    find: ' && found.length >= quorumOf(voters.length)',
    without: '',
    caughtBy: { file, test: 'the old one would not lead to a quorum' },
  },
  {
    id: 'S2-kept-members',
    rule: 'S2',
    guard: 'retention keeps the snapshot that holds the latest member list',
    prevents: 'After pruning, a restore does not wait for the voters that joined last.',
    file: 'machines/backup/retention.ts',
    find: "keepAlways(withMembers, 'It holds the latest member list.');",
    without: '',
    caughtBy: { file, test: 'is not pruned while a newer snapshot depends on it' },
  },
  {
    id: 'S34-signed-members',
    rule: 'S34',
    guard: 'a member list of an encrypted snapshot counts only if it is signed',
    prevents: 'Stolen credentials make a restore ignore a voter that still has its data.',
    file: 'src/cluster/backup/listing/member-records.ts',
    find: 'signers.length === 0 || ',
    without: 'true || ',
    caughtBy: { file, test: 'S34: of an encrypted snapshot, signed with' },
  },
];
