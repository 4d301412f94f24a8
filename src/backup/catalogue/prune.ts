import {
  agesOf,
  planRetention,
  type RetentionPlan,
  type RetentionRequest,
  type Verdict,
} from '../../../machines/backup/retention.ts';
import type { SnapshotEntry } from '../../../machines/backup/snapshot-entry.ts';
import { parseSnapshotId, utcSeconds } from '../../../machines/backup/snapshot-id.ts';
import { snapshotsByLineage } from '../../../machines/backup/snapshot-order.ts';
import { E2dError, textOf } from '../../errors/e2d-error.ts';
import { listChangeLogs, removeChangeLog } from '../chain/list-change-logs.ts';
import type { Bounds, ObjectStore, StoredObject } from '../store/object-store.ts';
import { inParallel } from './in-parallel.ts';
import { metaKey, recordKey, UPLOAD_MARKER_FILE, uploadMarkerSchema } from './layout.ts';
import { ObjectReader } from './object-reader.ts';
import type { Catalogue, Listing } from './read-catalogue.ts';

export interface PruneRequest extends Omit<RetentionRequest, 'entries'> {
  /** Uses the retention policy recorded in the latest snapshot, if there is one. */
  readonly asLatest?: boolean;
  /** Reports what would be removed, without removing anything. */
  readonly dryRun?: boolean;
  /** The IDs of the snapshots that this process is uploading. */
  readonly inProgress?: ReadonlySet<string>;
  readonly signal: AbortSignal;
}

export interface Removal {
  readonly id: string;
  /** A full sentence. */
  readonly reason: string;
}

export interface PruneReport {
  readonly plan: RetentionPlan;
  /** The snapshots and abandoned uploads that were removed, or would be in a dry run. */
  readonly removed: readonly Removal[];
  /** The snapshots and abandoned uploads that were not fully removed. `reason` is the error. */
  readonly failed: readonly Removal[];
  /** The snapshots that the storage service has locked. They are removed after the lock expires. */
  readonly locked: readonly Removal[];
  /** Problems found while listing. The affected directories are skipped, and therefore kept. */
  readonly problems: readonly string[];
  /** The earliest restore point of continuous backup. Absent if there is no change log. */
  readonly reachableFrom?: string;
}

/** An upload older than this is abandoned. Later snapshots measure its age; see `agesOf`. */
const ABANDONED_AFTER_MS = 24 * 3_600_000;
const REMOVAL_CONCURRENCY = 8;

/**
 * Removes this lineage's abandoned uploads, and its snapshots that the policy does not keep.
 * Rejects without removing anything if the backup store cannot be listed completely (S1, S6).
 */
export async function pruneStore(
  catalogue: Catalogue,
  request: PruneRequest,
): Promise<PruneReport> {
  const { signal, lineage, asLatest = false, dryRun = false } = request;
  const { objects } = catalogue.store;
  // List the change logs first. Otherwise the log of a snapshot uploaded between the two listings
  // would look orphaned.
  const changeLogs = await listChangeLogs(objects, lineage, { signal });
  const { entries, names, problems, unfinished } = await catalogue.list({ signal });
  const policy = asLatest ? snapshotsByLineage(entries).get(lineage)?.[0]?.record.retention : null;
  const chained = new Set(changeLogs.keys());
  const plan = planRetention({ ...request, policy: policy ?? request.policy, entries, chained });
  const toRemove = [
    ...plan.verdicts.filter(({ keep }) => !keep),
    ...(await findAbandonedUploads({ entries, unfinished }, objects, request)),
  ];
  const oldest = earliestRestorePoint(plan, entries, chained);
  if (dryRun)
    return { plan, removed: toRemove.map(removalOf), failed: [], locked: [], problems, ...oldest };
  const removed: Removal[] = [];
  const failed: Removal[] = [];
  const locked: Removal[] = [];
  if (plan.refusal === null) {
    const orphans = [...chained].filter((id) => !names.includes(id));
    for (const id of [...plan.unchained, ...orphans]) {
      await removeChangeLog(objects, changeLogs.get(id) ?? [], { signal }).catch((error) => {
        if (!(error instanceof E2dError) || error.code !== 'E2D_STORE_LOCKED') throw error;
        locked.push({ id, reason: textOf(error) });
      });
    }
  }
  // A change log is younger than its snapshot, so it is locked for longer. It needs the snapshot.
  const unlocked = toRemove.filter(({ id }) => !locked.some((one) => one.id === id));
  let unreachable = false;
  const remove = async ({ id, reason }: Removal, workerSignal: AbortSignal): Promise<void> => {
    if (unreachable) return;
    try {
      await removeSnapshot(objects, id, { signal: workerSignal });
      removed.push({ id, reason });
    } catch (error) {
      const code = error instanceof E2dError ? error.code : null;
      unreachable ||= code === 'E2D_STORE_UNREACHABLE';
      const target = code === 'E2D_STORE_LOCKED' ? locked : failed;
      target.push({ id, reason: textOf(error) });
    }
  };
  const oldestFirst = unlocked.map(removalOf).sort((a, b) => (a.id < b.id ? -1 : 1));
  catalogue.invalidateListing();
  await inParallel(oldestFirst, remove, { atMost: REMOVAL_CONCURRENCY, signal });
  return { plan, removed, failed, locked, problems, ...oldest };
}

/** Returns the time of the oldest snapshot whose change log is kept. */
function earliestRestorePoint(
  { verdicts, unchained }: RetentionPlan,
  entries: readonly SnapshotEntry[],
  idsWithLog: ReadonlySet<string>,
): Pick<PruneReport, 'reachableFrom'> {
  const keepsChangeLog = ({ id, keep }: Verdict) =>
    keep && idsWithLog.has(id) && !unchained.includes(id);
  const oldestId = verdicts.filter(keepsChangeLog).at(-1)?.id;
  const reachableFrom = entries.find(({ id }) => id === oldestId)?.takenAt;
  return reachableFrom === undefined ? {} : { reachableFrom };
}

/**
 * Removes a snapshot's directory. The metadata goes first, so that a partly removed snapshot is not
 * listed. `e2d.begun.json` goes last, so that any leftovers are known to be e2d's.
 */
export async function removeSnapshot(
  objects: ObjectStore,
  id: string,
  bounds: Bounds,
): Promise<void> {
  await objects.remove(metaKey(id), bounds);
  await objects.remove(recordKey(id), bounds);
  const rest = await objects.list(`${id}/`, bounds);
  const rank = ({ key }: StoredObject) => (key === `${id}/${UPLOAD_MARKER_FILE}` ? 1 : 0);
  for (const { key } of [...rest].sort((a, b) => rank(a) - rank(b))) {
    await objects.remove(key, bounds);
  }
}

/** Finds this lineage's abandoned uploads. Their age is measured against later snapshots. */
async function findAbandonedUploads(
  { entries, unfinished }: Pick<Listing, 'entries' | 'unfinished'>,
  objects: ObjectStore,
  { lineage, nowMs, inProgress, signal }: PruneRequest,
): Promise<Removal[]> {
  const reader = new ObjectReader(objects, uploadMarkerSchema);
  const newestFirst = snapshotsByLineage(entries).get(lineage) ?? [];
  const old = unfinished.filter(({ id }) => {
    const parsedId = parseSnapshotId(id);
    if (parsedId === null || inProgress?.has(id) === true) return false;
    const upload = { takenAt: utcSeconds(parsedId.takenAtMs) };
    const laterSnapshots = newestFirst.filter(({ record }) => record.revision >= parsedId.revision);
    return (agesOf([...laterSnapshots, upload], nowMs).get(upload) ?? 0) > ABANDONED_AFTER_MS;
  });
  const abandoned = await inParallel(
    old,
    async ({ id, uploadMarker }, workerSignal) => {
      const bounds = { signal: workerSignal };
      const markerResult = await reader.read(uploadMarker, bounds);
      if (!markerResult.ok || markerResult.value.lineage !== lineage) return [];
      const currentObjects = await objects.list(`${id}/`, bounds);
      const completionKeys = [recordKey(id), metaKey(id)];
      if (currentObjects.some(({ key }) => completionKeys.includes(key))) return [];
      return [{ id, reason: 'Its upload started over a day ago and never finished.' }];
    },
    { atMost: REMOVAL_CONCURRENCY, signal },
  );
  return abandoned.flat();
}

function removalOf({ id, reason }: Removal): Removal {
  return { id, reason };
}
