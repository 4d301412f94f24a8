import { candidatesFor } from '../../../machines/backup/candidates.ts';
import type { Refusal, RestorePlan, RestorePoint } from '../../../machines/backup/planner/types.ts';
import type { SnapshotEntry } from '../../../machines/backup/snapshot-entry.ts';
import { revisionReached } from '../../../machines/backup/stored-lineage.ts';
import type { RestoreSource } from '../../../machines/preflight/restore.ts';
import type { StoredSource } from '../../../machines/recovery/rank-sources.ts';
import { shellQuote } from '../../../machines/shell-quote.ts';
import type { StatusReport } from '../../../machines/status-report.ts';
import { findEntry } from '../../backup/catalogue/find.ts';
import type { Listing } from '../../backup/catalogue/read-catalogue.ts';
import type { BackupReader } from '../../backup/snapshots/backup-reader.ts';
import {
  nameOfPoint,
  parseRestoreRequest,
  refusalToError,
} from '../../backup/snapshots/follow-plan.ts';
import { deadline } from '../../clock/deadline.ts';
import { E2dError } from '../../errors/e2d-error.ts';
import type { Invocation } from '../command.ts';
import { commandFlag } from '../own-flags.ts';
import type { Session } from '../session.ts';
import { readBackup, restoreTargetFor } from '../snapshot/backup-history.ts';
import { printWarnings, type StoreSession, withStore } from '../snapshot/session.ts';
import { type LatestLineage, latestLineage } from './latest-lineage.ts';
import { backupSource } from './preflight.ts';
import { newestListedRevision, previewPlan, warnOfLaterChanges } from './restore-point.ts';

/** The stored snapshots as recovery sources. Unusable ones include the reason. */
export interface StoredSources {
  readonly snapshots: readonly StoredSource[];
  readonly latest: LatestLineage;
  /** The latest revision of the latest lineage, according to the backup store. */
  readonly reached: number;
  /** Why the backup store was not read, or null if it was. */
  readonly problem: string | null;
  /** Why `latest` is refused. If set, a snapshot is used only if the operator names it. */
  readonly refusal?: E2dError;
  /** Finds a snapshot by its id or an id prefix. Throws `E2D_SNAPSHOT_UNKNOWN`. */
  readonly find: (text: string) => StoredSource;
  /** Describes a snapshot that is listed or found, for the preflight. */
  readonly sourceOf: (id: string) => RestoreSource;
}

export interface SourceSearch {
  /** The cluster as the node knows it. */
  readonly cluster: StatusReport['cluster'];
  /** The parent of the node's lineage. Absent if unknown. */
  readonly parentLineage?: string | undefined;
  /** The etcd version on this machine, or null while it is unknown. */
  readonly etcdVersion: string | null;
  /** Wall time. */
  readonly nowMs: number;
}

/** Requests to an unreadable or unreachable S3 store are retried, so they need a deadline. */
const storeTimeoutMs = 30_000;

/**
 * Reads the snapshots in the backup store. If that fails, `problem` says why, and only the
 * surviving members are shown.
 */
export async function storedSources(
  search: SourceSearch,
  invocation: Invocation,
  session: Session,
  report?: StatusReport,
): Promise<StoredSources> {
  const unavailable = (problem: string) => withoutStore(problem, search);
  const url = session.values['snapshot-backup-url'] ?? report?.snapshots?.storeUrl;
  if (!url) return unavailable('--snapshot-backup-url is not set');
  const storeDeadline = deadline(storeTimeoutMs, session.signal);
  const bounded = { ...session, signal: storeDeadline };
  try {
    const read = async (opened: StoreSession) =>
      plannedSources(await readBackup(opened, invocation), search, invocation);
    return await withStore(bounded, invocation, read, report);
  } catch (problem) {
    session.signal.throwIfAborted();
    if (storeDeadline.aborted)
      return unavailable(`it did not respond within ${storeTimeoutMs / 1000} s`);
    if (!(problem instanceof E2dError) || problem.exit === 2) throw problem;
    return unavailable(problem.message);
  }
}

/**
 * Lists the snapshots as recovery sources, and plans the restore from `--source` if it is given.
 * The snapshot that `latest` starts from is listed at the revision that its change log reaches.
 */
export async function plannedSources(
  backup: BackupReader,
  search: SourceSearch,
  invocation: Invocation,
): Promise<StoredSources> {
  const { lineage } = latestLineage(search.cluster, backup.listing.entries);
  const requester = restoreTargetFor(lineage, backup);
  const planOf = (name: string) =>
    backup.plan(parseRestoreRequest(name, backup.listing.entries), requester);
  const latest = await planOf('latest');
  const [nearest] = latest.kind === 'refusal' ? latest.nearest : [];
  const best = nearest === undefined ? latest : await planOf(nameOfPoint(nearest));
  const refusal =
    latest.kind === 'refusal' && nearest ? refusalToError(latest, sourceFlagWording) : undefined;
  if (refusal !== undefined) printWarnings([refusal.message], invocation);
  const { shown } = best.kind === 'plan' ? await previewPlan(best, backup) : { shown: null };
  const { listing } = backup;
  const { keyIds } = backup.requester(requester);
  const sourcesWith = (plan: RestorePlan | Refusal, entry: SnapshotEntry | null) => {
    const isBase = ({ id }: SnapshotEntry) => plan.kind === 'plan' && id === plan.entry.id;
    const entries = listing.entries.map((one) => (isBase(one) ? (entry ?? one) : one));
    const sources = sourcesOf({ ...listing, entries }, search, keyIds);
    const sourceOf = (id: string) =>
      plan.kind === 'plan' && id === entry?.id
        ? backupSource(entry, plan.ranges)
        : sources.sourceOf(id);
    return { ...sources, sourceOf };
  };
  const sources = sourcesWith(best, shown);
  const reached = Math.max(
    sources.reached,
    refusal ? newestListedRevision(lineage ?? '', backup) : 0,
  );
  const named = commandFlag('source', invocation);
  if (typeof named !== 'string' || named === 'this-node')
    return { ...sources, reached, ...(refusal && { refusal }) };
  const plan = named === 'latest' ? latest : await planOf(named);
  if (plan.kind === 'refusal') {
    const find = () => {
      throw refusalToError(plan, sourceFlagWording);
    };
    return { ...sources, reached, find };
  }
  printWarnings(plan.warnings, invocation);
  await warnOfLaterChanges(plan, backup, invocation);
  const { shown: chosen } = await previewPlan(plan, backup);
  const { find, sourceOf } = sourcesWith(plan, chosen);
  return { ...sources, reached, find: () => find(chosen.id), sourceOf };
}

const sourceFlagWording = {
  optionFor: (point: RestorePoint) => `--source ${shellQuote(nameOfPoint(point))}`,
};

export function withoutStore(problem: string, { cluster }: SourceSearch): StoredSources {
  const find = (text: string) => {
    throw new E2dError(`Cannot look up snapshot "${text}": ${problem}.`, {
      code: 'E2D_SNAPSHOT_UNKNOWN',
      remedy:
        "Pass the nodes' --snapshot-backup-url, and check that this command can read that " +
        'backup store.',
    });
  };
  const latest = latestLineage(cluster, []);
  return { snapshots: [], latest, reached: 0, problem, find, sourceOf: find };
}

export function sourcesOf(
  { entries, unknown }: Pick<Listing, 'entries' | 'unknown'>,
  { cluster, parentLineage, etcdVersion, nowMs }: SourceSearch,
  keyIds: readonly string[],
): StoredSources {
  const latest = latestLineage(cluster, entries);
  const lineage = latest.lineage ?? '';
  // A lineage without its own snapshots falls back to those of its parent.
  const stored = entries.some((one) => isInLineage(lineage, one))
    ? lineage
    : (parentLineage ?? lineage);
  const passedOver = new Map(
    etcdVersion === null
      ? []
      : candidatesFor({ entries, unknown, lineage: stored, etcdVersion, keyIds }).passedOver.map(
          ({ id, sentence }) => [id, sentence] as const,
        ),
  );
  const source = (entry: SnapshotEntry): StoredSource => ({
    ...recordedFacts(entry),
    id: entry.id,
    ageMs: Math.max(0, nowMs - Date.parse(entry.takenAt)),
    storedBytes: entry.storedBytes,
    // An operator may choose a snapshot of another lineage. The output shows its lineage.
    obstacle: isInLineage(stored, entry) ? (passedOver.get(entry.id) ?? null) : null,
  });
  return {
    snapshots: entries.map(source),
    latest,
    reached: revisionReached({ entries, unknown }, lineage),
    problem: null,
    find: (text) => source(findEntry(entries, text)),
    sourceOf: (id) => backupSource(findEntry(entries, id)),
  };
}

function recordedFacts(
  entry: SnapshotEntry,
): Pick<StoredSource, 'lineage' | 'revision' | 'raftTerm' | 'raftIndex' | 'ordinal' | 'proof'> {
  if (entry.kind !== 'e2d') {
    const unrecorded = { lineage: null, revision: null, raftTerm: null, raftIndex: null };
    return { ...unrecorded, ordinal: 0, proof: 'none' };
  }
  const { lineage, revision, raftTerm, raftIndex, ordinal } = entry.record;
  return { lineage, revision, raftTerm, raftIndex, ordinal, proof: entry.proof?.outcome ?? 'none' };
}

function isInLineage(lineage: string, entry: SnapshotEntry): boolean {
  return entry.kind === 'e2d' && entry.record.lineage === lineage;
}
