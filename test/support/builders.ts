import type { HostCheck } from '../../machines/disk-facts.ts';
import type { Identity, Member, MemberStatus, Peer } from '../../machines/facts.ts';
import type { LifecycleFacts } from '../../machines/lifecycle/lifecycle-facts.ts';
import type {
  ClusterEvidence,
  MembershipChange,
  MembershipPolicy,
  RaftProgressPair,
} from '../../machines/membership/evidence.ts';
import type { NodeSettings } from '../../machines/node/settings.ts';

/** Builders of ordinary test data. A test overrides only the fields that it is about. */

export function peerUrlOf(name: string): string {
  return `http://${name}:2380`;
}

export function clientUrlOf(name: string): string {
  return `http://${name}:2379`;
}

export function identity(name = 'a', changes: Partial<Identity> = {}): Identity {
  return {
    nodeId: `id-${name}`,
    name,
    peerUrl: peerUrlOf(name),
    requiredSize: 3,
    memberId: null,
    clusterId: null,
    lineage: null,
    plan: null,
    ...changes,
  };
}

export function peer(name: string, changes: Partial<Peer> = {}): Peer {
  return {
    nodeId: `id-${name}`,
    name,
    liveness: 'alive',
    peerUrl: peerUrlOf(name),
    clientUrl: clientUrlOf(name),
    requiredSize: 3,
    status: 'surveying',
    data: 'none',
    clusterId: null,
    lineage: null,
    plan: null,
    unreachable: [],
    etcdVersion: '3.6.14',
    e2dVersion: '0.1.0',
    ...changes,
  };
}

export function member(name: string, changes: Partial<Member> = {}): Member {
  return {
    id: `m${name}`,
    name,
    peerUrls: [peerUrlOf(name)],
    clientUrls: [clientUrlOf(name)],
    learner: false,
    ...changes,
  };
}

export function status(name: string, changes: Partial<MemberStatus> = {}): MemberStatus {
  return {
    memberId: `m${name}`,
    clusterId: 'c1',
    leaderId: 'ma',
    raftTerm: 2,
    raftIndex: 1_000,
    raftAppliedIndex: 1_000,
    revision: 900,
    dbSizeBytes: 4_096,
    version: '3.6.14',
    learner: false,
    ...changes,
  };
}

/** The statuses of these members, by member id. */
export function statuses(...names: string[]): Record<string, MemberStatus> {
  return Object.fromEntries(names.map((name) => [`m${name}`, status(name)]));
}

export function lifecycleFacts(changes: Partial<LifecycleFacts> = {}): LifecycleFacts {
  return {
    data: { kind: 'none' },
    occupied: null,
    lostAddress: null,
    identity: identity(),
    machine: null,
    machineIsUnknown: false,
    adoptedPid: null,
    removedByCluster: false,
    answer: { kind: 'silent' },
    peers: [],
    unheard: [],
    undiscovered: [],
    etcdVersion: '3.6.14',
    lastEtcdVersion: null,
    store: 'none',
    restorePolicy: 'auto',
    membersPresumedLost: null,
    order: null,
    vouchedPlan: null,
    successor: null,
    storeSentence: null,
    storePoint: null,
    storeContent: null,
    storesDiffer: false,
    storeUrl: null,
    origin: null,
    ...changes,
  };
}

/** The result of a disk check. By default it finds no data. */
export function hostCheck(changes: Partial<HostCheck> = {}): HostCheck {
  return { data: { kind: 'none' }, abandonedStart: false, stamp: null, ...changes };
}

export const policy: MembershipPolicy = {
  healthCheckTimeoutMs: 60_000,
  learnerTimeoutMs: 120_000,
  maxRemovalsPerHour: 3,
  learnerLagMaxEntries: 100,
};

/**
 * Two samples of the leader's Raft progress with these match indexes. The commit index is 1,002.
 */
export function raftSamples(
  match: Readonly<Record<string, number>>,
  later: Readonly<Record<string, number>> = {},
): RaftProgressPair {
  return {
    first: { commit: 1_002, match },
    second: { commit: 1_002, match: { ...match, ...later } },
  };
}

/**
 * Three members a, b and c, as `a` sees them. All evidence shows that c is gone, and node d is
 * waiting to replace it.
 */
export function evidence(changes: Partial<ClusterEvidence> = {}): ClusterEvidence {
  return {
    clusterId: 'c1',
    members: [member('a'), member('b'), member('c')],
    statuses: statuses('a', 'b'),
    peers: [
      peer('b', { status: 'running', data: 'readable', unreachable: ['mc'] }),
      peer('c', { status: 'running', data: 'readable', liveness: 'failed' }),
      peer('d'),
    ],
    raft: raftSamples({ ma: 1_002, mb: 1_002, mc: 990 }),
    requiredSize: 3,
    isLocked: true,
    removedLastHour: [],
    unfinishedAdditions: [],
    ...changes,
  };
}

/** The removal of the dead member `c` in `evidence`. */
export const removalOfGone = {
  kind: 'remove',
  memberId: 'mc',
  ground: { kind: 'gone', heldMs: 60_000 },
} as const satisfies MembershipChange;

export function settings(name = 'a', changes: Partial<NodeSettings> = {}): NodeSettings {
  return {
    peerUrl: peerUrlOf(name),
    clientUrl: clientUrlOf(name),
    requiredSize: 3,
    policy,
    learnerSteadyMs: 100,
    observationGapMs: 5_000,
    muteGraceMs: 400,
    bootstrapTimeoutMs: 1_800_000,
    stopGraceMs: 10_000,
    keepEtcdOnExit: false,
    restorePolicy: 'auto',
    snapshots: null,
    nonce: `nonce-${name}`,
    jitter: 0.5,
    e2dVersion: '0.1.0',
    ...changes,
  };
}
