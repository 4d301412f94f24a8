import type { Guard } from './guard.ts';

const inRestore = (test: string) => ({
  file: 'test/unit/machines/lifecycle/decide-restore.test.ts',
  test,
});

const inLooking = (test: string) => ({ file: 'test/unit/machines/node/looking.test.ts', test });

/** What is remembered of a cluster, or comes back, when its disks are lost or off. */
export const memoryGuards: readonly Guard[] = [
  {
    id: 'S2-last-voters',
    rule: 'S2',
    guard: 'a member that joined since the snapshot is missed by the machines that remember it',
    prevents: 'An old state over the writes of a member that is only switched off.',
    file: 'machines/lifecycle/decide-restore.ts',
    find: 'if (index <= raftIndex || ',
    without: 'if (true || ',
    caughtBy: inRestore('remembers a voter that joined since the snapshot, and is not here'),
  },
  {
    id: 'S2-memory-of-all',
    rule: 'S2',
    guard: 'what one machine remembers counts, whoever proposes the restore',
    prevents: 'The same, where the node that proposes knows of no such member.',
    file: 'machines/lifecycle/decide-restore.ts',
    find: '!isTold || !named.includes(id)',
    without: '!isTold',
    caughtBy: inRestore('what a machine remembers counts beside a proposal without an order'),
  },
  {
    id: 'S2-returned-data',
    rule: 'S2',
    guard: 'a restore of lost data is off on a node whose data comes back',
    prevents: 'Intact disks, and no etcd on any of them.',
    file: 'machines/lifecycle/going-back.ts',
    find: "if (!isLoss || data.kind !== 'readable') return identity;",
    without: 'return identity;',
    caughtBy: {
      file: 'test/unit/node/prepare.test.ts',
      test: 'S2: of lost data is off once that is back',
    },
  },
  {
    id: 'S2-answer-is-a-sign-of-life',
    rule: 'S2',
    guard: 'members that were presumed lost, and answer, are waited for anew',
    prevents: 'A second cluster at the first second in which they are silent, days later.',
    file: 'machines/node/restore-request.ts',
    find: "    ...(fault.code === 'E2D_DATA_AT_STAKE' && { membersPresumedLost: null }),\n",
    without: '',
    caughtBy: inLooking('get the whole time again once one of them has answered'),
  },
  {
    id: 'S2-snapshot-is-a-sign-of-life',
    rule: 'S2',
    guard: 'the same, where they have taken another snapshot',
    prevents: 'The same, where a firewall hides them.',
    file: 'machines/node/disks.ts',
    find: '...(areAlive && { membersPresumedLost: null })',
    without: '',
    caughtBy: inLooking('get the whole time again once they have taken another snapshot'),
  },
  {
    id: 'S2-gossip-is-a-sign-of-life',
    rule: 'S2',
    guard: 'the same, where gossip has heard them',
    prevents: 'A restore at once when they are off for five minutes, weeks later.',
    file: 'machines/node/current-decision.ts',
    find: '...(dataIsHeard && { membersPresumedLost: null })',
    without: '',
    caughtBy: inLooking('get the whole time again once one of them was there'),
  },
  {
    id: 'S2-still-lost',
    rule: 'S2',
    guard: 'the members of a lost cluster are looked for once more before a restore is committed',
    prevents: 'A second cluster beside one that came back while its snapshot was fetched.',
    file: 'machines/paths/restore-from-snapshot/machine.ts',
    find: "        { guard: 'lossIsUnconfirmed', target: 'confirming', meta: { rule: 'S2' } },\n",
    without: '',
    caughtBy: {
      file: 'test/unit/machines/paths/restore-from-snapshot.test.ts',
      test: 'S2: looks for the members of the lost cluster once more before it commits',
    },
  },
  {
    id: 'S15-written-without',
    rule: 'S15',
    guard: 'members that wrote on without the one that a cluster was rebuilt from do not give way',
    prevents: 'Hours of acknowledged writes that are moved aside after a loss of power.',
    file: 'machines/lifecycle/rejoin-rebuilt.ts',
    find: 'if (!wasMember && absentees.length > 0) return false;',
    without: '',
    caughtBy: inRestore('in the place of ours, and lacks what ours wrote without it'),
  },
  {
    id: 'S20-revoked-user',
    rule: 'S20',
    guard: 'a change of users is a reason for a snapshot, though it raises no revision',
    prevents: 'A revoked user that a restore lets in again.',
    file: 'machines/backup/snapshot-order.ts',
    find: ' && now.raftIndex === raftIndex;',
    without: ';',
    caughtBy: {
      file: 'test/unit/machines/backup/newest-if-current.test.ts',
      test: 'a user was revoked, which raises no revision',
    },
  },
  {
    id: 'S1-partly-there',
    rule: 'S1',
    guard: 'a newer snapshot of which only a part is in the store may yet come',
    prevents: 'An older state from a store that is still being copied.',
    file: 'machines/backup/candidates.ts',
    find: 'inDoubt: [...unopened, ',
    without: 'inDoubt: [',
    caughtBy: {
      file: 'test/unit/machines/backup/candidates.test.ts',
      test: 'S1: a newer partial snapshot is in doubt only if it could be the latest',
    },
  },
];
