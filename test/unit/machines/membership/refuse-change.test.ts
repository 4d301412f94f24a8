import { describe, expect, test } from 'vitest';
import type { Peer } from '../../../../machines/facts.ts';
import { memberHash } from '../../../../machines/member-hashes.ts';
import type {
  ClusterEvidence,
  MembershipChange,
  MembershipPolicy,
} from '../../../../machines/membership/evidence.ts';
import { refuseChange, refuseLostMargin } from '../../../../machines/membership/refuse-change.ts';
import {
  evidence,
  removalOfGone as gone,
  member,
  peer,
  peerUrlOf,
  policy,
  raftSamples,
  status,
  statuses,
} from '../../../support/builders.ts';

const sameAddress: MembershipChange = {
  kind: 'remove',
  memberId: 'mc',
  ground: { kind: 'sameAddress', peerUrl: peerUrlOf('c') },
};
const staleLearner: MembershipChange = {
  kind: 'remove',
  memberId: 'mc',
  ground: { kind: 'staleLearner', heldMs: 120_000 },
};
const addC: MembershipChange = { kind: 'addLearner', peerUrl: peerUrlOf('c') };
const promoteC: MembershipChange = { kind: 'promote', memberId: 'mc' };

const witness = peer('b', { status: 'running', data: 'readable', unreachable: ['mc'] });
const twoMembers = [member('a'), member('b')];
/** Only `a` responds, and the node of `b` does not announce quorum. */
const withoutQuorum = {
  statuses: statuses('a'),
  peers: [peer('b', { status: 'starting', data: 'readable', unreachable: ['mc'] }), peer('d')],
};
const withLearner = [...twoMembers, member('c', { learner: true })];
const caughtUp = { ...statuses('a', 'b'), mc: status('c', { learner: true }) };

const secure = (name: string) => member(name, { peerUrls: [`https://${name}:2380`] });

function refusedBy(
  change: MembershipChange,
  changes: Partial<ClusterEvidence> = {},
  limits: Partial<MembershipPolicy> = {},
): string | null {
  return refuseChange(change, evidence(changes), { ...policy, ...limits })?.rule ?? null;
}

describe('the rules allow e2d', () => {
  test.each<[string, MembershipChange, Partial<ClusterEvidence>]>([
    ['to remove a member that is gone by all evidence', gone, {}],
    ['to remove it once gossip has forgotten its node', gone, { peers: [witness, peer('d')] }],
    ['to replace an unreachable member at the same address immediately', sameAddress, {}],
    ['to remove a learner that never caught up', staleLearner, { members: withLearner }],
    ['to add a learner to a cluster that lacks a member', addC, { members: twoMembers }],
    [
      'to promote a learner that has caught up',
      promoteC,
      { members: withLearner, statuses: caughtUp },
    ],
  ])('%s', (_, change, changes) => {
    expect(refuseChange(change, evidence(changes), policy)).toBeNull();
  });

  test('to add a learner to a single member', () => {
    const alone = { members: [member('a')], statuses: statuses('a'), peers: [peer('c')] };
    expect(refusedBy(addC, alone)).toBeNull();
  });
});

describe('S10: no change without a gossip majority', () => {
  test.each<[string, MembershipChange]>([
    ['gone', gone],
    ['sameAddress', sameAddress],
    ['addLearner', addC],
    ['promote', promoteC],
  ])('%s is refused while this node is alone in gossip', (_, change) => {
    const alone = [peer('b', { liveness: 'suspect', unreachable: ['mc'] })];
    expect(refusedBy(change, { peers: alone })).toBe('S10');
  });

  test('the majority is counted among the required nodes, not the known ones', () => {
    expect(refusedBy(gone, { requiredSize: 7 })).toBe('S10');
  });
});

describe('S10: without the lock, which a full database cannot take', () => {
  test.each<[string, MembershipChange, Partial<ClusterEvidence>]>([
    ['is replaced at the request of its own node', sameAddress, {}],
    ['that never caught up is removed', staleLearner, { members: withLearner }],
    ['is added', addC, { members: twoMembers }],
    ['is promoted', promoteC, { members: withLearner, statuses: caughtUp }],
    ['that is gone is removed', gone, {}],
  ])('a member %s anyway', (_, change, changes) => {
    expect(refusedBy(change, { ...changes, isLocked: false })).toBeNull();
  });

  test('S14: no second voter is removed before the first is replaced', () => {
    const four = {
      members: ['a', 'b', 'c', 'd'].map((name) => member(name)),
      statuses: statuses('a', 'b', 'd'),
      peers: [witness, peer('d', { status: 'running', unreachable: ['mc'] })],
      requiredSize: 5,
    };
    expect(refusedBy(gone, four)).toBeNull();
    expect(refusedBy(gone, { ...four, isLocked: false })).toBe('S14');
  });
});

describe('S14: additions that never finish', () => {
  const failedAdditions = (count: number, name: string) => ({
    members: twoMembers,
    unfinishedAdditions: Array.from({ length: count }, () => peerUrlOf(name)),
  });

  test('are capped for each address', () => {
    expect(refusedBy(addC, failedAdditions(11, 'c'))).toBeNull();
    expect(refusedBy(addC, failedAdditions(12, 'c'))).toBe('S14');
    expect(refusedBy(addC, failedAdditions(12, 'd'))).toBeNull();
  });

  test('have their own cap, so nodes can join even if removals are disabled', () => {
    const noRemovals = { maxRemovalsPerHour: 0 };
    expect(refusedBy(addC, failedAdditions(0, 'c'), noRemovals)).toBeNull();
    expect(refusedBy(addC, failedAdditions(12, 'c'), noRemovals)).toBe('S14');
  });
});

describe('S11: removal', () => {
  /** Without a node to take the member's place, S11 refuses whatever the evidence says. */
  const spare = peer('f');

  test.each<[string, Partial<ClusterEvidence>]>([
    ['quorum is lost', withoutQuorum],
    [
      'no member knows a leader',
      { statuses: { ma: status('a', { leaderId: null }), mb: status('b', { leaderId: null }) } },
    ],
    ['its node is alive in gossip', { peers: [witness, peer('c', { status: 'running' }), spare] }],
    [
      'its node is alive in gossip, and only its etcd is unreachable',
      { peers: [witness, peer('c'), spare] },
    ],
    [
      'its node is only suspected in gossip',
      { peers: [witness, peer('c', { liveness: 'suspect' }), spare] },
    ],
    ['it responds to this node', { statuses: statuses('a', 'b', 'c') }],
    [
      'another running node does not report it as unreachable',
      { peers: [peer('b', { status: 'running' }), spare] },
    ],
    ['it holds what was just committed', { raft: raftSamples({ mc: 1_002 }) }],
    ['its log still grows', { raft: raftSamples({ mc: 900 }, { mc: 950 }) }],
    ['the leader cannot be asked about it', { raft: null }],
    ['it is not in the list', { members: twoMembers, statuses: statuses('a', 'b') }],
  ])('is refused while %s', (_, changes) => {
    expect(refusedBy(gone, changes)).toBe('S11');
  });

  test('accepts only the cloud’s confirmation in place of a leader that cannot be queried', () => {
    expect(refusedBy(gone, { raft: null, isTerminated: true })).toBeNull();
    const following = { raft: raftSamples({ mc: 1_002 }), isTerminated: true };
    expect(refusedBy(gone, following)).toBe('S11');
    const unconfirmedByPeer = {
      peers: [peer('b', { status: 'running' }), spare],
      isTerminated: true,
    };
    expect(refusedBy(gone, unconfirmedByPeer)).toBe('S11');
  });

  test('is refused until the evidence has held for the whole timeout', () => {
    expect(refusedBy(gone, {}, { healthCheckTimeoutMs: 60_001 })).toBe('S11');
  });

  test('of a healthy member is refused because it would reduce fault tolerance', () => {
    const healthy = { ...evidence(), statuses: statuses('a', 'b', 'c') };
    const foreign = { ...sameAddress, ground: { kind: 'gone', heldMs: 60_000 } } as const;
    expect(refusedBy(foreign, healthy)).toBe('S11');
  });

  test.each<[number, number, boolean]>([
    [3, 3, false],
    [3, 2, true],
    [3, 1, false],
    [5, 5, false],
    [5, 4, true],
    [5, 3, true],
    [5, 2, false],
    [1, 1, false],
  ])(
    'of one of %i voters, %i of them healthy, preserves fault tolerance: %s',
    (voters, healthy, keepsMargin) => {
      const names = ['a', 'b', 'c', 'd', 'e'].slice(0, voters);
      const target = member(names.at(-1) ?? 'a');
      const seen = {
        members: names.map((name) => member(name)),
        statuses: statuses(...names.slice(0, healthy)),
        peers: [],
      };
      expect(refuseLostMargin(target, seen) === null).toBe(keepsMargin);
    },
  );

  test('is refused while one of several witnesses still reaches the member', () => {
    const members = [...twoMembers, member('c'), member('d'), member('e')];
    const peers = [
      witness,
      peer('d', { status: 'running' }),
      peer('e', { status: 'running', unreachable: ['mc'] }),
      { ...spare, requiredSize: 5 },
    ];
    const five = { members, peers, statuses: statuses('a', 'b', 'd', 'e'), requiredSize: 5 };
    expect(refusedBy(gone, five)).toBe('S11');
    const agreeing = peers.map((one) => ({ ...one, unreachable: ['mc'] }));
    expect(refusedBy(gone, { ...five, peers: agreeing })).toBeNull();
  });

  /** A cluster of `size` voters in which the named ones respond and no node is waiting to join. */
  const voters = (size: number, ...answering: string[]): Partial<ClusterEvidence> => ({
    members: ['a', 'b', 'c', 'd', 'e'].slice(0, size).map((name) => member(name)),
    statuses: statuses(...answering),
    peers: answering
      .slice(1)
      .map((name) => peer(name, { status: 'running', unreachable: ['mc', 'me'] })),
    requiredSize: size,
  });
  const withSpare = (changes: Partial<Peer>, name = 'd') => ({
    peers: [witness, peer(name, changes)],
  });

  test.each<[string, boolean, Partial<ClusterEvidence>]>([
    ['without a replacement', false, { peers: [witness] }],
    ['whose machine is terminated', false, { peers: [witness], raft: null, isTerminated: true }],
    ['beside a new node', true, withSpare({})],
    ['when a new node has its address', true, withSpare({ peerUrl: peerUrlOf('c') })],
    [
      'that lost its data and has a new address',
      true,
      withSpare({ peerUrl: 'http://d:2380' }, 'c'),
    ],
    [
      'when a former member waits with its old data',
      true,
      withSpare({ data: 'readable', clusterId: 'c1' }),
    ],
    ['when the only candidate is for another cluster', false, withSpare({ requiredSize: 5 })],
    [
      'when a new node is configured for an earlier size of the cluster',
      true,
      { ...withSpare({ requiredSize: 5 }), formerSizes: [5] },
    ],
    [
      'whose own machine was restarted with another size',
      true,
      withSpare({ requiredSize: 5, wasMember: true, lostMember: 'mc' }),
    ],
    [
      'when the only candidate is pinned to an incompatible etcd',
      false,
      withSpare({ etcdVersion: '3.5.26', etcdIsNamed: true }),
    ],
    ['when a node can download a compatible etcd', true, withSpare({ etcdVersion: '3.5.26' })],
    ['when a node is pinned to this etcd version', true, withSpare({ etcdIsNamed: true })],
    ['when the only candidate is dead', false, withSpare({ liveness: 'failed' })],
    ['when the only candidate may have data', false, withSpare({ data: 'unknown' })],
    ['when the only candidate waits for an operator', false, withSpare({ needsOperator: true })],
    [
      'when a copy of its own disk waits for an operator',
      true,
      withSpare(
        { needsOperator: true, mayBeCopy: true, data: 'readable', peerUrl: 'http://d:2380' },
        'c',
      ),
    ],
    [
      'when the only candidate was asked to leave',
      false,
      { ...withSpare({ data: 'readable' }), leaving: [{ id: 'mx', name: 'd' }] },
    ],
    [
      'when the only candidate uses another URL scheme',
      false,
      withSpare({ peerUrl: 'https://d:2380' }),
    ],
    [
      'when the only candidate has the name of another member',
      false,
      withSpare({ peerUrl: 'http://d:2380' }, 'a'),
    ],
    ['in a cluster of four', true, voters(4, 'a', 'b', 'd')],
    ['in a cluster of five', false, voters(5, 'a', 'b', 'd', 'e')],
    ['in a cluster of five with two members down', true, voters(5, 'a', 'b', 'd')],
  ])('of a member %s is allowed: %s', (_, isAllowed, changes) => {
    expect(refusedBy(gone, changes)).toBe(isAllowed ? null : 'S11');
  });

  test('is refused while a learner is joining', () => {
    const members = [member('a'), member('b'), member('c'), member('d', { learner: true })];
    expect(refusedBy(gone, { members })).toBe('S13');
  });
});

test('S13: no member is added with a URL scheme that the members do not use', () => {
  expect(refusedBy(addC, { members: [secure('a'), secure('b')] })).toBe('S13');
  const overTls = { kind: 'addLearner', peerUrl: 'https://c:2380' } as const;
  expect(refusedBy(overTls, { members: twoMembers })).toBe('S13');
  expect(refusedBy(overTls, { members: [secure('a'), secure('b')] })).toBeNull();
});

describe('S12: same address, empty disk', () => {
  test('is refused while the old member answers', () => {
    expect(refusedBy(sameAddress, { statuses: statuses('a', 'b', 'c') })).toBe('S12');
  });

  test('is refused while the old member follows the leader from elsewhere', () => {
    expect(refusedBy(sameAddress, { raft: raftSamples({ mc: 1_002 }) })).toBe('S12');
    expect(refusedBy(sameAddress, { raft: raftSamples({ mc: 900 }, { mc: 950 }) })).toBe('S12');
    expect(refusedBy(sameAddress, { raft: null })).toBeNull();
  });

  test('is refused while the others report the old member as their leader', () => {
    const ledByC = Object.fromEntries(
      Object.entries(statuses('a', 'b')).map(([id, one]) => [id, { ...one, leaderId: 'mc' }]),
    );
    expect(refusedBy(sameAddress, { raft: null, statuses: ledByC })).toBe('S12');
  });

  test('is refused for an address that the member does not have', () => {
    const foreign: MembershipChange = {
      ...sameAddress,
      ground: { kind: 'sameAddress', peerUrl: peerUrlOf('d') },
    };
    expect(refusedBy(foreign)).toBe('S12');
  });

  test('matches the address regardless of the scheme in the member list', () => {
    const overTls = { kind: 'sameAddress', peerUrl: 'https://c:2380' } as const;
    const members = [secure('a'), secure('b'), member('c')];
    expect(refusedBy({ ...sameAddress, ground: overTls }, { members })).toBeNull();
  });

  test('is refused if the node could not join afterwards', () => {
    const unfinishedAdditions = Array.from({ length: 12 }, () => peerUrlOf('c'));
    expect(refusedBy(sameAddress, { unfinishedAdditions })).toBe('S14');
    // The cluster has one member too many, so no replacement will join.
    expect(refusedBy(sameAddress, { unfinishedAdditions, requiredSize: 2 })).toBeNull();
  });

  test('needs quorum like every removal', () => {
    expect(refusedBy(sameAddress, withoutQuorum)).toBe('S11');
  });
});

describe('S11: additions and promotions also need quorum', () => {
  test.each<[string, MembershipChange, Partial<ClusterEvidence>]>([
    ['addLearner', addC, { ...withoutQuorum, members: twoMembers }],
    [
      'promote',
      promoteC,
      {
        ...withoutQuorum,
        members: withLearner,
        statuses: { ma: status('a'), mc: status('c', { learner: true }) },
      },
    ],
  ])('%s is refused without quorum', (_, change, changes) => {
    expect(refusedBy(change, changes)).toBe('S11');
  });
});

describe('a voter whose client port is unreachable from this node only', () => {
  const members = [...twoMembers, member('c')];
  /** The leader `a` does not respond, but its node announces quorum. */
  const hidden = {
    statuses: { mb: status('b') },
    peers: [peer('a', { status: 'running', data: 'readable', unreachable: ['mc'] }), witness],
  };

  test('counts towards quorum while its own node announces quorum', () => {
    expect(refusedBy(sameAddress, { ...hidden, members, raft: null })).toBeNull();
    expect(refusedBy(addC, { ...hidden, members: twoMembers })).toBeNull();
    const [node, ...others] = hidden.peers;
    const suspect = [{ ...node!, liveness: 'suspect' } as const, ...others];
    expect(refusedBy(addC, { ...hidden, members: twoMembers, peers: suspect })).toBe('S11');
  });

  test('does not count if it responds and has no leader', () => {
    const leaderless = { ...hidden.statuses, ma: status('a', { leaderId: null }) };
    expect(refusedBy(addC, { ...hidden, members: twoMembers, statuses: leaderless })).toBe('S11');
  });

  test('S13: does not block a promotion, because followers also know the commit index', () => {
    const behind = (entries: number) => ({
      ...hidden.statuses,
      mc: status('c', { learner: true, raftAppliedIndex: 1_000 - entries }),
    });
    const promotion = { ...hidden, members: withLearner };
    expect(refusedBy(promoteC, { ...promotion, statuses: behind(100) })).toBeNull();
    expect(refusedBy(promoteC, { ...promotion, statuses: behind(101) })).toBe('S13');
  });
});

describe('S13: learner first', () => {
  test('a second learner is refused', () => {
    const members = [member('a'), member('d', { learner: true })];
    expect(refusedBy(addC, { members, statuses: statuses('a') })).toBe('S13');
  });

  test('a member beyond the required size is refused', () => {
    expect(refusedBy({ kind: 'addLearner', peerUrl: peerUrlOf('d') })).toBe('S13');
  });

  test('a peer URL that is already in use is refused', () => {
    expect(refusedBy(addC)).toBe('S13');
  });

  test('a peer URL that is already in use is refused in an incomplete cluster', () => {
    const addB: MembershipChange = { kind: 'addLearner', peerUrl: peerUrlOf('b') };
    expect(refusedBy(addB, { members: twoMembers })).toBe('S13');
  });

  test('a promotion is refused one entry above the lag, and allowed at it', () => {
    const behind = (entries: number) => ({
      members: withLearner,
      statuses: {
        ...statuses('a', 'b'),
        mc: status('c', { learner: true, raftAppliedIndex: 1_000 - entries }),
      },
    });
    expect(refusedBy(promoteC, behind(101))).toBe('S13');
    expect(refusedBy(promoteC, behind(100))).toBeNull();
  });

  test.each<[string, Partial<ClusterEvidence>]>([
    ['the learner does not answer', { members: withLearner }],
    ['the member is already a voter', { statuses: statuses('a', 'b', 'c') }],
  ])('a promotion is refused while %s', (_, changes) => {
    expect(refusedBy(promoteC, changes)).toBe('S13');
  });

  test('a learner is not removed before its timeout, or after its promotion', () => {
    expect(refusedBy(staleLearner, { members: withLearner }, { learnerTimeoutMs: 120_001 })).toBe(
      'S13',
    );
    expect(refusedBy(staleLearner)).toBe('S13');
  });
});

describe('S14: a cap on automatic removals', () => {
  test.each<[string, MembershipChange]>([
    ['gone', gone],
    ['sameAddress', sameAddress],
  ])('%s is refused once the cap is reached', (_, change) => {
    expect(refusedBy(change, { removedLastHour: ['m1', 'm2', 'm3'] })).toBe('S14');
    expect(refusedBy(change, { removedLastHour: ['m1', 'm2'] })).toBeNull();
  });

  const marks = (...names: string[]) => names.map((one) => memberHash(`m${one}`, peerUrlOf(one)));
  const seen = (removalMarks: string[], changes: Partial<Peer> = {}) => ({
    peers: [witness, peer('x', { clusterId: 'c1', removalMarks, ...changes })],
  });
  const lostDisk = peer('a', { data: 'lost', status: 'surveying' });

  test.each<[string, Partial<ClusterEvidence>, string | null]>([
    ['a peer saw', seen(marks('x')), 'S14'],
    ['this node saw', { removalMarks: marks('x') }, 'S14'],
    ['etcd has recorded too', seen(marks('1')), null],
    ['was of the same disk', seen([memberHash('old', peerUrlOf('c'))]), null],
    ['only a dead node announces', seen(marks('x'), { liveness: 'failed' }), null],
    ['was in another cluster', seen(marks('x'), { clusterId: 'c2' }), null],
  ])('counts, at most once, a removal from a full database that %s', (_, changes, rule) => {
    const peers = changes.peers?.map((one) => ({ ...one, unreachable: ['mc'] })) ?? [witness];
    const counted = { ...changes, peers, removedLastHour: ['m1', 'm2'] };
    expect(refusedBy(sameAddress, counted)).toBe(rule);
  });

  test.each<[string, string[], Peer[]]>([
    ['is missing', ['b', 'c', 'd', 'e'], []],
    ['is replaced first', ['a', 'b', 'c', 'd', 'e'], [lostDisk]],
  ])('without the lock, counts a member that %s', (_, names, others) => {
    const five = evidence({
      members: names.map((name) => member(name)),
      statuses: statuses('b', 'd', 'e'),
      peers: [witness, peer('d', { status: 'running', unreachable: ['mc'] }), ...others],
      requiredSize: 5,
    });
    const refusal = (isLocked: boolean, maxRemovalsPerHour: number) =>
      refuseChange(sameAddress, { ...five, isLocked }, { ...policy, maxRemovalsPerHour });
    expect([refusal(true, 1), refusal(false, 2)]).toEqual([null, null]);
    expect(refusal(false, 1)).toMatchObject({ rule: 'S14', command: expect.any(String) });
  });

  test.each([
    [3, 59_000, 'S14'],
    [3, 60_000, null],
    [4, 119_000, 'S14'],
    [4, 120_000, null],
    [12, 960_000, null],
  ])(
    'a member whose disk was lost %i times before is replaced with increasing delays',
    (times, sinceMs, rule) => {
      const memberIds = Array.from({ length: times }, (_, at) => `m${at}`);
      const counted = {
        removedLastHour: memberIds.slice(-1),
        recentDiskLosses: { memberIds, sinceMs },
      };
      expect(refusedBy(sameAddress, counted)).toBe(rule);
    },
  );

  test('an earlier attempt on the same member does not count towards the cap', () => {
    expect(refusedBy(gone, { removedLastHour: ['m1', 'm2', 'mc'] })).toBeNull();
  });

  test('a learner is removed despite the cap, because it does not affect quorum', () => {
    expect(
      refusedBy(staleLearner, { members: withLearner, removedLastHour: ['m1', 'm2', 'm3'] }),
    ).toBeNull();
  });
});

describe('the schemes of a member’s peer URLs', () => {
  const relist = { kind: 'relist', memberId: 'ma' } as const;

  test.each<[string, readonly string[], Partial<ClusterEvidence>, string | null]>([
    ['can be changed at the same address', ['http://a:2380', 'https://a:2380'], {}, null],
    ['S10: cannot be changed together with the address', ['https://b:2380'], {}, 'S10'],
    ['S10: are not changed without a gossip majority', ['https://a:2380'], { peers: [] }, 'S10'],
    ['S11: are not changed without quorum', ['https://a:2380'], { statuses: {} }, 'S11'],
    ['S11: are changed only for a listed member', ['https://a:2380'], { members: [] }, 'S11'],
  ])('%s', (_, peerUrls, changes, rule) => {
    expect(refusedBy({ ...relist, peerUrls }, changes)).toBe(rule);
  });
});

describe('the address of a member', () => {
  const move = {
    kind: 'move',
    memberId: 'ma',
    peerUrl: 'http://new:2380',
    isUnheard: false,
  } as const;

  test('can be changed in a single-member cluster', () => {
    const alone = evidence({ members: [member('a')] });
    expect(refuseChange(move, alone, policy)).toBeNull();
  });

  test('S11: is not changed while a node is alive at the old address', () => {
    expect(refusedBy(move, { peers: [peer('b')] })).toBeNull();
    const alive = peer('a', { data: 'readable' });
    expect(refusedBy(move, { peers: [alive, peer('b')] })).toBe('S11');
  });

  describe('that cannot have been contacted at its new address', () => {
    const moveC = { ...move, memberId: 'mc', isUnheard: true };

    test('is changed if the member neither follows the leader nor responds', () => {
      expect(refusedBy(moveC)).toBeNull();
    });

    test.each<[string, string, Partial<ClusterEvidence>]>([
      ['S22: it holds what was just committed', 'S22', { raft: raftSamples({ mc: 1_002 }) }],
      ['S22: its log still grows', 'S22', { raft: raftSamples({ mc: 900 }, { mc: 950 }) }],
      ['S22: it answers at its old address', 'S22', { statuses: statuses('a', 'b', 'c') }],
      ['S11: the leader cannot be asked about it', 'S11', { raft: null }],
      ['S11: the others have no quorum', 'S11', withoutQuorum],
      ['S11: it is not in the list', 'S11', { members: twoMembers }],
      [
        'S11: it is alive in gossip',
        'S11',
        { peers: [peer('b'), peer('c', { data: 'readable' })] },
      ],
      [
        'S12: another member has the address',
        'S12',
        {
          members: [member('a'), member('b', { peerUrls: [move.peerUrl] }), member('c')],
          peers: [peer('b', { data: 'readable', peerUrl: move.peerUrl })],
        },
      ],
    ])('is not changed while %s', (_, rule, changes) => {
      expect(refusedBy(moveC, changes)).toBe(rule);
    });
  });

  const elsewhere = peer('b', { status: 'running', peerUrl: 'http://elsewhere:2380' });

  test('S13: is corrected before another node joins a single member', () => {
    const alone = { members: [member('b')], statuses: { mb: status('b', { leaderId: 'mb' }) } };
    expect(refusedBy(addC, { ...alone, peers: [elsewhere] })).toBe('S13');
    expect(refusedBy(addC, { ...alone, peers: [peer('b', { status: 'running' })] })).toBeNull();
  });

  test('does not block a join with several members, which reach each other as listed', () => {
    expect(refusedBy(addC, { members: twoMembers, peers: [elsewhere] })).toBeNull();
  });
});
