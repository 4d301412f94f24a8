import { keepingBranches } from '../../../../machines/backup/branch-retention.ts';
import { isListedAsEncrypted } from '../../../../machines/backup/encryption.ts';
import { ownAncestorsOf } from '../../../../machines/backup/graph/copies.ts';
import { lineagesIn, snapshotsOf } from '../../../../machines/backup/graph/graph.ts';
import { historiesIn } from '../../../../machines/backup/graph/histories.ts';
import {
  lastBeforeKeyChange,
  snapshotsWithoutKey,
} from '../../../../machines/backup/key-change.ts';
import { possiblyForked } from '../../../../machines/backup/possible-forks.ts';
import {
  agesOf,
  planRetention,
  prunedAncestors,
  type RetentionPlan,
  type RetentionRequest,
  segmentsToRead,
} from '../../../../machines/backup/retention.ts';
import type { SnapshotEntry } from '../../../../machines/backup/snapshot-entry.ts';
import { parseSnapshotId, utcSeconds } from '../../../../machines/backup/snapshot-id.ts';
import type {
  Bounds,
  ObjectStore,
  StoredObject,
} from '../../../adapters/object-stores/object-store.ts';
import { isUnreachableError } from '../../../adapters/object-stores/store-error.ts';
import { inParallel } from '../../../base/clock/in-parallel.ts';
import { E2dError, textOf } from '../../../base/errors/e2d-error.ts';
import { continuityIn } from '../change-log/continuity-watch.ts';
import {
  listChangeLogs,
  removeChangeLog,
  withLaterChanges,
} from '../change-log/segments/list-change-logs.ts';
import type { SnapshotKey } from '../formats/snapshot-key.ts';
import { anyEtcdVersion, BackupReader } from '../listing/backup-reader.ts';
import { metaKey, recordKey, UPLOAD_MARKER_FILE, uploadMarkerSchema } from '../listing/layout.ts';
import { ObjectReader } from '../listing/object-reader.ts';
import type { Catalogue, Listing } from '../listing/read-catalogue.ts';
import { sparingEncrypted } from './spare-encrypted.ts';
import { snapshotUnderTest } from './test-marker.ts';
import { mayBeUnnoticedCopy } from './unnoticed-copy.ts';

export interface PruneRequest extends Omit<RetentionRequest, 'entries'> {
  /** Without its key, a change log cannot replace any snapshot, so more are kept. */
  readonly keys?: readonly SnapshotKey[];
  /** S34: the cluster encrypts its backups, so no others may displace the encrypted ones. */
  readonly encrypts?: boolean;
  /** Overrides this part of the policy. */
  readonly prunesAncestors?: boolean;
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
  /** Warnings, such as directories that could not be read and are therefore kept. */
  readonly problems: readonly string[];
  /** Since when every revision can be restored. Absent without a change log or at a final gap. */
  readonly reachableFrom?: string;
  /** The earlier lineages that the plan also covers. Absent if there are none. */
  readonly ancestors?: readonly string[];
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
  const { signal, lineage, dryRun = false } = request;
  const { objects } = catalogue.store;
  // List the change logs first. Otherwise the log of a snapshot uploaded between the two listings
  // would look orphaned.
  const ownLogs = await listChangeLogs(objects, lineage, { signal });
  const listing = await catalogue.list({ signal });
  const { entries, names } = listing;
  const { plan, backup, changeLogs, ancestors, problems } = await planPruning(
    catalogue,
    { listing, ownLogs },
    request,
  );
  const toRemove = [
    ...plan.verdicts.filter(({ keep }) => !keep),
    ...(await findAbandonedUploads(listing, objects, request)),
  ].map(removalOf);
  const extent = {
    ...(ownLogs.size > 0 && earliestRestorePoint(plan, backup, lineage)),
    ...(ancestors.length > 0 && { ancestors }),
  };
  if (dryRun) return { plan, removed: toRemove, failed: [], locked: [], problems, ...extent };
  const removed: Removal[] = [];
  const orphans = [...ownLogs.keys()].filter((id) => !names.includes(id));
  const unneededLogs = plan.refusal === null ? [...plan.unchained, ...orphans] : [];
  const { locked, failed } = await removeChangeLogs(unneededLogs, (id) =>
    removeChangeLog(objects, changeLogs.get(id) ?? [], { signal }),
  );
  // A change log that stays needs its snapshot. It is younger, so it is also locked for longer.
  const isRemovable = ({ id }: Removal) => ![...locked, ...failed].some((log) => log.id === id);
  let unreachable = false;
  const remove = async ({ id, reason }: Removal, workerSignal: AbortSignal): Promise<void> => {
    if (unreachable) return;
    try {
      await removeSnapshot(objects, id, { signal: workerSignal });
      removed.push({ id, reason });
    } catch (error) {
      const code = error instanceof E2dError ? error.code : null;
      unreachable ||= isUnreachableError(error);
      const target = code === 'E2D_STORE_LOCKED' ? locked : failed;
      target.push({ id, reason: textOf(error) });
    }
  };
  const oldestFirst = toRemove.toSorted((a, b) => (a.id < b.id ? -1 : 1));
  const links = descentLinks(entries, ancestors, oldestFirst);
  const others = oldestFirst.filter((removal) => !links.includes(removal));
  catalogue.invalidateListing();
  await inParallel(others.filter(isRemovable), remove, { atMost: REMOVAL_CONCURRENCY, signal });
  // An interruption must not cut an older lineage off from its descendants.
  const ofAncestors = new Set(
    ancestors.flatMap((name) => snapshotsOf(entries, name).map(({ id }) => id)),
  );
  for (const link of links) {
    const blocker = [...failed, ...locked].find(({ id }) => ofAncestors.has(id));
    if (blocker === undefined) await remove(link, signal);
    else if (isRemovable(link)) {
      const reason = `It is kept until ${blocker.id} can be removed.`;
      (locked.includes(blocker) ? locked : failed).push({ id: link.id, reason });
    }
  }
  return { plan, removed, failed, locked, problems, ...extent };
}

/** Returns the change logs that the backup store has locked, and those it denies removing. */
async function removeChangeLogs(
  ids: readonly string[],
  remove: (id: string) => Promise<unknown>,
): Promise<Record<'locked' | 'failed', Removal[]>> {
  const locked: Removal[] = [];
  const failed: Removal[] = [];
  for (const id of ids) {
    await remove(id).catch((error) => {
      const code = error instanceof E2dError ? error.code : null;
      if (code !== 'E2D_STORE_LOCKED' && code !== 'E2D_STORE_DENIED') throw error;
      (code === 'E2D_STORE_LOCKED' ? locked : failed).push({ id, reason: textOf(error) });
    });
  }
  return { locked, failed };
}

/** Reads what the restore planner needs to see, and plans the retention. */
async function planPruning(
  catalogue: Catalogue,
  { listing, ownLogs }: { listing: Listing; ownLogs: ReadonlyMap<string, readonly StoredObject[]> },
  request: PruneRequest,
) {
  const { signal, lineage, keys = [] } = request;
  const { objects } = catalogue.store;
  const latest = snapshotsOf(listing.entries, lineage)[0]?.record.retention;
  const given = (request.asLatest && latest) || request.policy;
  const isWanted = request.prunesAncestors ?? given.prunesAncestors ?? false;
  const mayBeCopy = isWanted && (await mayBeUnnoticedCopy(objects, listing.entries, request));
  // S1: a snapshot that cannot be read now may show that an ancestor is still running.
  const policy = {
    ...given,
    prunesAncestors: isWanted && listing.unknown.every(({ isBroken }) => isBroken) && !mayBeCopy,
  };
  const entries = isWanted
    ? await withLaterChanges(objects, listing.entries, { signal })
    : listing.entries;
  const backup = new BackupReader({ catalogue, keys }, { ...listing, entries }, signal);
  const changeLogs = new Map(ownLogs);
  backup.addLogs(lineage, ownLogs);
  for (const ancestor of prunedAncestors({ entries, lineage, policy })) {
    const found = await listChangeLogs(objects, ancestor, { signal });
    backup.addLogs(ancestor, found);
    for (const [id, segments] of found) changeLogs.set(id, segments);
  }
  // A node knows which test it runs. A command learns it from the backup store.
  const { underTestId = snapshotUnderTest(listing, request) } = request;
  const chained = new Set(changeLogs.keys());
  const keyIds = keys.map(({ id }) => id);
  const held = new Map([
    ...possiblyForked(snapshotsWithoutKey(listing, keyIds), backup.contents, listing.forkMarkers),
    ...lastBeforeKeyChange(listing, { lineage, keyIds, chained }),
  ]);
  const retention = { ...request, ...backup.contents, policy, underTestId, chained, held };
  // Only its change log shows that another writer is still running.
  const ancestors = prunedAncestors(retention);
  const planAmong = async (some: readonly SnapshotEntry[]) => {
    await backup.readTimes(segmentsToRead({ ...retention, entries: some }));
    return planWithForks({ ...retention, entries: some, times: backup.contents.times }, backup);
  };
  const planned = await (request.encrypts
    ? sparingEncrypted(backup.contents, planAmong)
    : planAmong(entries));
  // A restore test also replays the change log.
  const plan = { ...planned, unchained: planned.unchained.filter((id) => id !== underTestId) };
  const isWaiting =
    isWanted && ancestors.length === 0 && ownAncestorsOf(entries, lineage).length > 0;
  const waiting = mayBeCopy
    ? 'Earlier lineages are kept for the first five minutes after a restore, in case their cluster is still running (S33).'
    : `Earlier lineages are kept until lineage ${lineage} has passed a restore test, and all snapshots can be read (S6).`;
  return {
    plan,
    backup,
    changeLogs,
    ancestors,
    problems: [
      ...listing.problems,
      ...(isWaiting ? [waiting] : []),
      ...missingKeyWarnings(plan, entries, keys),
    ],
  };
}

/** Returns the IDs of the snapshots that a plan removes, or whose change logs it removes. */
function affectedBy({ verdicts, unchained }: RetentionPlan): ReadonlySet<string> {
  return new Set([...verdicts.filter(({ keep }) => !keep).map(({ id }) => id), ...unchained]);
}

/** S35: this only warns, because scripts for earlier releases prune without a key. */
function missingKeyWarnings(
  plan: RetentionPlan,
  entries: readonly SnapshotEntry[],
  keys: readonly SnapshotKey[],
): readonly string[] {
  const affected = affectedBy(plan);
  const needed = entries
    .filter(isListedAsEncrypted)
    .filter(({ id }) => affected.has(id))
    .map(({ record }) => record.encryptionKeyId);
  return [...new Set(needed)]
    .filter((keyId) => !keys.some(({ id }) => id === keyId))
    .map(
      (keyId) =>
        `Encryption key ${keyId} was not given, so only names and times were checked for a ` +
        'second history. Pass that key with --snapshot-decryption-key-file.',
    );
}

/** Looking for a fork costs downloads, so only the histories that would lose something are read. */
async function planWithForks(request: RetentionRequest, backup: BackupReader) {
  let plan = planRetention(request);
  const affected = affectedBy(plan);
  for (const history of historiesIn(request.entries)) {
    if (!history.snapshots.some(({ id }) => affected.has(id))) continue;
    const branches = await backup.branches(history, {
      lineages: [],
      etcdVersion: anyEtcdVersion,
    });
    plan = keepingBranches(plan, branches, request);
  }
  return plan;
}

/** Selects the removals that connect an ancestor to its child, in the order to carry them out. */
function descentLinks(
  entries: readonly SnapshotEntry[],
  ancestors: readonly string[],
  removals: readonly Removal[],
): readonly Removal[] {
  const origins = new Set(
    lineagesIn(entries).map(({ newest }) => newest.record.parent?.snapshotId),
  );
  return ancestors
    .flatMap((name) =>
      snapshotsOf(entries, name).filter(({ id }, at) => at === 0 || origins.has(id)),
    )
    .flatMap((entry) => removals.find(({ id }) => id === entry.id) ?? [])
    .reverse();
}

/** Returns what status will report once the plan has been carried out. */
function earliestRestorePoint(
  { verdicts, unchained }: RetentionPlan,
  backup: BackupReader,
  lineage: string,
): Pick<PruneReport, 'reachableFrom'> {
  const expired = new Set(verdicts.filter(({ keep }) => !keep).map(({ id }) => id));
  const entries = backup.contents.entries.filter(({ id }) => !expired.has(id));
  const logs = new Map(backup.contents.logs);
  for (const id of [...expired, ...unchained]) logs.delete(id);
  const { reachableFrom } = continuityIn(backup, lineage, { ...backup.contents, entries, logs });
  return reachableFrom === null ? {} : { reachableFrom };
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
  const newestFirst = snapshotsOf(entries, lineage);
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
