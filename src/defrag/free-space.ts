import type { Obstacle, SpaceOutcome } from '../../machines/defrag/outcomes.ts';
import { isComfortable } from '../../machines/defrag/quota.ts';
import type { MemberId } from '../../machines/facts.ts';
import { refuseDefragmentation } from '../../machines/membership/refuse-hazard.ts';
import { refuseRestart } from '../../machines/membership/refuse-restart.ts';
import type { Refusal } from '../../machines/rules.ts';
import type { RoomReport } from '../../machines/status-report.ts';
import { pause } from '../clock/pause.ts';
import type { Alarm, EtcdEndpoint } from '../etcd/client/endpoint.ts';
import { faultOf } from '../etcd/client/etcd-fault.ts';
import { attemptLock, boundsOf, type ClusterDeps } from '../etcd/membership/locked-work.ts';
import { releaseLock } from '../etcd/membership/membership-lock.ts';
import { type Clear, giveBack, lookAtVoters, refuseOnLowDisk, type Voter } from './give-back.ts';
import { largestPrefixes } from './largest-prefixes.ts';

/** The largest share of the quota that may be taken up: above it the alarm would soon be back. */
const roomyShare = 0.9;

/**
 * The numbers of recent revisions to keep for watchers that lag: the second is tried when the first
 * does not free enough.
 */
const keptRevisions = [1_000, 0] as const;

/**
 * The number of looks after a compaction: the other members compact on their own, at about the time
 * of the one that was asked.
 */
const compactionLooks = 6;
const betweenLooksMs = 500;

/**
 * Makes a full database take writes again, without a write of its own. It forgets as little history
 * as will do, has each member give the space back, one at a time and the leader last, and takes the
 * alarm back. All members are looked at again before each of them: never is one at work while
 * another is away (S14). The silent ones of `absentIds` are not waited for: etcd takes no write
 * until there is room. Never rejects; whatever it has done is of use to the next attempt.
 */
export async function freeSpace(
  deps: ClusterDeps,
  absentIds: readonly MemberId[] = [],
): Promise<SpaceOutcome> {
  try {
    return await attempt(deps, absentIds);
  } catch (problem) {
    return { kind: 'failed', fault: faultOf(problem) };
  }
}

async function attempt(deps: ClusterDeps, absentIds: readonly MemberId[]): Promise<SpaceOutcome> {
  const first = await lookAround(deps, absentIds);
  if (first.kind !== 'clear') return first;
  const kept = await forgetHistory(deps, first);
  if (kept === 'too-much-alive') return full(first.voters, deps);
  let lowDisk: Refusal | null = null;
  for (const { id } of first.voters) {
    const now = await lookAround(deps, absentIds);
    if (now.kind !== 'clear') return now;
    const voter = now.voters.find((one) => one.id === id);
    if (voter === undefined || isRoomy(await voter.endpoint.room(boundsOf(deps)))) continue;
    const refusal = await refuseOnLowDisk(voter, now, deps);
    if (refusal === null) await giveBack(voter, now, deps);
    lowDisk ??= refusal;
  }
  if (lowDisk !== null) return { kind: 'refused', refusal: lowDisk };
  // The first write after it would raise the alarm again.
  const rooms = await roomsOf(first.voters, deps);
  if (!rooms.every(isRoomy)) return full(first.voters, deps);
  for (const alarm of await raised(deps.endpoint))
    await deps.endpoint.disarm(alarm, boundsOf(deps));
  return { kind: 'made', keptRevisions: kept, room: await fullest(first.voters, deps) };
}

/** Live data is in the way: finds out where it is, for whoever has to choose what can go. */
async function full(voters: readonly Voter[], deps: ClusterDeps): Promise<SpaceOutcome> {
  const { inUseBytes, quotaBytes } = await fullest(voters, deps);
  const prefixes = await largestPrefixes(deps.endpoint, deps).catch(() => []);
  return { kind: 'full', inUseBytes, quotaBytes, prefixes };
}

/**
 * Observes the cluster under its lock. Returns an obstacle when a member is away or at work: to
 * work on another one then would take the quorum away.
 */
async function lookAround(
  deps: ClusterDeps,
  absentIds: readonly MemberId[],
): Promise<Clear | Obstacle> {
  const bounds = boundsOf(deps);
  const attempt = await attemptLock('free space', deps, bounds);
  if (attempt.kind === 'busy') return { kind: 'busy', holder: attempt.holder.node };
  const { lock } = attempt;
  const seen = await lookAtVoters({ deps, lock, bounds }, ({ pause: _, ...evidence }) => {
    // Whoever works on a paused cluster needs to write, too.
    const { statuses } = evidence;
    const members = evidence.members.filter(
      ({ id }) => !absentIds.includes(id) || statuses[id] !== undefined,
    );
    return refuseRestart({ ...evidence, members }) ?? refuseDefragmentation({ members, statuses });
  });
  await releaseLock(deps.endpoint, lock);
  return seen;
}

/**
 * Compacts history until there is room, and returns the number of revisions that are left of it.
 * Null when none had to go, `too-much-alive` when even that is not enough.
 */
async function forgetHistory(
  deps: ClusterDeps,
  { voters, revision }: Clear,
): Promise<number | null | 'too-much-alive'> {
  if (isComfortable(await fullest(voters, deps))) return null;
  for (const kept of keptRevisions) {
    if (revision <= kept) continue;
    await deps.endpoint.compact(revision - kept, { signal: deps.signal });
    for (let look = 1; look <= compactionLooks; look += 1) {
      await pause(betweenLooksMs, deps.clock, boundsOf(deps).signal);
      await countAnew(deps);
      if (isComfortable(await fullest(voters, deps))) return kept;
    }
  }
  const { inUseBytes, quotaBytes } = await fullest(voters, deps);
  return inUseBytes <= roomyShare * quotaBytes ? 0 : 'too-much-alive';
}

/**
 * Has etcd count its space anew: it counts what compaction freed with its next write only. While
 * the database is full it takes no keys, but it writes down alarms, so this one is taken back and
 * raised again. The first put in between would raise it, too.
 */
async function countAnew(deps: ClusterDeps): Promise<void> {
  for (const alarm of await raised(deps.endpoint)) {
    await deps.endpoint.disarm(alarm, boundsOf(deps));
    await deps.endpoint.raise(alarm, boundsOf(deps));
  }
}

/** Returns the room of the member whose database is in use to the largest share of its quota. */
async function fullest(voters: readonly Voter[], deps: ClusterDeps): Promise<RoomReport> {
  const rooms = await roomsOf(voters, deps);
  const shareOf = ({ inUseBytes, quotaBytes }: RoomReport) => inUseBytes / quotaBytes;
  return rooms.reduce((a, b) => (shareOf(b) > shareOf(a) ? b : a));
}

function roomsOf(voters: readonly Voter[], deps: ClusterDeps): Promise<readonly RoomReport[]> {
  return Promise.all(voters.map(({ endpoint }) => endpoint.room(boundsOf(deps))));
}

function isRoomy({ sizeBytes, quotaBytes }: RoomReport): boolean {
  return sizeBytes <= roomyShare * quotaBytes;
}

async function raised(endpoint: EtcdEndpoint): Promise<readonly Alarm[]> {
  return (await endpoint.status()).alarms.filter(({ kind }) => kind === 'nospace');
}
