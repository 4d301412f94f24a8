import type { Guard } from './guard.ts';

const inRestore = (test: string) => ({
  file: 'test/unit/machines/lifecycle/decide-restore.test.ts',
  test,
});

const inLooking = (test: string) => ({ file: 'test/unit/machines/node/looking.test.ts', test });

/** Guards for a cluster whose disks are lost or offline, and may return. */
export const memoryGuards: readonly Guard[] = [
  {
    id: 'S2-last-voters',
    rule: 'S2',
    guard: 'a restore waits for remembered members that joined after the snapshot',
    prevents: 'Old data replaces the writes of a member that is only powered off.',
    file: 'machines/lifecycle/decide-restore.ts',
    find: 'if (index <= raftIndex || ',
    without: 'if (true || ',
    caughtBy: inRestore('remembers a missing voter that joined after the snapshot'),
  },
  {
    id: 'S2-memory-of-all',
    rule: 'S2',
    guard: 'a member that any node remembers counts, whichever node proposes the restore',
    prevents: 'A member’s writes are lost because the proposing node does not know that member.',
    file: 'machines/lifecycle/decide-restore.ts',
    find: '!isRequested || !named.includes(id)',
    without: '!isRequested',
    caughtBy: inRestore('remembered voters are weighed against a proposal'),
  },
  {
    id: 'S2-returned-data',
    rule: 'S2',
    guard: 'a node cancels a restore of lost data when its data returns',
    prevents: 'All disks are intact, but no etcd starts.',
    file: 'machines/lifecycle/rollback.ts',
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
    guard: 'the wait restarts when a member that was presumed lost responds',
    prevents: 'Days later, a second cluster is created as soon as the members are unreachable.',
    file: 'machines/node/restore-request.ts',
    find: "    ...(fault.code === 'E2D_DATA_AT_STAKE' && { membersPresumedLost: null }),\n",
    without: '',
    caughtBy: inLooking('get the full timeout again after one of them responds'),
  },
  {
    id: 'S2-snapshot-is-a-sign-of-life',
    rule: 'S2',
    guard: 'the wait restarts when members that were presumed lost take a snapshot',
    prevents: 'A second cluster is created while a firewall hides the first.',
    file: 'machines/node/disks.ts',
    find: '...(areAlive && { membersPresumedLost: null }),',
    without: '',
    caughtBy: inLooking('get the full timeout again after they take another snapshot'),
  },
  {
    id: 'S2-gossip-is-a-sign-of-life',
    rule: 'S2',
    guard: 'the wait restarts when a member that was presumed lost appears in gossip',
    prevents: 'Weeks later, a five-minute outage triggers an immediate restore.',
    file: 'machines/node/current-decision.ts',
    find: '...(peersHaveData && { membersPresumedLost: null })',
    without: '',
    caughtBy: inLooking('get the full timeout again after one of them appears in gossip'),
  },
  {
    id: 'S2-still-lost',
    rule: 'S2',
    guard: 'the members of a lost cluster are probed again before a restore is committed',
    prevents:
      'A second cluster is created although the first returned during the snapshot download.',
    file: 'machines/paths/restore-from-snapshot/machine.ts',
    find: "        { guard: 'lossIsUnconfirmed', target: 'confirmingClusterLost', meta: { rule: 'S2' } },\n",
    without: '',
    caughtBy: {
      file: 'test/unit/machines/paths/restore-from-snapshot.test.ts',
      test: 'S2: probes the members of the lost cluster again before it commits',
    },
  },
  {
    id: 'S15-written-without',
    rule: 'S15',
    guard: 'members keep their data if they have writes that the recovery source missed',
    prevents: 'Hours of acknowledged writes are moved aside after a power failure.',
    file: 'machines/lifecycle/rejoin-rebuilt.ts',
    find: 'if (!wasMember && staleSources.length > 0) return false;',
    without: '',
    caughtBy: inRestore('lacks what ours wrote without it'),
  },
  {
    id: 'S20-revoked-user',
    rule: 'S20',
    guard: 'a change of users triggers a snapshot, although the revision stays the same',
    prevents: 'A restore gives a revoked user access again.',
    file: 'machines/backup/snapshot-order.ts',
    find: ' && now.raftIndex === raftIndex;',
    without: ';',
    caughtBy: {
      file: 'test/unit/machines/backup/newest-if-current.test.ts',
      test: 'a user was revoked, which does not change the revision',
    },
  },
  {
    id: 'S1-partly-there',
    rule: 'S1',
    guard: 'a newer snapshot that is only partly in the backup store may still be completed',
    prevents: 'Older data is restored from a backup store that is still being copied.',
    file: 'machines/backup/candidates.ts',
    find: 'inDoubt: [...unopened, ',
    without: 'inDoubt: [',
    caughtBy: {
      file: 'test/unit/machines/backup/candidates.test.ts',
      test: 'S1: a newer partial snapshot is in doubt only if it could be the latest',
    },
  },
];
