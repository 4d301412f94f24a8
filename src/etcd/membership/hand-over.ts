import type { Fault, MemberId, MemberList } from '../../../machines/facts.ts';
import { chooseNextLeader, followedLeader } from '../../../machines/membership/switchover.ts';
import { votersOf } from '../../../machines/quorum.ts';
import type { Timers } from '../../clock/clock.ts';
import { pause } from '../../clock/pause.ts';
import type { EtcdEndpoint } from '../client/endpoint.ts';
import type { EndpointPool } from '../client/endpoint-pool.ts';
import { faultOf } from '../client/etcd-fault.ts';
import { askMembers, type MemberAnswers } from './member-statuses.ts';

/** One member's endpoint, and those of all members. */
export interface EtcdCluster {
  readonly own: EtcdEndpoint;
  readonly endpoints: EndpointPool;
}

/**
 * If the local member is the leader, transfers leadership to the healthy voter with the longest
 * log, excluding `passedBy`.
 */
export async function transferOwnLeadership(
  { own, endpoints }: EtcdCluster,
  passedBy: readonly MemberId[],
  signal: AbortSignal,
): Promise<{ readonly moved: boolean }> {
  const bounds = { signal, timeoutMs: 1_000 };
  const { memberId, leaderId } = await own.status(bounds);
  if (leaderId !== memberId) return { moved: false };
  const { clusterId, members } = await own.memberList({ ...bounds, linearizable: false });
  const others = votersOf(members).filter(({ id }) => id !== memberId);
  const { statuses } = await askMembers({ clusterId, members: others }, endpoints, bounds);
  const to = chooseNextLeader({ members, statuses }, memberId, passedBy);
  if (to === undefined) return { moved: false };
  await own.moveLeader(to.id, { signal, timeoutMs: 2_000 });
  return { moved: true };
}

/** The member list and the members' statuses. */
export type ClusterObservation = MemberList & MemberAnswers;

/**
 * Gets the member list from the local member, and the status of every member on it. Without quorum,
 * or on a learner, it uses the local list, which is enough to tell who is unreachable.
 */
export async function probeCluster(
  { own, endpoints }: EtcdCluster,
  signal: AbortSignal,
): Promise<ClusterObservation> {
  const bounds = { signal, timeoutMs: 3_000 };
  const list = await own
    .memberList(bounds)
    .catch(() => own.memberList({ ...bounds, linearizable: false }));
  return { ...list, ...(await askMembers(list, endpoints, bounds)) };
}

/** A leadership transfer request, with the observation that it is based on. */
export interface HandOver {
  readonly seen: ClusterObservation;
  readonly from: MemberId;
  readonly to: MemberId;
}

/** What a majority of the voters reported after a leadership transfer. */
export interface HandedOver {
  /** The leader that the majority follows, or null if there is none. */
  readonly leaderId: MemberId | null;
  /** The longest time for which there may have been no leader. */
  readonly leaderlessMs: number;
  /** Why the transfer failed. Null if it succeeded or the old leader has not answered yet. */
  readonly fault: Fault | null;
}

/** raft aborts a transfer after one election timeout, which is one second by default. */
const orderTimeoutMs = 5_000;
const watchLimitMs = 10_000;
const lookTimeoutMs = 500;
const betweenLooksMs = 5;

/**
 * Transfers leadership, and resolves once a majority of the voters follows a new leader, or the
 * transfer has failed. It polls the voters, because the old leader answers only some time after the
 * new one has taken over.
 */
export async function handOver(
  { seen: { clusterId, members, statuses: before, found }, from, to }: HandOver,
  { own, endpoints, clock, signal }: EtcdCluster & { clock: Timers; signal: AbortSignal },
): Promise<HandedOver> {
  // A member that was already unreachable would delay every poll.
  const asked = { clusterId, members: votersOf(members).filter(({ id }) => id in before) };
  const order: { fault: Fault | null } = { fault: null };
  let followedMs = clock.nowMs();
  const untilMs = followedMs + watchLimitMs;
  const leader = found.get(from) ?? own;
  leader.moveLeader(to, { signal, timeoutMs: orderTimeoutMs }).catch((problem) => {
    order.fault = faultOf(problem);
  });
  for (;;) {
    // Read before the poll, because the voters may answer before the leader aborts the transfer.
    const { fault } = order;
    const askedMs = clock.nowMs();
    const { statuses } = await askMembers(asked, endpoints, { signal, timeoutMs: lookTimeoutMs });
    const leaderId = followedLeader({ members, statuses });
    const nowMs = clock.nowMs();
    if (leaderId === from) followedMs = askedMs;
    const isOver = leaderId === from ? fault !== null : leaderId !== null;
    if (isOver || nowMs >= untilMs) return { leaderId, leaderlessMs: nowMs - followedMs, fault };
    await pause(betweenLooksMs, clock, signal);
  }
}
