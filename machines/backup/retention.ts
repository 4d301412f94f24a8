import { formatExactDuration } from '../phrases.ts';
import { defectOf, reportedTestOutcome } from './defects.ts';
import { neededForDowngrade } from './downgrade-snapshots.ts';
import { lineagesEndedBefore } from './graph/backed-up-clusters.ts';
import { clonesIn, snapshotsToCompare } from './graph/clones.ts';
import { currentLineage } from './graph/current-lineage.ts';
import { lastActiveMs, mayOverlap } from './graph/external-lineages.ts';
import { type Lineage, snapshotsOf } from './graph/graph.ts';
import { heldForDispute } from './graph/open-dispute.ts';
import { heldForLoss } from './graph/open-loss.ts';
import { rollBacksIn } from './graph/rollbacks.ts';
import { endedInSeries, seriesUpTo } from './graph/series.ts';
import type { SegmentRange, StoreContents } from './planner/types.ts';
import { type WindowNeeds, windowNeeds } from './restore-window.ts';
import type { SnapshotEntry } from './snapshot-entry.ts';
import { utcSeconds } from './snapshot-id.ts';
import { type E2dEntry, isE2dEntry, takenAtMs } from './snapshot-order.ts';
import type { RetentionPolicy } from './snapshot-record.ts';

export interface RetentionRequest extends Partial<Pick<StoreContents, 'logs' | 'times'>> {
  readonly entries: readonly SnapshotEntry[];
  /** Only this lineage is pruned, and its ancestors if the policy asks for that (S6). */
  readonly lineage: string;
  readonly policy: RetentionPolicy;
  readonly nowMs: number;
  /** The snapshot that is being restore-tested. It may become the newest tested one (S6). */
  readonly underTestId?: string | null;
  /** The ids of the snapshots that have a change log. */
  readonly chained?: ReadonlySet<string>;
  /** The ids of snapshots that stay with their change logs under any policy, and the reasons. */
  readonly held?: ReadonlyMap<string, string>;
  /** An operator has asked to prune even if the plan would be refused. */
  readonly force?: boolean;
}

/** Whether retention keeps one snapshot, and why. */
export interface Verdict {
  readonly id: string;
  readonly keep: boolean;
  /** A full sentence. */
  readonly reason: string;
}

export interface RetentionPlan {
  /** One for each snapshot that e2d took of the pruned lineages, newest first. */
  readonly verdicts: readonly Verdict[];
  /**
   * The snapshots whose whole change log is deleted, because it expired or the snapshot is pruned.
   */
  readonly unchained: readonly string[];
  /** Why nothing may be pruned although the policy calls for it, or null. */
  readonly refusal: string | null;
}

/** The facts that do not depend on a policy. The entries are newest first. */
interface LineageFacts extends Pick<StoreContents, 'logs' | 'times'> {
  readonly entries: readonly E2dEntry[];
  readonly nowMs: number;
  readonly agesMs: ReadonlyMap<E2dEntry, number>;
  /** The snapshots that are always kept, each with the reason. */
  readonly always: ReadonlyMap<E2dEntry, string>;
  /**
   * The snapshots in `always` that are kept because of a clone. They keep their change logs too.
   */
  readonly ofClones: ReadonlySet<E2dEntry>;
  /**
   * The lineages whose snapshots count together towards the policy's `count`. Every other lineage
   * of `e2d backup` is counted separately.
   */
  readonly counted: ReadonlySet<string>;
  /** The newest restore-tested snapshot of each earlier lineage in `counted`. */
  readonly lastVerified: ReadonlySet<E2dEntry>;
  readonly chained: ReadonlySet<string>;
  readonly firstOfHour: ReadonlySet<E2dEntry>;
  readonly firstOfDay: ReadonlySet<E2dEntry>;
}

const HOUR_MS = 3_600_000;
const DAY_MS = 24 * HOUR_MS;
/** Pruning fewer snapshots than this at once is never refused, whatever share of them it is. */
const MASS_PRUNE_THRESHOLD = 5;

/**
 * Decides which snapshots to keep: all recent ones, then the first of each hour, then the first of
 * each day (UTC), and of these the newest `count`. The plan is refused if it would suddenly prune
 * most snapshots although the policies under which they were taken still keep them. The snapshot
 * that was written last is the newest, regardless of its date. A wrong clock alone never makes a
 * snapshot old (see `agesOf`).
 */
export function planRetention(request: RetentionRequest): RetentionPlan {
  const { policy, lineage, force = false } = request;
  const held = new Map([
    ...(request.held ?? []),
    ...heldForDispute(request.entries, lineage),
    ...heldForLoss(request.entries, lineage),
  ]);
  const facts = factsOf(request);
  const { entries } = facts;
  const window = windowUnder(policy, facts);
  const wanted = new Map(keptUnder(policy, facts, window));
  for (const entry of entries) {
    const reason = held.get(entry.id);
    if (reason !== undefined && !wanted.has(entry)) wanted.set(entry, reason);
  }
  const kept = withDowngrade(withDescent(wanted, facts, request), facts);
  const verdicts = entries.map((entry): Verdict => {
    const reason = kept.get(entry);
    return reason === undefined
      ? { id: entry.id, keep: false, reason: pruneReason(entry, policy, facts, window) }
      : { id: entry.id, keep: true, reason };
  });
  const prunedEarly = countPrunedEarly(facts, kept);
  if (force || prunedEarly < MASS_PRUNE_THRESHOLD || prunedEarly * 2 <= entries.length) {
    // The newest change log may still be growing, even if other snapshots were taken since.
    const growing = entries.find(
      ({ id, record }) => record.lineage === lineage && facts.chained.has(id),
    );
    const keepsLog = (entry: E2dEntry) =>
      kept.has(entry) &&
      (entry === growing ||
        held.has(entry.id) ||
        facts.ofClones.has(entry) ||
        window.withLog.has(entry));
    const unchained = entries.filter((entry) => facts.chained.has(entry.id) && !keepsLog(entry));
    return { verdicts, unchained: unchained.map(({ id }) => id), refusal: null };
  }
  const hasAncestors = entries.some(({ record }) => record.lineage !== lineage);
  const refusal =
    `Nothing is pruned (S6). The current policy would delete ${prunedEarly} of the ` +
    `${entries.length} snapshots of lineage ${lineage}${hasAncestors ? ' and its ancestors' : ''}` +
    '. The previous policy would still keep them.';
  return { verdicts: verdicts.map(keepAfterRefusal), unchained: [], refusal };
}

/** Returns the segments whose times `planRetention` needs before it prunes some snapshots. */
export function segmentsToRead(request: RetentionRequest): readonly SegmentRange[] {
  return windowUnder(request.policy, factsOf(request)).unread;
}

type AncestorRequest = Pick<RetentionRequest, 'entries' | 'lineage' | 'policy' | 'logs'>;

/** Returns the ancestors that are pruned with a lineage, newest first. */
export function prunedAncestors(request: AncestorRequest): readonly string[] {
  const expiring = expiringAncestors(request);
  return expiring.length > 0 ? expiring : endedAncestors(request);
}

/**
 * S6: returns the ancestors whose snapshots count towards the same `count` limit as the lineage's
 * own. A later lineage must have passed a restore test. It need not be the current lineage, because
 * e2d may crash between the test and the pruning.
 */
function endedAncestors({ entries, lineage, policy, logs = new Map() }: AncestorRequest) {
  if (policy.prunesAncestors !== true) return [];
  const series = seriesUpTo(entries, lineage);
  const tested = series.flatMap(({ snapshots }) => snapshots).find(hasPassedTest);
  if (!tested) return [];
  const earlier = series.slice(series.findIndex(({ name }) => name === tested.record.lineage) + 1);
  return endedInSeries(series, logs)
    .filter(
      (ancestor) => earlier.includes(ancestor) && lastActiveMs(ancestor, logs) <= takenAtMs(tested),
    )
    .map(({ name }) => name);
}

function hasPassedTest(entry: E2dEntry): boolean {
  return entry.proof !== null && reportedTestOutcome(entry.proof) === 'proven' && isIntact(entry);
}

/**
 * S6: returns the ancestors that may expire completely, newest first. They are the only fallback of
 * a lineage until it has passed a restore test.
 */
function expiringAncestors({
  entries,
  lineage,
  policy,
  logs = new Map(),
}: AncestorRequest): readonly string[] {
  if (policy.prunesAncestors !== true) return [];
  const tested = snapshotsOf(entries, lineage).find(hasPassedTest);
  if (tested === undefined) return [];
  return lineagesEndedBefore(entries, tested, logs);
}

/**
 * S6: a clone must not expire the last backup of its original. Returns the last snapshots of both,
 * and those whose change logs show that they are two clusters.
 */
function snapshotsOfClones(entries: readonly SnapshotEntry[], logs: StoreContents['logs']) {
  const lastOnes = ({ snapshots }: Pick<Lineage, 'snapshots'>) =>
    [snapshots[0], snapshots.find(isIntact), snapshots.find(isProven)].flatMap(
      (entry) => entry ?? [],
    );
  return clonesIn(entries, logs).flatMap(([a, b]) => [
    ...lastOnes(a),
    ...lastOnes(b),
    ...snapshotsToCompare(a, b, logs),
  ]);
}

function factsOf(request: RetentionRequest): LineageFacts {
  const { entries, lineage, nowMs, underTestId, chained = new Set() } = request;
  const { logs = new Map(), times = new Map() } = request;
  const lineageEntries = snapshotsOf(entries, lineage);
  const all = [lineage, ...prunedAncestors(request)].flatMap((name) => snapshotsOf(entries, name));
  const intact = lineageEntries.filter(isIntact);
  const firstPerPeriod = (unitMs: number) =>
    new Set([...firstOfEach(unitMs, all), ...firstOfEach(unitMs, all.filter(isIntact))]);
  const always = new Map<E2dEntry, string>();
  const keepAlways = (entry: E2dEntry | undefined, reason: string) => {
    if (entry !== undefined && !always.has(entry)) always.set(entry, reason);
  };
  keepAlways(lineageEntries[0], 'Newest snapshot of its lineage.');
  keepAlways(intact[0], 'Newest snapshot of its lineage without a known defect.');
  const verified = lineageEntries.find(isProven);
  keepAlways(verified, 'Newest restore-tested snapshot of its lineage.');
  keepAlways(
    lineageEntries.find(({ id }) => id === underTestId),
    'Its restore test is running.',
  );
  const ended = endedAncestors(request);
  const lastVerified = ended.flatMap((name) => snapshotsOf(entries, name).find(isProven) ?? []);
  const newestWithLog = lineageEntries.find(({ id }) => chained.has(id));
  keepAlways(newestWithLog, 'Newest snapshot with a change log.');
  // S2: without that list, a restore would not wait for the voters that joined last.
  const membersId = intact[0]?.membersUpdate?.snapshotId;
  const withMembers = lineageEntries.find(({ id }) => id === membersId);
  keepAlways(withMembers, 'It holds the latest member list.');
  for (const { abandoned, since } of [...rollBacksIn(lineageEntries), ...rollBacksIn(intact)]) {
    keepAlways(abandoned, 'Last snapshot before a revert.');
    keepAlways(since, 'First snapshot after a revert.');
  }
  const ofClones = new Set(snapshotsOfClones(entries, logs));
  for (const entry of ofClones) {
    keepAlways(entry, 'Two clusters with the same ID wrote to the backup store at that time.');
  }
  return {
    ofClones,
    counted: new Set([lineage, ...ended]),
    lastVerified: new Set(lastVerified),
    entries: all,
    logs,
    times,
    nowMs,
    agesMs: agesOf(all, nowMs),
    always,
    chained,
    firstOfHour: firstPerPeriod(HOUR_MS),
    firstOfDay: firstPerPeriod(DAY_MS),
  };
}

const isIntact = (entry: E2dEntry): boolean => defectOf(entry) === null;
const isProven = ({ proof }: E2dEntry): boolean => proof?.outcome === 'proven';

/**
 * Returns the minimum age of each snapshot, in a way that tolerates wrong clocks. The age is the
 * sum of the gaps between the dates of all later snapshots up to now, minus the longest gap.
 *
 * One wrong clock reading creates one such gap, however wrong it is, and so has no effect. No
 * snapshot counts as later than a newer one, so a clock that is ahead also creates only one gap,
 * however often it is used. If clocks are off by several different amounts, each further gap counts
 * for at most a day. After a period without writes, the older snapshots are kept for longer.
 */
export function agesOf<Dated extends Pick<SnapshotEntry, 'takenAt'>>(
  newestFirst: readonly Dated[],
  nowMs: number,
): ReadonlyMap<Dated, number> {
  const ages = new Map<Dated, number>();
  let earliestMs = nowMs;
  let passedMs = 0;
  let longestMs = 0;
  for (const entry of newestFirst) {
    const timeMs = Date.parse(entry.takenAt);
    const stepMs = Math.min(Math.max(0, earliestMs - timeMs), DAY_MS);
    earliestMs = Math.min(earliestMs, timeMs);
    passedMs += stepMs;
    longestMs = Math.max(longestMs, stepMs);
    // Otherwise a snapshot that is dated in the future would count as new until that date.
    const maxAgeMs = timeMs > nowMs ? Number.POSITIVE_INFINITY : nowMs - timeMs;
    ages.set(entry, Math.min(passedMs - longestMs, maxAgeMs));
  }
  return ages;
}

/** Finds, for each hour or day, the first snapshot taken among those that are dated in it. */
function firstOfEach(unitMs: number, newestFirst: readonly E2dEntry[]): Iterable<E2dEntry> {
  const firsts = new Map(
    newestFirst.map((entry) => [Math.floor(takenAtMs(entry) / unitMs), entry]),
  );
  return firsts.values();
}

/** Point-in-time restores reach back as far as the hourly snapshots. */
function windowUnder(policy: RetentionPolicy, facts: LineageFacts): WindowNeeds {
  return windowNeeds({
    ...facts,
    entries: policy.hourlyMs > 0 ? facts.entries : [],
    isInWindow: (entry) => isYounger(entry, policy.hourlyMs, facts),
    isKept: (entry) => facts.always.has(entry) || keepReasonByTier(entry, policy, facts) !== null,
  });
}

function keptUnder(
  policy: RetentionPolicy,
  facts: LineageFacts,
  window = windowUnder(policy, facts),
): ReadonlyMap<E2dEntry, string> {
  const kept = new Map<E2dEntry, string>();
  const maxCount = policy.count ?? Number.POSITIVE_INFINITY;
  const counts = new Map<string, number>();
  for (const entry of facts.entries) {
    // S6: the `count` limit never removes what `e2d backup` stored before a known restore. A
    // restore can also go unnoticed, so the snapshots in `lastVerified` expire only by age.
    const { lineage } = entry.record;
    const group = !mayOverlap(entry) || facts.counted.has(lineage) ? '' : lineage;
    const count = counts.get(group) ?? 0;
    const always = facts.always.get(entry);
    const isSpared =
      facts.lastVerified.has(entry) && keepReasonByTier(entry, policy, facts) !== null;
    const fits = count < maxCount || isSpared;
    const reason = always ?? (fits ? keepReasonByAge(entry, policy, facts, window) : null);
    if (reason === null) continue;
    kept.set(entry, reason);
    counts.set(group, count + 1);
  }
  return kept;
}

/**
 * Adds the snapshots that show how the remaining lineages descend from each other. Without them,
 * new machines could not tell which lineage is the latest, and would not restore automatically.
 */
function withDescent(
  kept: ReadonlyMap<E2dEntry, string>,
  { entries }: LineageFacts,
  { entries: stored, lineage }: RetentionRequest,
): ReadonlyMap<E2dEntry, string> {
  const names = [...new Set(entries.map(({ record }) => record.lineage))];
  const origins = new Set(entries.map(({ record }) => record.parent?.snapshotId));
  const withLinksOf = (linked: readonly string[]) => {
    const links = linked
      .filter((name) => name !== lineage)
      .map((name) => snapshotsOf(entries, name))
      .flatMap((snapshots) => [
        ...snapshots.filter(({ id }, index) => index === 0 || origins.has(id)),
        ...rollBacksIn(snapshots).flatMap(({ abandoned, since }) => [abandoned, since]),
      ]);
    const reason = 'It links the older lineages in the backup store to the current one.';
    return new Map([...links.map((entry) => [entry, reason] as const), ...kept]);
  };
  // Lineages that may overlap are ordered by their numbers, and need no link.
  if (names.length < 2 || (entries[0] && mayOverlap(entries[0]))) return kept;
  const oldest = entries.findLast((entry) => kept.has(entry))?.record.lineage ?? lineage;
  const fewest = withLinksOf(names.slice(0, names.indexOf(oldest) + 1));
  const remaining = stored.filter(
    (entry) => !isE2dEntry(entry) || !names.includes(entry.record.lineage) || fewest.has(entry),
  );
  const isClear = (all: readonly SnapshotEntry[]) => currentLineage(all, null).kind === 'one';
  return isClear(remaining) || !isClear(stored) ? fewest : withLinksOf(names);
}

function withDowngrade(
  kept: ReadonlyMap<E2dEntry, string>,
  { entries }: LineageFacts,
): ReadonlyMap<E2dEntry, string> {
  const reason = 'Without it, e2d 0.5.0 could restore an older point without asking.';
  const needed = [...new Set(entries.map(({ record }) => record.lineage))].flatMap((name) =>
    neededForDowngrade(snapshotsOf(entries, name), (entry) => kept.has(entry)),
  );
  return new Map([...needed.map((entry) => [entry, reason] as const), ...kept]);
}

function keepReasonByAge(
  entry: E2dEntry,
  policy: RetentionPolicy,
  facts: LineageFacts,
  { withLog, alone }: WindowNeeds,
): string | null {
  const period = formatExactDuration(policy.hourlyMs);
  if (withLog.has(entry)) return `Its change log is kept for ${period}.`;
  if (alone.has(entry)) return `A restore point of the last ${period} may need it.`;
  return keepReasonByTier(entry, policy, facts);
}

function keepReasonByTier(
  entry: E2dEntry,
  policy: RetentionPolicy,
  facts: LineageFacts,
): string | null {
  const isWithin = (tierMs: number) => isYounger(entry, tierMs, facts);
  if (isWithin(policy.allMs)) {
    return facts.nowMs - takenAtMs(entry) <= policy.allMs
      ? `All snapshots of the last ${formatExactDuration(policy.allMs)} are kept.`
      : `Its timestamp is older than ${formatExactDuration(policy.allMs)}, but newer snapshots do not ` +
          'confirm that age yet.';
  }
  if (isWithin(policy.hourlyMs) && facts.firstOfHour.has(entry)) {
    return `First snapshot of its hour (${hourOf(entry)}), kept for ${formatExactDuration(policy.hourlyMs)}.`;
  }
  if (isWithin(policy.dailyMs) && facts.firstOfDay.has(entry)) {
    return `First snapshot of its day (${dayOf(entry)}), kept for ${formatExactDuration(policy.dailyMs)}.`;
  }
  return null;
}

/** A retention period of zero keeps nothing. */
function isYounger(entry: E2dEntry, tierMs: number, { agesMs }: LineageFacts): boolean {
  return tierMs > 0 && (agesMs.get(entry) ?? 0) <= tierMs;
}

function pruneReason(
  entry: E2dEntry,
  policy: RetentionPolicy,
  facts: LineageFacts,
  window: WindowNeeds,
): string {
  if (keepReasonByAge(entry, policy, facts, window) !== null) {
    return `Only the newest ${policy.count === 1 ? 'snapshot is' : `${policy.count} snapshots are`} kept.`;
  }
  const isWithin = (tierMs: number) => isYounger(entry, tierMs, facts);
  if (isWithin(policy.hourlyMs)) return `Not the first snapshot of its hour (${hourOf(entry)}).`;
  if (isWithin(policy.dailyMs)) return `Not the first snapshot of its day (${dayOf(entry)}).`;
  const longestMs = Math.max(policy.allMs, policy.hourlyMs, policy.dailyMs);
  return `Older than ${formatExactDuration(longestMs)}.`;
}

/**
 * Counts the snapshots that would be pruned although the policy they were taken under keeps them.
 */
function countPrunedEarly(facts: LineageFacts, kept: ReadonlyMap<E2dEntry, string>): number {
  const keptByPolicy = new Map<string, ReadonlyMap<E2dEntry, string>>();
  return facts.entries.filter((entry) => {
    const { retention } = entry.record;
    const name = JSON.stringify(retention);
    const keptOriginally = keptByPolicy.get(name) ?? keptUnder(retention, facts);
    keptByPolicy.set(name, keptOriginally);
    return keptOriginally.has(entry) && !kept.has(entry);
  }).length;
}

function keepAfterRefusal(verdict: Verdict): Verdict {
  if (verdict.keep) return verdict;
  const reason = `Kept only because pruning was refused. ${verdict.reason}`;
  return { ...verdict, keep: true, reason };
}

const hourOf = (entry: E2dEntry): string =>
  `${utcSeconds(takenAtMs(entry)).slice(0, 13).replace('T', ' ')}:00 UTC`;
const dayOf = (entry: E2dEntry): string => `${utcSeconds(takenAtMs(entry)).slice(0, 10)} UTC`;
