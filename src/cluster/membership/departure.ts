import { words } from '../../../machines/advice/wording.ts';
import type { LeavingMember } from '../../../machines/desired-state.ts';
import type { Member } from '../../../machines/facts.ts';
import { desiredSizeOf, isToLeave } from '../../../machines/membership/size.ts';
import { asWarning, blocker, type Finding } from '../../../machines/preflight/finding.ts';
import {
  checkDeparture,
  checkDispute,
  checkLeaderData,
  checkProvisionalDamage,
} from '../../../machines/preflight/membership.ts';
import {
  healthyVoters,
  memberName,
  quorumMargin,
  runsWithQuorum,
  votersOf,
  votersWithLeader,
} from '../../../machines/quorum.ts';
import type { StatusReport } from '../../../machines/status-report.ts';
import type { EtcdEndpoint } from '../../adapters/etcd/client/endpoint.ts';
import type { EndpointPool } from '../../adapters/etcd/client/endpoint-pool.ts';
import { EtcdError } from '../../adapters/etcd/client/etcd-error.ts';
import {
  readClusterRequests,
  storeDepartureRequest,
} from '../../adapters/etcd/e2d-keys/cluster-requests.ts';
import { queryMembers } from '../../adapters/etcd/probes/member-statuses.ts';
import { E2dError } from '../../base/errors/e2d-error.ts';
import type { HashingDeps } from './compare-data.ts';
import { disarmCorruptAlarm, mustDisarmForReplace } from './corrupt-alarm.ts';
import { refuseFailingJoin } from './join-check.ts';
import { selectMember } from './select-member.ts';
import { standingBy } from './standby-nodes.ts';
import { type ClusterObservation, probeCluster } from './transfer-leadership.ts';

/** The cluster that an operator asks to remove a member. */
export interface ReachedCluster {
  /** A member that has quorum. */
  readonly etcd: EtcdEndpoint;
  readonly endpoints: EndpointPool;
  /** All members that can be queried. Any of them may be removed meanwhile. */
  readonly everywhere: readonly EtcdEndpoint[];
  /** The status of the node through which the cluster is reached, or null if it did not answer. */
  readonly report: StatusReport | null;
  readonly bounds: { readonly signal: AbortSignal; readonly timeoutMs: number };
}

/** Who makes a request, and when. */
interface Requester {
  readonly by: string;
  readonly at: Date;
}

export interface DeparturePlan {
  readonly member: Member;
  /** The member as the request names it. With `mayReturn`, its node may rejoin as a new member. */
  readonly leaving: LeavingMember;
  /** How many members remain, and how many failures they tolerate. */
  readonly remaining: number;
  readonly margin: number;
  /** How many members the cluster should have. */
  readonly desiredSize: number;
  /** The nodes that could take its place. */
  readonly standbys: readonly string[];
  readonly isAlreadyRequested: boolean;
  readonly seen: ClusterObservation;
  /** The requests that the plan is based on. */
  readonly requests: Pick<Awaited<ReturnType<typeof readClusterRequests>>, 'record' | 'orders'>;
}

/** A plan that may be carried out unless `findings` has a blocker. */
export interface CheckedDeparture extends DeparturePlan {
  readonly findings: readonly Finding[];
  /** The member through which the `corrupt` alarm is disarmed, or null if there is no need. */
  readonly disarmsThrough: EtcdEndpoint | null;
}

/**
 * Plans the removal of a member, by default the reached node's own. Throws `E2D_UNKNOWN_MEMBER` or
 * `E2D_LAST_MEMBER`.
 */
export async function planDeparture(
  name: string | undefined,
  after: Pick<LeavingMember, 'mayReturn'>,
  { etcd, endpoints, report, bounds }: ReachedCluster,
): Promise<DeparturePlan> {
  const seen = await probeCluster({ own: etcd, endpoints, report }, bounds.signal);
  const member = selectMember(name, seen.members, { report });
  if (seen.members.length === 1) throw lastMemberError(memberName(member));
  const { record, orders } = await readClusterRequests(etcd, bounds);
  // Other members may have been asked to leave and still be listed.
  const remaining = seen.members.filter((one) => one !== member && !isToLeave(one, record));
  const before = record.leaving?.find(({ id }) => id === member.id);
  return {
    member,
    leaving: { id: member.id, name: memberName(member), ...after },
    remaining: remaining.length,
    margin: marginOf(remaining, seen),
    desiredSize: desiredSizeOf(record),
    standbys: standingBy(report, seen.members, record),
    isAlreadyRequested:
      before !== undefined && before.isEnding !== true && before.mayReturn === after.mayReturn,
    seen,
    requests: { record, orders },
  };
}

function marginOf(members: readonly Member[], { statuses }: Pick<ClusterObservation, 'statuses'>) {
  const healthy = healthyVoters(members, statuses);
  return Math.max(0, quorumMargin(healthy.length, votersOf(members).length));
}

function lastMemberError(name: string): E2dError {
  return new E2dError(`${name} cannot leave, because it is the only member of the cluster.`, {
    code: 'E2D_LAST_MEMBER',
    remedy: words`Add members first: run "${{ action: 'resize-command', size: 3 }}".`,
  });
}

/** S27: runs the preflight. For a replacement, throws as `mustDisarmForReplace` does. */
export async function checkDeparturePlan(
  plan: DeparturePlan,
  {
    isDespiteMajority,
    onHashing,
  }: { readonly isDespiteMajority: boolean } & Pick<HashingDeps, 'onHashing'>,
  { etcd, endpoints, report, bounds }: ReachedCluster,
): Promise<CheckedDeparture> {
  const { member, seen, leaving } = plan;
  const isPaused = (report?.pause ?? null) !== null;
  const { damagedMembers, isDamageProvisional, isDisputed } = report?.snapshots?.health ?? {};
  const certain = isDamageProvisional ? [] : damagedMembers;
  const replacement = { member, seen, isPaused, isDespiteMajority, damagedMembers: certain };
  const mustDisarm =
    leaving.mayReturn &&
    (await mustDisarmForReplace(replacement, { own: etcd, endpoints, onHashing }, bounds));
  const [, other = etcd] = [...seen.found].find(([id]) => id !== member.id) ?? [];
  return {
    ...plan,
    findings: [
      ...checkDeparture(member, seen),
      ...(isDespiteMajority ? [] : checkLeaderData(member, seen, damagedMembers)),
      ...checkDispute(isDisputed, leaving.mayReturn),
      ...checkProvisionalDamage(isDamageProvisional),
      ...(await checkJoin(plan, { report, endpoints, bounds })),
    ],
    disarmsThrough: mustDisarm ? other : null,
  };
}

/** S27: makes the check that the cluster repeats just before it removes a healthy member. */
async function checkJoin(
  { member, seen, leaving, desiredSize }: DeparturePlan,
  { report, endpoints, bounds }: Pick<ReachedCluster, 'report' | 'endpoints' | 'bounds'>,
): Promise<readonly Finding[]> {
  const peers = report?.peers ?? [];
  const healthy = votersWithLeader(seen.members, seen.statuses);
  const serves = (voter: Member) =>
    healthy.includes(voter) || peers.some((one) => runsWithQuorum(one) && one.name === voter.name);
  if (!serves(member) || seen.members.length > desiredSize) return [];
  const own = report && ({ peerUrl: '', ...report.node, liveness: 'alive' } as const);
  const nodes = own === null ? peers : [...peers, own];
  const probe = { endpoints, callOptions: bounds, mayReturn: leaving.mayReturn === true, nodes };
  const refusal = await refuseFailingJoin(member, { ...seen, peers }, probe);
  if (refusal === null) return [];
  const finding = blocker(
    `After the removal, ${refusal.sentence} (S27).`,
    'Correct that, check "e2d status --cluster", and try again.',
  );
  // While another member is unhealthy, the request waits, and that member may be the cause.
  return [leaving.mayReturn && votersOf(seen.members).every(serves) ? finding : asWarning(finding)];
}

const maxDisarmAttempts = 5;

/** Stores the request. The cluster then removes the member (S25). */
export async function requestDeparture(
  { leaving, requests, disarmsThrough }: CheckedDeparture,
  requester: Requester,
  { etcd, bounds }: ReachedCluster,
): Promise<void> {
  const request = { ...requester, seen: requests, member: leaving };
  if (disarmsThrough === null) return void (await storeDepartureRequest(etcd, request, bounds));
  for (let attempt = 1; ; attempt += 1) {
    await disarmCorruptAlarm(disarmsThrough, bounds);
    try {
      return void (await storeDepartureRequest(etcd, request, bounds));
    } catch (problem) {
      // etcd's next check can raise the alarm again before the request is stored.
      const isAlarmBack = problem instanceof EtcdError && problem.code === 'corrupt';
      if (isAlarmBack && attempt < maxDisarmAttempts) continue;
      // The request failed and the data still differs, so raise the alarm again.
      await etcd.raise({ memberId: leaving.id, kind: 'corrupt' }, bounds);
      throw problem;
    }
  }
}

/**
 * Returns whether the member has left. Call it until then, because it also disarms a `corrupt`
 * alarm that has returned and blocks the removal. Throws `E2D_SUPERSEDED` after a cancellation.
 */
export async function followDeparture(
  { member, disarmsThrough }: CheckedDeparture,
  { everywhere, bounds }: ReachedCluster,
): Promise<boolean> {
  const askAny = <T>(read: (etcd: EtcdEndpoint) => Promise<T>) =>
    Promise.any(everywhere.map(read)).catch(() => null);
  const disarm = async () => {
    if (disarmsThrough !== null)
      await disarmCorruptAlarm(disarmsThrough, bounds).catch(() => undefined);
  };
  // A failure here is retried at the next call.
  await disarm();
  const requests = await askAny((etcd) => readClusterRequests(etcd, bounds));
  const found = await askAny((etcd) => etcd.memberList(bounds));
  if (found !== null && !found.members.some(({ id }) => id === member.id)) {
    // A check that was already running may raise the alarm once more.
    await disarm();
    return true;
  }
  // The record was read before the member list, so it must name a member that is still leaving.
  const { leaving = [] } = requests?.record ?? { leaving: [member] };
  if (!leaving.some(({ id }) => id === member.id)) throw cancelledError(member);
  return false;
}

export interface Shortfall extends Pick<DeparturePlan, 'margin'> {
  readonly missing: number;
}

/**
 * S24: counts the voters again, because others may have joined while the removal was waiting.
 * Returns null if none is missing, or no member answers.
 */
export async function readShortfall(
  { desiredSize }: Pick<DeparturePlan, 'desiredSize'>,
  { everywhere, endpoints, bounds }: Pick<ReachedCluster, 'everywhere' | 'endpoints' | 'bounds'>,
): Promise<Shortfall | null> {
  const list = await Promise.any(everywhere.map((etcd) => etcd.memberList(bounds))).catch(
    () => null,
  );
  const members = votersOf(list?.members ?? []);
  if (list === null || members.length >= desiredSize) return null;
  const answers = await queryMembers({ ...list, members }, endpoints, bounds);
  return { missing: desiredSize - members.length, margin: marginOf(members, answers) };
}

function cancelledError(member: Member): E2dError {
  return new E2dError(
    `${memberName(member)} stays in the cluster, because the request was cancelled.`,
    {
      code: 'E2D_SUPERSEDED',
      remedy: 'Run "e2d cluster history" to see who cancelled it.',
    },
  );
}

/** Withdraws a member's request to leave, and returns it. Throws `E2D_UNKNOWN_MEMBER`. */
export async function cancelDeparture(
  name: string | undefined,
  requester: Requester,
  { etcd, bounds }: Pick<ReachedCluster, 'etcd' | 'bounds'>,
): Promise<LeavingMember> {
  const { leaving = [] } = (await readClusterRequests(etcd, bounds)).record;
  const member = leaving.findLast((one) => one.name === name);
  if (member === undefined) {
    const names = leaving.map((one) => one.name).join(', ') || 'none';
    throw new E2dError(
      `${name ?? 'This node'} was not asked to leave. Members asked to leave: ${names}.`,
      {
        code: 'E2D_UNKNOWN_MEMBER',
        remedy: 'Pass the name of the member that should stay or rejoin.',
      },
    );
  }
  await storeDepartureRequest(etcd, { ...requester, member, isOff: true }, bounds);
  return member;
}
