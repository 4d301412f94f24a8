import { mayOverlap } from '../../../../machines/backup/graph/external-lineages.ts';
import { isOfUndoneHistory } from '../../../../machines/backup/graph/rollbacks.ts';
import type {
  Refusal,
  RestorePlan,
  RestorePoint,
  RestoreRequest,
} from '../../../../machines/backup/planner/types.ts';
import { largest } from '../../../../machines/plain-data.ts';
import { E2dError } from '../../../base/errors/e2d-error.ts';
import { isEnvironmentError } from '../../../base/errors/environment-error.ts';
import { DigestError } from '../digests/digest-error.ts';
import { findDigestOfChanges } from '../digests/plan-digests.ts';
import { ForgedSnapshotError } from '../formats/unencrypted-errors.ts';
import type { BackupReader, RestoreRequester } from '../listing/backup-reader.ts';
import { nameOfPoint } from './point-names.ts';
import { BrokenChangeLogError, DamagedSegmentError } from './segments/change-log-errors.ts';

/** A request to the restore planner. */
export interface Query {
  readonly request: RestoreRequest;
  /** The node that is looking for a snapshot to restore. */
  readonly seeker: RestoreRequester;
  /** True if the command only reads the backup, so its errors must not speak of a restore. */
  readonly isReadOnly?: boolean;
  /** Tells the user how to ask for a nearby point; by default with the flags of a restore. */
  readonly optionFor?: (point: RestorePoint) => string;
  /** Collects the damage that the query finds, so that later advice avoids it. */
  readonly revealed?: RevealedDamage;
}

/** Damage that a listing does not show, in the form that the planner takes. */
export interface RevealedDamage {
  readonly unusable: Map<string, string>;
  readonly brokenSegments: Set<string>;
}

/** Returns the plan for a query, or throws the planner's refusal. */
export async function requirePlan(backup: BackupReader, query: Query): Promise<RestorePlan> {
  const outcome = await backup.plan(query.request, query.seeker);
  if (outcome.kind === 'refusal') throw refusalToError(outcome, query);
  return outcome;
}

/** Like `BackupReader.plan`, for a caller that pins the point before `runWithPlan` sees it. */
export async function checkedPlan(
  backup: BackupReader,
  query: Query,
): Promise<RestorePlan | Refusal> {
  const outcome = await backup.plan(query.request, query.seeker);
  if (outcome.kind === 'refusal') return outcome;
  return (await refuseDoubtfulEnd(outcome, backup, query)) ?? outcome;
}

/** These errors rule out one snapshot. An error of the backup store ends the restore (S1). */
const unusableCodes = new Set([
  'E2D_SNAPSHOT_CORRUPT',
  'E2D_SNAPSHOT_EMPTY',
  'E2D_SNAPSHOT_FORMAT',
  'E2D_SNAPSHOT_KEY',
  'E2D_SNAPSHOT_NEWER',
]);

/** A snapshot's database can hold a few more revisions than its record says. */
export class SnapshotTooNewError extends E2dError {
  constructor(revision: number) {
    super(`Its database is already at revision ${revision}.`, { code: 'E2D_CHAIN_BROKEN' });
  }
}

function rulesOutSnapshot(error: unknown): error is E2dError {
  if (error instanceof SnapshotTooNewError) return true;
  if (error instanceof DigestError) return error.finding.lastGoodRevision === null;
  return error instanceof E2dError && unusableCodes.has(error.code);
}

/**
 * Runs `work` with the plan for a query. If a snapshot or a segment turns out to be damaged, asks
 * the planner for another way.
 */
export async function runWithPlan<T>(
  backup: BackupReader,
  query: Query,
  work: (plan: RestorePlan) => Promise<T>,
): Promise<T> {
  const unusable = new Map<string, string>();
  const brokenSegments = new Set<string>();
  let { seeker } = query;
  let failure: E2dError | undefined;
  for (;;) {
    const plan = await backup.plan(query.request, { ...seeker, unusable, brokenSegments });
    if (plan.kind === 'refusal') throw finalError(plan, query, failure, backup);
    const doubt = await refuseDoubtfulEnd(plan, backup, query);
    if (doubt !== null) throw refusalToError(doubt, query);
    try {
      return await work(plan);
    } catch (error) {
      if (
        error instanceof ForgedSnapshotError ||
        (rulesOutSnapshot(error) && !(error instanceof SnapshotTooNewError))
      )
        query.revealed?.unusable.set(plan.entry.id, error.message);
      if (query.request.kind === 'snapshot' || !(error instanceof E2dError)) throw error;
      if (rulesOutSnapshot(error)) unusable.set(plan.entry.id, error.message);
      else {
        const key = segmentAfter(lastGoodRevisionOf(error), plan);
        if (key === undefined || brokenSegments.has(key)) throw error;
        brokenSegments.add(key);
        query.revealed?.brokenSegments.add(key);
      }
      // S35: this data can still be read, so only an operator may give up its writes.
      if (error instanceof DigestError) seeker = { ...seeker, mayFallBack: false };
      failure = error;
    }
  }
}

function lastGoodRevisionOf(error: unknown): number {
  if (error instanceof BrokenChangeLogError) return error.lastGoodRevision;
  return (error instanceof DigestError ? error.finding.lastGoodRevision : null) ?? Infinity;
}

/**
 * S35: the planner learns of doubtful changes from a record that anyone can delete. Their segments
 * say so too, inside the encryption.
 */
async function refuseDoubtfulEnd(
  plan: RestorePlan,
  backup: BackupReader,
  query: Query,
): Promise<Refusal | null> {
  const { entry, revision } = plan;
  if (query.request.kind !== 'latest' || query.isReadOnly || plan.isDoubtful) return null;
  if (entry.kind !== 'e2d' || revision === null) return null;
  const found = await findDigestOfChanges(plan, backup.proofs).catch((error: unknown) => {
    // The restore meets the same damage, and can then look for another plan.
    if (isEnvironmentError(error)) throw error;
  });
  if (!found?.isDoubtful) return null;
  const verified = found.newest?.revision ?? entry.record.revision;
  const message = `Cannot restore the latest revision (${revision}): the changes after revision ${verified} are unverified, and may belong to another history.`;
  const nearest = [verified, revision].map((offered) => ({ ...plan, entry, revision: offered }));
  return { kind: 'refusal', reason: 'unverified', message, nearest };
}

/**
 * S28: a listing does not show damage inside a segment, so only this error can tell the operator
 * which point to restore instead. A failed replay already names its own revision.
 */
function finalError(
  refusal: Refusal,
  query: Query,
  failure: E2dError | undefined,
  backup: BackupReader,
): E2dError {
  if (failure instanceof DigestError) {
    const { finding, restorePoints } = failure;
    const earlier = refusal.nearest.find(
      ({ revision }) => revision <= (finding.plan.revision ?? 0),
    );
    if (restorePoints.length > 0 || earlier === undefined) return failure;
    const isUndone = isOfUndoneHistory(earlier.entry, backup.listing.entries);
    return new DigestError(finding, nameOfPoint(earlier), isUndone);
  }
  if (!(failure instanceof BrokenChangeLogError)) return refusalToError(refusal, query, failure);
  if (!(failure instanceof DamagedSegmentError) || refusal.nearest.length === 0) return failure;
  const safe = lastReachable(failure, refusal, query.request);
  const { restorePoints, remedy: choices } = refusalToError(refusal, query);
  const remedy = `${describeNearestPoints(refusal.nearest)} ${choices}`;
  return new DamagedSegmentError(
    { ...failure.damage, safe },
    { remedy, restorePoints, cause: failure.cause },
  );
}

/** S15: another node may have stored some of the damaged revisions in segments of its own. */
function lastReachable(
  { damage }: DamagedSegmentError,
  { nearest }: Refusal,
  request: RestoreRequest,
) {
  if (request.kind !== 'latest' && request.kind !== 'revision') return damage.safe;
  const targetRevision =
    request.kind === 'latest' ? damage.last : Math.min(request.revision, damage.last);
  const earlier = nearest
    .map(({ revision }) => revision)
    .filter((revision) => revision < targetRevision);
  return largest(earlier, damage.safe);
}

function segmentAfter(revision: number, { ranges }: RestorePlan): string | undefined {
  const range = ranges.find(({ last }) => last > revision);
  return range?.chain.segments.find(({ last }) => last > revision && last >= range.first)?.key;
}

const listRangesRemedy =
  'To see what can be restored, run "e2d snapshot list --ranges" with the same backup store ' +
  'options.';

interface RefusalError {
  readonly code: string;
  /** Absent if all that helps is to choose another restore point. */
  readonly remedy?: string;
}

const errorsByReason: Readonly<Record<Refusal['reason'], RefusalError>> = {
  gap: { code: 'E2D_CHAIN_BROKEN' },
  notCovered: { code: 'E2D_CHAIN_BROKEN' },
  forked: { code: 'E2D_CHAIN_FORKED' },
  unverified: { code: 'E2D_CHAIN_UNVERIFIED' },
  noSnapshot: { code: 'E2D_SNAPSHOT_UNKNOWN' },
  damaged: { code: 'E2D_SNAPSHOT_CORRUPT' },
  ambiguous: {
    code: 'E2D_SNAPSHOT_UNKNOWN',
    remedy:
      'Find the newest snapshot of the right lineage with "e2d snapshot list". Then pass ' +
      'ID@latest for its newest revision, or ID with --to-time or --to-revision.',
  },
  key: {
    code: 'E2D_SNAPSHOT_KEY',
    remedy: 'To see all snapshots whose key is missing, run "e2d snapshot list".',
  },
  newer: {
    code: 'E2D_SNAPSHOT_NEWER',
    remedy:
      'Use the etcd version that wrote the snapshot, or a newer one, here or on another node.',
  },
};

const ambiguousRead = {
  ...errorsByReason.ambiguous,
  remedy: 'Find the right lineage with "e2d snapshot list --ranges", and pass it with --lineage.',
};

export function refusalToError(
  { reason, message: refused, unreachable, nearest }: Refusal,
  { request, optionFor, isReadOnly }: Partial<Query> = {},
  cause?: E2dError,
): E2dError {
  const { code, remedy } =
    isReadOnly && reason === 'ambiguous' ? ambiguousRead : errorsByReason[reason];
  const message =
    isReadOnly && unreachable
      ? `Cannot read the data at ${unreachable.point}: ${unreachable.why}`
      : refused;
  const options = { code: cause?.code ?? code, cause };
  if (nearest.length === 0) {
    return new E2dError(message, { ...options, remedy: remedy ?? listRangesRemedy });
  }
  // A bare revision could mean another history than the one that the request named.
  const isNamed = request !== undefined && 'from' in request;
  const isChoice = ['ambiguous', 'forked', 'unverified'].includes(reason);
  const optionOf = optionFor ?? (isNamed || isChoice ? nameOfPoint : restoreOption);
  const choices = nearest.map(optionOf).join(' or ');
  const lineages = new Set(nearest.map(({ entry }) => entry.record.lineage));
  const isInRevisionBump =
    request?.kind === 'revision' &&
    reason !== 'ambiguous' &&
    lineages.size > 1 &&
    nearest.some(({ entry }) => !mayOverlap(entry));
  const jump = isInRevisionBump ? ' A restore between them made the revision number jump.' : '';
  const points = isChoice ? '' : ` ${describeNearestPoints(nearest)}${jump}`;
  return new E2dError(`${message}${points}`, {
    ...options,
    restorePoints: nearest.map(nameOfPoint),
    remedy: remedy === undefined ? `Use ${choices} instead.` : `${remedy} Or use ${choices}.`,
  });
}

function describeNearestPoints(nearest: readonly RestorePoint[]): string {
  const points = nearest.map(({ revision }) => `revision ${revision}`).join(' and ');
  return `The nearest restorable ${nearest.length === 1 ? 'point is' : 'points are'} ${points}.`;
}

function restoreOption(point: RestorePoint): string {
  const { entry, revision, branch } = point;
  // The lineages of `e2d backup` may repeat a revision, and so do the branches of a fork.
  if (mayOverlap(entry) || branch) return `snapshot ${nameOfPoint(point)}`;
  return revision === entry.record.revision ? `snapshot ${entry.id}` : `--to-revision ${revision}`;
}
