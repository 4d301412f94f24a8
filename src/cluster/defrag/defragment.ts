import {
  type Defragmented,
  databasesOf,
  type LatestDefragmentation,
  type MemberDatabase,
  measuredDefragSpeed,
  shouldDefragmentAutomatically,
} from '../../../machines/defrag/defragmentation.ts';
import { checkDefragmentationSpace, type NodeDisk } from '../../../machines/defrag/disk-space.ts';
import type { DefragBlocker, DefragmentationOutcome } from '../../../machines/defrag/outcomes.ts';
import type { MemberId } from '../../../machines/facts.ts';
import {
  checkDefragmentation,
  refuseDefragmentationNow,
} from '../../../machines/preflight/defragmentation.ts';
import { type Finding, findingText } from '../../../machines/preflight/finding.ts';
import type { CallOptions, EtcdEndpoint } from '../../adapters/etcd/client/endpoint.ts';
import { plainErrorOf } from '../../adapters/etcd/client/etcd-error.ts';
import { nullWithoutHttp } from '../../adapters/etcd/client/http-route.ts';
import { defragmentationPrefix } from '../../adapters/etcd/e2d-keys/keys.ts';
import { desiredStateReader } from '../../adapters/etcd/e2d-keys/pause.ts';
import { pause } from '../../base/clock/pause.ts';
import { startPolling } from '../../base/clock/polling.ts';
import { platformOf } from '../../base/errors/say.ts';
import { attemptLock, type ClusterDeps, stepOptionsOf } from '../membership/locked-work.ts';
import { type MembershipLock, releaseLock } from '../membership/membership-lock.ts';
import { type EtcdCluster, probeCluster } from '../membership/transfer-leadership.ts';
import {
  defragmentMember,
  type MaintenanceView,
  observeVoters,
  refuseOnLowDisk,
  type Voter,
} from './defragment-member.ts';

/** How much longer than the longest stall the lock lasts if its holder dies. */
const lockMarginSeconds = 30;
const renewEveryMs = 5_000;
/** A defragmented member has to catch up on writes before the next one starts. */
const catchUpMs = 60_000;
const pollIntervalMs = 100;

export interface DefragmentationRequest {
  readonly memberIds: readonly MemberId[];
  /** A member that is expected to be unavailable for longer than this is not defragmented. */
  readonly maxStallMs: number;
  /**
   * Skips members that no longer need it. It is asked under the lock, because the lock's previous
   * holder may have defragmented them. Without it, every member is defragmented.
   */
  readonly isDue?: (database: MemberDatabase) => boolean;
  /** Called when each member's defragmentation starts. */
  readonly onBegin?: (database: MemberDatabase) => void;
  readonly onDone?: (database: Defragmented) => void;
}

/** Returns every voter's database statistics, in defragmentation order. */
export async function measureDatabases(
  cluster: EtcdCluster,
  signal: AbortSignal,
): Promise<readonly MemberDatabase[]> {
  const observed = await probeCluster(cluster, signal);
  return databasesOf(observed, await readDefragStats(cluster.own, { signal }));
}

/** Returns the databases that are due for automatic defragmentation, each with its blocker. */
export async function findFragmentedDatabases(
  cluster: EtcdCluster,
  disks: readonly NodeDisk[],
  signal: AbortSignal,
): Promise<readonly MemberDatabase[]> {
  const observed = await probeCluster(cluster, signal);
  const databases = databasesOf(observed, await readDefragStats(cluster.own, { signal }));
  return databases.filter(shouldDefragmentAutomatically).map((database) => {
    const member = observed.members.find(({ id }) => id === database.memberId);
    // Nothing is urgent here, so unknown disk space is also a reason to wait (S1).
    const [finding] = member
      ? checkDefragmentationSpace(member, database.inUseBytes, disks, platformOf(process.env))
      : [];
    return finding === undefined ? database : { ...database, blocker: findingText(finding) };
  });
}

/** S27: runs the checks of `defragment` without taking the lock, and changes nothing. */
export async function preflightDefragmentation(
  databases: readonly MemberDatabase[],
  deps: ClusterDeps,
): Promise<readonly Finding[]> {
  const bounds = stepOptionsOf(deps);
  const { endpoint: localEtcd, endpoints, requiredSize } = deps;
  const { clusterId, members, statuses } = await probeCluster(
    { own: localEtcd, endpoints },
    bounds.signal,
  );
  const desiredState = await desiredStateReader(localEtcd, () => deps.clock.nowMs())(bounds);
  const { alarms } = await localEtcd.status(bounds);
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
    ...(desiredState.pause && { pause: desiredState.pause }),
  };
  return checkDefragmentation(
    databases,
    evidence,
    (await deps.disks?.()) ?? [],
    platformOf(process.env),
  );
}

/**
 * Defragments the members one at a time, the leader last and after a leadership transfer (S14).
 * Before each member it takes the cluster lock and checks again that all others are healthy and
 * that no other operation is running. Stops at the first blocker. Never rejects.
 */
export async function defragment(
  deps: ClusterDeps,
  request: DefragmentationRequest,
): Promise<DefragmentationOutcome> {
  const members: Defragmented[] = [];
  let remaining = request.memberIds;
  while (remaining.length > 0) {
    const step = await defragmentNext(remaining, request, deps).catch(
      (problem): DefragBlocker => ({ kind: 'failed', fault: plainErrorOf(problem) }),
    );
    if (step === null) break;
    if ('kind' in step) return { members, obstacle: step };
    members.push(step);
    request.onDone?.(step);
    remaining = remaining.filter((id) => id !== step.memberId);
  }
  return { members };
}

type Step = Defragmented | NonNullable<DefragmentationOutcome['obstacle']>;

/** Resolves to null if none of the remaining IDs is still a member that needs it. */
async function defragmentNext(
  remaining: readonly MemberId[],
  request: DefragmentationRequest,
  deps: ClusterDeps,
): Promise<Step | null> {
  const bounds = stepOptionsOf(deps);
  const ttlSeconds = Math.ceil(request.maxStallMs / 1_000) + lockMarginSeconds;
  const attempt = await attemptLock('defragment', deps, { ...bounds, ttlSeconds });
  if (attempt.kind === 'busy') return { kind: 'busy', holder: attempt.holder.node };
  const { lock } = attempt;
  const work: Work = { order: request, deps, lock, isUnderWay: false };
  try {
    const observed = await observeVoters({ deps, lock, bounds }, refuseDefragmentationNow);
    if (observed.kind === 'refused') return observed;
    const databases = databasesOf(observed, await readDefragStats(deps.endpoint, bounds));
    for (const voter of observed.voters.filter(({ id }) => remaining.includes(id))) {
      const database = databases.find(({ memberId }) => memberId === voter.id);
      if (database === undefined)
        return refused(`member ${voter.id} does not report its database size`);
      if (request.isDue?.(database) === false) continue;
      return await defragmentVoter(voter, database, observed, work);
    }
    return null;
  } catch (problem) {
    if (!work.isUnderWay) throw problem;
    return { kind: 'failed', fault: plainErrorOf(problem), wasUnderWay: true };
  } finally {
    // If the member may still be defragmenting, keep the lock until its lease expires.
    if (!work.isUnderWay) await releaseLock(deps.endpoint, lock).catch(() => undefined);
  }
}

interface Work {
  /** The operator's request. */
  readonly order: DefragmentationRequest;
  readonly deps: ClusterDeps;
  readonly lock: MembershipLock;
  /** True from the start of a member's defragmentation until it is known to have finished. */
  isUnderWay: boolean;
}

async function defragmentVoter(
  voter: Voter,
  database: MemberDatabase,
  observed: MaintenanceView,
  work: Work,
): Promise<Step> {
  const { order, deps, lock } = work;
  const bounds = stepOptionsOf(deps);
  if (database.expectedMs > order.maxStallMs) return { kind: 'tooLong', database };
  const lowDisk = await refuseOnLowDisk(voter, observed, deps);
  if (lowDisk !== null) return { kind: 'refused', refusal: lowDisk };
  // A transfer only prolongs the stall. Never defragmenting would let the database fill up.
  const transfers = await voter.endpoint.transfers(bounds).catch(nullWithoutHttp);
  if ((transfers ?? 0) > 0) {
    return refused(
      `${database.name} is transferring a copy of its database, which would delay the ` +
        'defragmentation',
    );
  }
  const onBegin = () => {
    work.isUnderWay = true;
    order.onBegin?.(database);
  };
  const others = observed.voters.filter(({ id }) => id !== voter.id);
  const stallMs = await withLockRenewal(lock, others[0] ?? voter, deps, () =>
    defragmentMember(voter, observed, { ...deps, onBegin }),
  );
  work.isUnderWay = false;
  const status = await waitForCatchUp(voter.endpoint, deps);
  if (status === null)
    return refused(`${database.name} was defragmented, but has not caught up yet`);
  const done = { ...database, laterBytes: status.dbSizeBytes, stallMs };
  await writeDefragStats(deps.endpoint, done, bounds);
  return done;
}

function refused(message: string): DefragBlocker {
  return { kind: 'refused', refusal: { rule: 'S14', sentence: message } };
}

/**
 * Runs `work` while renewing the lock through another member. If renewal fails, the lock still
 * outlasts the expected stall.
 */
async function withLockRenewal<T>(
  { leaseId }: MembershipLock,
  { endpoint }: Voter,
  deps: ClusterDeps,
  work: () => Promise<T>,
): Promise<T> {
  const renew = async () => {
    if (leaseId !== null)
      await endpoint.renewLease(leaseId, stepOptionsOf(deps)).catch(() => undefined);
    return renewEveryMs;
  };
  const renewals = startPolling(renew, { clock: deps.clock, firstAfterMs: renewEveryMs });
  return work().finally(() => renewals.stop());
}

/**
 * Resolves to a member's status once it has applied everything committed so far, or to null on
 * timeout.
 */
async function waitForCatchUp(endpoint: EtcdEndpoint, deps: ClusterDeps) {
  const bounds = stepOptionsOf(deps);
  const untilMs = deps.clock.nowMs() + catchUpMs;
  const { raftIndex } = await deps.endpoint.status(bounds);
  for (;;) {
    const status = await endpoint.status(bounds);
    if (status.raftAppliedIndex >= raftIndex) return status;
    if (deps.clock.nowMs() >= untilMs) return null;
    await pause(pollIntervalMs, deps.clock, bounds.signal);
  }
}

const speedKeyOf = (id: MemberId) => `${defragmentationPrefix}pace/${id}`;
const sizeKeyOf = (id: MemberId) => `${defragmentationPrefix}size/${id}`;
const ttlSeconds = 86_400;

/** Reads the statistics of each member's latest defragmentation. */
async function readDefragStats(
  etcd: EtcdEndpoint,
  bounds: CallOptions,
): Promise<(id: MemberId) => LatestDefragmentation> {
  const success = [{ kind: 'get', key: defragmentationPrefix, prefix: true }] as const;
  const { found } = await etcd.transact({ conditions: [], success }, bounds);
  const values = new Map(found[0]?.map(({ key, value }) => [key, Number(value)]));
  const positive = (key: string) => {
    const value = values.get(key) ?? 0;
    return value > 0 ? value : null;
  };
  return (id) => ({
    bytesPerSecond: positive(speedKeyOf(id)),
    formerSizeBytes: positive(sizeKeyOf(id)),
  });
}

/**
 * Best effort. The values affect only the next estimate, and how soon the member is tried again.
 */
async function writeDefragStats(
  etcd: EtcdEndpoint,
  result: Defragmented,
  bounds: CallOptions,
): Promise<void> {
  const speed = measuredDefragSpeed(result);
  const { memberId, sizeBytes } = result;
  try {
    const leaseId = await etcd.grantLease(ttlSeconds, bounds);
    const size = { key: sizeKeyOf(memberId), value: String(sizeBytes), leaseId };
    const speeds = speed === null ? [] : [{ key: speedKeyOf(memberId), value: String(speed) }];
    const success = [size, ...speeds].map((put) => ({ kind: 'put', ...put }) as const);
    await etcd.transact({ conditions: [], success }, bounds);
  } catch {
    // The defragmentation itself has succeeded.
  }
}
