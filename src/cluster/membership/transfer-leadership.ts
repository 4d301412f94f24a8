import type { ErrorInfo, MemberId, MemberList } from '../../../machines/facts.ts';
import { chooseNextLeader, followedLeader } from '../../../machines/membership/switchover.ts';
import { votersOf } from '../../../machines/quorum.ts';
import type { StatusReport } from '../../../machines/status-report.ts';
import type { CallOptions, EtcdEndpoint } from '../../adapters/etcd/client/endpoint.ts';
import type { EndpointPool } from '../../adapters/etcd/client/endpoint-pool.ts';
import { EtcdError, plainErrorOf } from '../../adapters/etcd/client/etcd-error.ts';
import { retryTimeouts } from '../../adapters/etcd/client/retry-timeouts.ts';
import { handOverKey } from '../../adapters/etcd/e2d-keys/keys.ts';
import {
  type MemberStatusResults,
  queryMembers,
} from '../../adapters/etcd/probes/member-statuses.ts';
import { withStalls } from '../../adapters/etcd/probes/stalled-members.ts';
import type { Timers } from '../../base/clock/clock.ts';
import { pause } from '../../base/clock/pause.ts';

/** One member's endpoint, and those of all members. */
export interface EtcdCluster {
  readonly own: EtcdEndpoint;
  readonly endpoints: EndpointPool;
}

interface LedCluster extends EtcdCluster {
  /** The members that should rather become the leader than others, the best first. */
  readonly preferredNames?: readonly string[];
}

/**
 * If the local member is the leader, transfers leadership to a healthy voter, excluding the members
 * in `leaving`.
 */
export async function transferOwnLeadership(
  cluster: LedCluster,
  leaving: readonly MemberId[],
  signal: AbortSignal,
): Promise<{ readonly moved: boolean }> {
  const callOptions = { signal, timeoutMs: 1_000 };
  // From etcd 3.6, a status request waits for the current commit, so one slow sync can fail it.
  // A longer timeout would wait longer for each dead voter. Two attempts fit `handOverDeadlineMs`.
  const next = await retryTimeouts(() => findNextLeader(cluster, leaving, callOptions), signal, 2);
  if (next === null) return { moved: false };
  await cluster.own.moveLeader(next.id, { signal, timeoutMs: 2_000 });
  // The new leader's node removes the leaving members, and etcd has no event for an election. If
  // this write fails, that node notices at its next probe.
  if (leaving.length > 0)
    await next.endpoint?.put(handOverKey, next.id, callOptions).catch(() => undefined);
  return { moved: true };
}

/** Returns null if the local member is not the leader, or no other voter can take over. */
async function findNextLeader(
  { own: localEtcd, endpoints, preferredNames }: LedCluster,
  leaving: readonly MemberId[],
  callOptions: CallOptions,
): Promise<{ readonly id: MemberId; readonly endpoint: EtcdEndpoint | undefined } | null> {
  const { memberId, leaderId } = await localEtcd.status(callOptions);
  if (leaderId !== memberId) return null;
  const list = await localEtcd.memberList({ ...callOptions, linearizable: false });
  const members = votersOf(list.members).filter(({ id }) => ![memberId, ...leaving].includes(id));
  const answers = await queryMembers({ ...list, members }, endpoints, callOptions);
  const next = chooseNextLeader({ members, statuses: answers.statuses }, memberId, preferredNames);
  if (next !== undefined) return { id: next.id, endpoint: answers.found.get(next.id) };
  if (!Object.values(answers.faults).some(({ code }) => code === 'deadline')) return null;
  throw new EtcdError('deadline', 'No voter that could become the leader answered in time.');
}

export interface ReportedCluster extends EtcdCluster {
  /** S27: a node's status. A preview of a stop needs it, because only nodes see deleted files. */
  readonly report?: Pick<StatusReport, 'members'> | null;
}

/** The member list and the members' statuses. */
export type ClusterObservation = MemberList & MemberStatusResults;

/**
 * Gets the member list from the local member, and the status of every member on it. Without quorum,
 * or on a learner, it uses the local list, which is enough to tell who is unreachable.
 */
export async function probeCluster(
  { own: localEtcd, endpoints, report }: ReportedCluster,
  signal: AbortSignal,
): Promise<ClusterObservation> {
  const callOptions = { signal, timeoutMs: 3_000 };
  const list = await localEtcd
    .memberList(callOptions)
    .catch(() => localEtcd.memberList({ ...callOptions, linearizable: false }));
  const answers = await queryMembers(list, endpoints, callOptions);
  const statuses = { ...answers.statuses };
  for (const { id, problem } of report?.members ?? []) {
    const status = statuses[id];
    if (status && problem === 'missing-files') statuses[id] = { ...status, lacksFiles: true };
  }
  return { ...list, ...(await withStalls({ ...answers, statuses }, signal)) };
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
