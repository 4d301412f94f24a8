import {
  type Defragmented,
  databasesOf,
  type MemberDatabase,
  shouldDefragmentAutomatically,
} from '../../machines/defrag/defragmentation.ts';
import { checkDefragmentationSpace, type NodeDisk } from '../../machines/defrag/disk-space.ts';
import type { DefragmentationOutcome, Obstacle } from '../../machines/defrag/outcomes.ts';
import type { MemberId } from '../../machines/facts.ts';
import {
  checkDefragmentation,
  refuseDefragmentationNow,
} from '../../machines/preflight/defragmentation.ts';
import { type Finding, findingText } from '../../machines/preflight/finding.ts';
import { startPolling } from '../clock/keep-looking.ts';
import { pause } from '../clock/pause.ts';
import type { EtcdEndpoint } from '../etcd/client/endpoint.ts';
import { faultOf } from '../etcd/client/etcd-fault.ts';
import { type EtcdCluster, probeCluster } from '../etcd/membership/hand-over.ts';
import { attemptLock, boundsOf, type ClusterDeps } from '../etcd/membership/locked-work.ts';
import { type MembershipLock, releaseLock } from '../etcd/membership/membership-lock.ts';
import { desiredStateReader } from '../etcd/membership/pause.ts';
import { type Clear, giveBack, observeVoters, refuseOnLowDisk, type Voter } from './give-back.ts';
import { readLatest, writeLatest } from './latest-defragmentation.ts';

/** How much longer than the longest stall the lock lasts if its holder dies. */
const spareSeconds = 30;
const renewEveryMs = 5_000;
/** A defragmented member has to catch up on writes before the next one starts. */
const catchUpMs = 60_000;
const betweenLooksMs = 100;

export interface DefragmentationOrder {
  readonly memberIds: readonly MemberId[];
  /** A member that is expected to be unavailable for longer than this is not defragmented. */
  readonly maxStallMs: number;
  /** Called when each member's defragmentation starts. */
  readonly onBegin?: (database: MemberDatabase) => void;
  readonly onDone?: (database: Defragmented) => void;
}

/** Returns every voter's database statistics, in defragmentation order. */
export async function measureDatabases(
  cluster: EtcdCluster,
  signal: AbortSignal,
): Promise<readonly MemberDatabase[]> {
  const seen = await probeCluster(cluster, signal);
  return databasesOf(seen, await readLatest(cluster.own, { signal }));
}

/** Returns the databases that are due for automatic defragmentation, each with its blocker. */
export async function findFragmentedDatabases(
  cluster: EtcdCluster,
  disks: readonly NodeDisk[],
  signal: AbortSignal,
): Promise<readonly MemberDatabase[]> {
  const seen = await probeCluster(cluster, signal);
  const databases = databasesOf(seen, await readLatest(cluster.own, { signal }));
  return databases.filter(shouldDefragmentAutomatically).map((database) => {
    const member = seen.members.find(({ id }) => id === database.memberId);
    // Nothing is urgent here, so unknown disk space is also a reason to wait (S1).
    const [finding] = member ? checkDefragmentationSpace(member, database.inUseBytes, disks) : [];
    return finding === undefined ? database : { ...database, blocker: findingText(finding) };
  });
}

/** S27: runs the checks of `defragment` without taking the lock, and changes nothing. */
export async function preflightDefragmentation(
  databases: readonly MemberDatabase[],
  deps: ClusterDeps,
): Promise<readonly Finding[]> {
  const bounds = boundsOf(deps);
  const { endpoint: own, endpoints, requiredSize } = deps;
  const { clusterId, members, statuses } = await probeCluster({ own, endpoints }, bounds.signal);
  const paused = await desiredStateReader(own, () => deps.clock.nowMs())(bounds);
  const { alarms } = await own.status(bounds);
  const evidence = {
    clusterId,
    members,
    statuses,
    requiredSize,
    peers: deps.peers(),
    raft: null,
    isLocked: !alarms.some(({ kind }) => kind === 'nospace'),
    removedLastHour: [],
    unfinishedAdditions: [],
    ...(paused.pause && { pause: paused.pause }),
  };
  return checkDefragmentation(databases, evidence, (await deps.disks?.()) ?? []);
}

/**
 * Defragments the members one at a time, the leader last and after a leadership transfer (S14).
 * Before each member it takes the cluster lock and checks again that all others are healthy and
 * that no other operation is running. Stops at the first blocker. Never rejects.
 */
export async function defragment(
  deps: ClusterDeps,
  order: DefragmentationOrder,
): Promise<DefragmentationOutcome> {
  const members: Defragmented[] = [];
  let left = order.memberIds;
  while (left.length > 0) {
    const step = await defragmentNext(left, order, deps).catch(
      (problem): Obstacle => ({ kind: 'failed', fault: faultOf(problem) }),
    );
    if (step === null) break;
    if ('kind' in step) return { members, obstacle: step };
    members.push(step);
    order.onDone?.(step);
    left = left.filter((id) => id !== step.memberId);
  }
  return { members };
}

type Step = Defragmented | NonNullable<DefragmentationOutcome['obstacle']>;

/** Resolves to null if none of the remaining IDs is still a member. */
async function defragmentNext(
  left: readonly MemberId[],
  order: DefragmentationOrder,
  deps: ClusterDeps,
): Promise<Step | null> {
  const bounds = boundsOf(deps);
  const ttlSeconds = Math.ceil(order.maxStallMs / 1_000) + spareSeconds;
  const attempt = await attemptLock('defragment', deps, { ...bounds, ttlSeconds });
  if (attempt.kind === 'busy') return { kind: 'busy', holder: attempt.holder.node };
  const { lock } = attempt;
  const work: Work = { order, deps, lock, isUnderWay: false };
  try {
    const seen = await observeVoters({ deps, lock, bounds }, refuseDefragmentationNow);
    if (seen.kind === 'refused') return seen;
    const voter = seen.voters.find(({ id }) => left.includes(id));
    return voter === undefined ? null : await defragmentVoter(voter, seen, work);
  } catch (problem) {
    if (!work.isUnderWay) throw problem;
    return { kind: 'failed', fault: faultOf(problem), wasUnderWay: true };
  } finally {
    // If the member may still be defragmenting, keep the lock until its lease expires.
    if (!work.isUnderWay) await releaseLock(deps.endpoint, lock).catch(() => undefined);
  }
}

interface Work {
  readonly order: DefragmentationOrder;
  readonly deps: ClusterDeps;
  readonly lock: MembershipLock;
  isUnderWay: boolean;
}

async function defragmentVoter(voter: Voter, seen: Clear, work: Work): Promise<Step> {
  const { order, deps, lock } = work;
  const bounds = boundsOf(deps);
  const latest = await readLatest(deps.endpoint, bounds);
  const database = databasesOf(seen, latest).find(({ memberId }) => memberId === voter.id);
  if (database === undefined)
    return refused(`member ${voter.id} does not report its database size`);
  if (database.expectedMs > order.maxStallMs) return { kind: 'tooLong', database };
  const lowDisk = await refuseOnLowDisk(voter, seen, deps);
  if (lowDisk !== null) return { kind: 'refused', refusal: lowDisk };
  if ((await voter.endpoint.transfers(bounds)) > 0) {
    return refused(
      `${database.name} is transferring a copy of its database, which would delay the ` +
        'defragmentation',
    );
  }
  const onBegin = () => {
    work.isUnderWay = true;
    order.onBegin?.(database);
  };
  const others = seen.voters.filter(({ id }) => id !== voter.id);
  const stallMs = await whileRenewed(lock, others[0] ?? voter, deps, () =>
    giveBack(voter, seen, { ...deps, onBegin }),
  );
  work.isUnderWay = false;
  const status = await caughtUp(voter.endpoint, deps);
  if (status === null)
    return refused(`${database.name} was defragmented, but has not caught up yet`);
  const done = { ...database, laterBytes: status.dbSizeBytes, stallMs };
  await writeLatest(deps.endpoint, done, bounds);
  return done;
}

function refused(sentence: string): Obstacle {
  return { kind: 'refused', refusal: { rule: 'S14', sentence } };
}

/**
 * Runs `work` while renewing the lock through another member. If renewal fails, the lock still
 * outlasts the expected stall.
 */
async function whileRenewed<T>(
  { leaseId }: MembershipLock,
  { endpoint }: Voter,
  deps: ClusterDeps,
  work: () => Promise<T>,
): Promise<T> {
  const renew = async () => {
    if (leaseId !== null) await endpoint.renewLease(leaseId, boundsOf(deps)).catch(() => undefined);
    return renewEveryMs;
  };
  const renewals = startPolling(renew, { clock: deps.clock, firstAfterMs: renewEveryMs });
  return work().finally(() => renewals.stop());
}

/**
 * Resolves to a member's status once it has applied everything committed so far, or to null on
 * timeout.
 */
async function caughtUp(endpoint: EtcdEndpoint, deps: ClusterDeps) {
  const bounds = boundsOf(deps);
  const untilMs = deps.clock.nowMs() + catchUpMs;
  const { raftIndex } = await deps.endpoint.status(bounds);
  for (;;) {
    const status = await endpoint.status(bounds);
    if (status.raftAppliedIndex >= raftIndex) return status;
    if (deps.clock.nowMs() >= untilMs) return null;
    await pause(betweenLooksMs, deps.clock, bounds.signal);
  }
}
