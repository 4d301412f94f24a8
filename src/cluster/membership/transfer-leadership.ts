import type { ErrorInfo, MemberId, MemberList } from '../../../machines/facts.ts';
import { chooseNextLeader, followedLeader } from '../../../machines/membership/switchover.ts';
import { votersOf } from '../../../machines/quorum.ts';
import type { EtcdEndpoint } from '../../adapters/etcd/client/endpoint.ts';
import type { EndpointPool } from '../../adapters/etcd/client/endpoint-pool.ts';
import { EtcdError, plainErrorOf } from '../../adapters/etcd/client/etcd-error.ts';
import { retryTimeouts } from '../../adapters/etcd/client/retry-timeouts.ts';
import { handOverKey } from '../../adapters/etcd/e2d-keys/keys.ts';
import {
  type MemberStatusResults,
  queryMembers,
} from '../../adapters/etcd/probes/member-statuses.ts';
import type { Timers } from '../../base/clock/clock.ts';
import { pause } from '../../base/clock/pause.ts';

/** One member's endpoint, and those of all members. */
export interface EtcdCluster {
  readonly own: EtcdEndpoint;
  readonly endpoints: EndpointPool;
}

/**
 * If the local member is the leader, transfers leadership to the healthy voter with the longest
 * log, excluding the members in `leaving`.
 */
export function transferOwnLeadership(
  cluster: EtcdCluster,
  leaving: readonly MemberId[],
  signal: AbortSignal,
): Promise<{ readonly moved: boolean }> {
  // From etcd 3.6, a status request waits for the current commit, so one slow sync can fail it.
  // Longer timeouts would not do, because an unreachable voter would use up the caller's deadline.
  return retryTimeouts(() => attemptTransfer(cluster, leaving, signal), signal);
}

async function attemptTransfer(
  { own: localEtcd, endpoints }: EtcdCluster,
  leaving: readonly MemberId[],
  signal: AbortSignal,
): Promise<{ readonly moved: boolean }> {
  const callOptions = { signal, timeoutMs: 1_000 };
  const { memberId, leaderId } = await localEtcd.status(callOptions);
  if (leaderId !== memberId) return { moved: false };
  const { clusterId, members } = await localEtcd.memberList({
    ...callOptions,
    linearizable: false,
  });
  const others = votersOf(members).filter(({ id }) => id !== memberId);
  const {
    statuses,
    faults,
    found: endpointsById,
  } = await queryMembers({ clusterId, members: others }, endpoints, callOptions);
  const to = chooseNextLeader({ members, statuses }, memberId, leaving);
  if (to === undefined) {
    if (!Object.values(faults).some(({ code }) => code === 'deadline')) return { moved: false };
    throw new EtcdError('deadline', 'No voter that could become the leader answered in time.');
  }
  await localEtcd.moveLeader(to.id, { signal, timeoutMs: 2_000 });
  // The new leader's node removes the leaving members, and etcd has no event for an election. If
  // this write fails, that node notices at its next probe.
  const newLeader = leaving.length === 0 ? undefined : endpointsById.get(to.id);
  await newLeader?.put(handOverKey, to.id, callOptions).catch(() => undefined);
  return { moved: true };
}

/** The member list and the members' statuses. */
export type ClusterObservation = MemberList & MemberStatusResults;

/**
 * Gets the member list from the local member, and the status of every member on it. Without quorum,
 * or on a learner, it uses the local list, which is enough to tell who is unreachable.
 */
export async function probeCluster(
  { own: localEtcd, endpoints }: EtcdCluster,
  signal: AbortSignal,
): Promise<ClusterObservation> {
  const callOptions = { signal, timeoutMs: 3_000 };
  const list = await localEtcd
    .memberList(callOptions)
    .catch(() => localEtcd.memberList({ ...callOptions, linearizable: false }));
  return { ...list, ...(await queryMembers(list, endpoints, callOptions)) };
}

/** A leadership transfer request, with the observation that it is based on. */
export interface LeadershipTransfer {
  readonly seen: ClusterObservation;
  readonly from: MemberId;
  readonly to: MemberId;
}

/** What a majority of the voters reported after a leadership transfer. */
export interface LeadershipTransferResult {
  /** The leader that the majority follows, or null if there is none. */
  readonly leaderId: MemberId | null;
  /** The longest time for which there may have been no leader. */
  readonly leaderlessMs: number;
  /** Why the transfer failed. Null if it succeeded or the old leader has not answered yet. */
  readonly fault: ErrorInfo | null;
}

/** raft aborts a transfer after one election timeout, which is one second by default. */
const transferTimeoutMs = 5_000;
const watchLimitMs = 10_000;
const pollTimeoutMs = 500;
const pollIntervalMs = 5;

/**
 * Transfers leadership, and resolves once a majority of the voters follows a new leader, or the
 * transfer has failed. It polls the voters, because the old leader answers only some time after the
 * new one has taken over.
 */
export async function handOver(
  {
    seen: { clusterId, members, statuses: before, found: endpointsById },
    from,
    to,
  }: LeadershipTransfer,
  {
    own: localEtcd,
    endpoints,
    clock,
    signal,
  }: EtcdCluster & { clock: Timers; signal: AbortSignal },
): Promise<LeadershipTransferResult> {
  // A member that was already unreachable would delay every poll.
  const polled = { clusterId, members: votersOf(members).filter(({ id }) => id in before) };
  const transfer: { fault: ErrorInfo | null } = { fault: null };
  let oldLeaderSeenAtMs = clock.nowMs();
  const deadlineMs = oldLeaderSeenAtMs + watchLimitMs;
  const leader = endpointsById.get(from) ?? localEtcd;
  leader.moveLeader(to, { signal, timeoutMs: transferTimeoutMs }).catch((error) => {
    transfer.fault = plainErrorOf(error);
  });
  for (;;) {
    // Read before the poll, because the voters may answer before the leader aborts the transfer.
    const { fault: transferError } = transfer;
    const polledAtMs = clock.nowMs();
    const { statuses } = await queryMembers(polled, endpoints, {
      signal,
      timeoutMs: pollTimeoutMs,
    });
    const leaderId = followedLeader({ members, statuses });
    const nowMs = clock.nowMs();
    if (leaderId === from) oldLeaderSeenAtMs = polledAtMs;
    const isDone = leaderId === from ? transferError !== null : leaderId !== null;
    if (isDone || nowMs >= deadlineMs)
      return { leaderId, leaderlessMs: nowMs - oldLeaderSeenAtMs, fault: transferError };
    await pause(pollIntervalMs, clock, signal);
  }
}
