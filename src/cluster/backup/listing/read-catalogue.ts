import { isSnapshotTruncated } from '../../../../machines/backup/defects.ts';
import {
  type AliveRecord,
  parseAliveRecordKey,
  withAliveRecords,
} from '../../../../machines/backup/graph/alive-records.ts';
import { snapshotsOf } from '../../../../machines/backup/graph/graph.ts';
import { withoutAcceptedLosses } from '../../../../machines/backup/graph/open-loss.ts';
import {
  type RecordedRollback,
  recordedRollbacks,
} from '../../../../machines/backup/graph/rollback-records.ts';
import { parseRetiredKeyName, type RetiredKey } from '../../../../machines/backup/key-change.ts';
import { type MemberRecord, withLaterMembers } from '../../../../machines/backup/later-members.ts';
import { forkMarkerPrefix } from '../../../../machines/backup/possible-forks.ts';
import type { SnapshotEntry, UnknownSnapshot } from '../../../../machines/backup/snapshot-entry.ts';
import {
  parseSnapshotId,
  timeOfName,
  utcSeconds,
} from '../../../../machines/backup/snapshot-id.ts';
import { sortSnapshots } from '../../../../machines/backup/snapshot-order.ts';
import type {
  RestoreTestRecord,
  SnapshotRecord,
} from '../../../../machines/backup/snapshot-record.ts';
import { mayBeNewer } from '../../../../machines/backup/stored-lineage.ts';
import {
  type MemberVerdict,
  parseMemberVerdictKey,
  withSettlement,
} from '../../../../machines/backup/verdict-records.ts';
import type {
  Bounds,
  OpenStore,
  StoredObject,
} from '../../../adapters/object-stores/object-store.ts';
import { inParallel } from '../../../base/clock/in-parallel.ts';
import { sanitize, truncateText } from '../../../base/errors/sanitize.ts';
import type { SeenSnapshot } from '../../disk/machine-marker.ts';
import { withLaterChanges } from '../change-log/segments/list-change-logs.ts';
import type { SnapshotKey } from '../formats/snapshot-key.ts';
import { type BackupMeta, backupMetaSchema } from './backup-meta.ts';
import { CachedObjectListing } from './cached-object-listing.ts';
import { withCheckedWrites } from './checked-writes.ts';
import { explainWrongStore, findHiddenBackups, noHiddenBackups } from './hidden-backups.ts';
import {
  DATA_FILE,
  isRestoreTestFile,
  META_FILE,
  metaKey,
  parseTestMarkerKey,
  RECORD_FILE,
  recordKey,
  type TestMarker,
  UPLOAD_MARKER_FILE,
  type UploadMarker,
  uploadMarkerSchema,
} from './layout.ts';
import {
  isMembersFile,
  type StoredMembers,
  storedMembersSchema,
  trustedMemberRecord,
} from './member-records.ts';
import { ObjectReader, type ReadResult } from './object-reader.ts';
import { listedShutdown } from './shutdown-log.ts';
import { opensNewest, trustedMarkers } from './signed-markers.ts';
import { restoreTestSchema, snapshotRecordSchema } from './snapshot-record.ts';
import { STORE_MARKER_FILE, type StoreMarker, storeMarkerSchema } from './store-marker.ts';

/** The content of a backup store at the time of listing. */
export interface Listing {
  /** The names of all entries, usable or not. */
  readonly names: readonly string[];
  /** Newest first. */
  readonly entries: readonly SnapshotEntry[];
  /** One message for each directory that looks like a snapshot but is unusable. */
  readonly problems: readonly string[];
  /** What could not be checked in a backup store without snapshots. Absent if nothing. */
  readonly warnings?: readonly string[];
  /** The unusable directories that may still be snapshots, because their content is unknown. */
  readonly unknown: readonly UnknownSnapshot[];
  /** The marker that identifies the backup store, or null if there is none. */
  readonly mark: { /** Null: it cannot be read. */ readonly id: string | null } | null;
  /** The directories in which e2d started an upload that has not finished. */
  readonly unfinished: readonly UnfinishedUpload[];
  /** Absent if there are none. */
  readonly alive?: readonly AliveRecord[];
  /** Absent if no member was ever found damaged. */
  readonly verdicts?: readonly MemberVerdict[];
  /** Absent if there are none. */
  readonly rollbacks?: readonly RecordedRollback[];
  /** Their object keys. Absent if there are none. */
  readonly forkMarkers?: readonly string[];
  /** The restore tests that have started and may still be running. Absent if there are none. */
  readonly testMarkers?: readonly TestMarker[];
  /** Absent if there are none. */
  readonly retiredKeys?: readonly RetiredKey[];
}

export interface UnfinishedUpload {
  readonly id: string;
  /** Its `e2d.begun.json`. */
  readonly uploadMarker: StoredObject;
}

/**
 * Checks the marker, and rejects if this is not the expected backup store. Resolves to the newest
 * snapshot previously seen there, so that its loss can be detected, or to null if none is recorded.
 * `hasSnapshot` checks whether the backup store has a snapshot, or a successor of it.
 */
export type VerifyStoreIdentity = (
  mark: Listing['mark'],
  hasSnapshot: (seen: SeenSnapshot) => Promise<boolean>,
) => Promise<UnknownSnapshot | null>;

interface ListOptions extends Bounds {
  readonly withSuccessors?: boolean;
  /**
   * Lists only the latest snapshots, and takes the rest from a cache up to an hour old. Use it to
   * add or monitor snapshots, never to restore or remove them.
   */
  readonly isLatestEnough?: boolean;
}

interface Directory {
  readonly id: string;
  readonly files: ReadonlyMap<string, StoredObject>;
}

/** A directory that counts as a snapshot, because it has e2d's or etcd-manager's metadata. */
interface SnapshotDirectory extends Directory {
  readonly record: StoredObject | undefined;
  readonly meta: StoredObject | undefined;
}

interface E2dFiles {
  readonly data: StoredObject | undefined;
  readonly record: StoredObject;
  readonly bounds: Bounds;
}

interface ForeignFiles {
  readonly data: StoredObject;
  readonly meta: StoredObject;
  readonly bounds: Bounds;
}

interface DirectoryResult {
  readonly entry: SnapshotEntry | null;
  readonly problems: readonly string[];
  readonly unknown?: UnknownSnapshot;
  readonly laterMembers?: MemberRecord;
}

type ReadFailure = Extract<ReadResult<unknown>, { ok: false }>;

const READ_CONCURRENCY = 8;
const MAX_ID_LENGTH = 256;

/** The snapshots in a backup store. Reuse the instance, because it caches the objects it reads. */
export class Catalogue {
  readonly store: OpenStore;
  /** The result of the latest call of `list`. Undefined if it may be out of date. */
  lastListing: Listing | undefined;
  readonly #records: ObjectReader<SnapshotRecord>;
  readonly #restoreTests: ObjectReader<RestoreTestRecord>;
  readonly #memberLists: ObjectReader<StoredMembers>;
  readonly #metas: ObjectReader<BackupMeta>;
  readonly #uploadMarkers: ObjectReader<UploadMarker>;
  readonly #storeMarkers: ObjectReader<StoreMarker>;
  readonly #verifyIdentity: VerifyStoreIdentity;
  readonly #signers: readonly SnapshotKey[];
  readonly #readKeys: readonly SnapshotKey[];
  readonly #cachedListing: CachedObjectListing;
  /** The marker at the last check. Undefined before the first check, and after a rejection. */
  #acceptedMark: Listing['mark'] | undefined;

  /**
   * Listings, and writes to a directory, fail if `verifyIdentity` rejects the backup store. With
   * `signers`, listings leave out the verdicts and confirmations that none of them has signed.
   * `readKeys` do the same while one of them opens the newest snapshot.
   */
  constructor(
    store: OpenStore,
    verifyIdentity?: VerifyStoreIdentity,
    signers: readonly SnapshotKey[] = [],
    readKeys: readonly SnapshotKey[] = [],
  ) {
    this.#signers = signers;
    this.#readKeys = readKeys;
    const check = (bounds: Bounds) => this.#requireSameStore(bounds);
    this.store =
      store.canBeUnmounted && verifyIdentity !== undefined
        ? { ...store, objects: withCheckedWrites(store.objects, check) }
        : store;
    this.#verifyIdentity = verifyIdentity ?? (async () => null);
    this.#cachedListing = new CachedObjectListing(store.objects);
    this.#records = new ObjectReader(store.objects, snapshotRecordSchema);
    this.#restoreTests = new ObjectReader(store.objects, restoreTestSchema);
    this.#memberLists = new ObjectReader(store.objects, storedMembersSchema);
    this.#metas = new ObjectReader(store.objects, backupMetaSchema);
    this.#uploadMarkers = new ObjectReader(store.objects, uploadMarkerSchema);
    this.#storeMarkers = new ObjectReader(store.objects, storeMarkerSchema);
  }

  /**
   * Lists everything, or rejects with the backup store's `E2dError`. It never returns a partial
   * listing (S1). Snapshots that are currently unreadable appear under `unknown`. Pass
   * `withSuccessors` to determine which lineage continued; see `withLaterChanges`.
   */
  async list({
    signal,
    withSuccessors = false,
    isLatestEnough = false,
  }: ListOptions): Promise<Listing> {
    const objects = await (isLatestEnough
      ? this.#cachedListing.listLatest({ signal })
      : this.#cachedListing.listAll({ signal }));
    const { mark, remembered } = await this.#verifyMarker(objects, { signal });
    const single = await this.store.single({ signal });
    this.#evictAllExcept(objects);
    const found = directoriesOf(objects);
    const directories = found.filter(({ id }) => !isUnsafeName(id));
    const readings = await inParallel(
      directories.flatMap(asSnapshotDirectory),
      (directory, workerSignal) => this.#readDirectory(directory, { signal: workerSignal }),
      { atMost: READ_CONCURRENCY, signal },
    );
    const listed = readings.flatMap(({ entry }) => entry ?? []);
    const signers = opensNewest(this.#readKeys, listed) ? this.#readKeys : this.#signers;
    const markers = trustedMarkers(objects, signers);
    const entries = readings.flatMap(({ entry }) =>
      entry ? [withoutAcceptedLosses(withSettlement(entry, markers), markers)] : [],
    );
    if (single !== null) {
      const { name: id, sizeBytes: storedBytes, modifiedAt } = single;
      const takenAt = utcSeconds(Date.parse(modifiedAt));
      entries.push({ kind: 'single', id, takenAt, storedBytes });
    }
    const alive = objects.flatMap(({ key }) => parseAliveRecordKey(key) ?? []);
    const retiredKeys = markers.flatMap((name) => parseRetiredKeyName(name) ?? []);
    const verdicts = markers.flatMap((name) => parseMemberVerdictKey(name) ?? []);
    const forkMarkers = objects.flatMap(({ key }) => (key.startsWith(forkMarkerPrefix) ? key : []));
    const testMarkers = objects.flatMap(({ key }) => parseTestMarkerKey(key) ?? []);
    const laterMembers = readings.flatMap((reading) => reading.laterMembers ?? []);
    const ordered = withAliveRecords(
      withLaterMembers(sortSnapshots(entries), laterMembers),
      alive,
      (lineage) => listedShutdown(objects, lineage),
    );
    const rollbacks = recordedRollbacks(objects, ordered, alive);
    const inaccessible = objects.flatMap(inaccessibleSnapshot);
    const unreadable = [...readings.flatMap(({ unknown }) => unknown ?? []), ...inaccessible];
    const missing =
      remembered && isKnownSnapshotMissing(remembered, entries, unreadable) ? [remembered] : [];
    const hidden =
      entries.length > 0 || isLatestEnough
        ? noHiddenBackups
        : await findHiddenBackups(this.store, { signal });
    this.lastListing = {
      mark,
      ...(alive.length > 0 && { alive }),
      ...(verdicts.length > 0 && { verdicts }),
      ...(retiredKeys.length > 0 && { retiredKeys }),
      ...(rollbacks.length > 0 && { rollbacks }),
      ...(forkMarkers.length > 0 && { forkMarkers }),
      ...(testMarkers.length > 0 && { testMarkers }),
      ...(hidden.warnings.length > 0 && { warnings: hidden.warnings }),
      names: [...found.map(({ id }) => id), ...(single === null ? [] : [single.name])].sort(),
      entries: withSuccessors
        ? await withLaterChanges(this.store.objects, ordered, { signal })
        : ordered,
      problems: [
        ...(this.store.past?.caveats() ?? []),
        ...hidden.problems,
        ...readings.flatMap(({ problems }) => problems),
        ...inaccessible.map(({ problem }) => problem),
        ...found.filter(({ id }) => isUnsafeName(id)).map(unsafeNameMessage),
        ...missing.map(({ problem }) => problem),
      ],
      unknown: [...unreadable, ...missing],
      unfinished: directories.flatMap(unfinishedUpload),
    };
    return this.lastListing;
  }

  /** Invalidates the cached listing after snapshots were removed. */
  invalidateListing(): void {
    this.#cachedListing.forget();
  }

  /** Makes the next listing read a snapshot's record again. */
  invalidateRecord(id: string): void {
    this.#records.forget(recordKey(id));
  }

  /** Like `invalidateRecord`, but a denied read changes nothing. */
  refreshRecord(id: string, bounds: Bounds): Promise<void> {
    return this.#records.refresh(recordKey(id), bounds);
  }

  /** Reads only the marker, and checks that this is the expected backup store. */
  async mark(bounds: Bounds): Promise<Listing['mark']> {
    return (
      await this.#verifyMarker(await this.store.objects.list(STORE_MARKER_FILE, bounds), bounds)
    ).mark;
  }

  /** S1: rejects if the marker has changed and this is no longer the expected backup store. */
  async #requireSameStore(bounds: Bounds): Promise<void> {
    const accepted = this.#acceptedMark;
    // Without a marker to compare, the directory refuses a disk other than the one last listed.
    if (accepted === null) return;
    this.#storeMarkers.keepOnly(new Set());
    const marker = await this.#storeMarkers.read({ key: STORE_MARKER_FILE, sizeBytes: 0 }, bounds);
    if (!marker.ok || marker.value.id !== accepted?.id) await this.mark(bounds);
  }

  async #verifyMarker(
    objects: readonly StoredObject[],
    bounds: Bounds,
  ): Promise<Pick<Listing, 'mark'> & { readonly remembered: UnknownSnapshot | null }> {
    const object = objects.find(({ key }) => key === STORE_MARKER_FILE);
    const reading = object && (await this.#storeMarkers.read(object, bounds));
    const mark = reading === undefined ? null : { id: reading.ok ? reading.value.id : null };
    const hasSnapshot = async (seen: SeenSnapshot) => {
      const found = await this.store.objects.list(metaKey(seen.id), bounds);
      if (found.some(({ key }) => key === metaKey(seen.id))) return true;
      // S1: a command may have saved a snapshot into a bare mount point.
      return mark === null && !this.store.canBeUnmounted && this.#hasSuccessor(seen, bounds);
    };
    try {
      const remembered = await this.#verifyIdentity(mark, hasSnapshot);
      this.#acceptedMark = mark;
      return { mark, remembered };
    } catch (error) {
      this.#acceptedMark = undefined;
      this.#storeMarkers.keepOnly(new Set());
      throw mark === null ? await explainWrongStore(error, this.store, bounds) : error;
    }
  }

  /** Looks for a complete, later snapshot of the lineage, with every revision that was seen. */
  async #hasSuccessor(
    { id, lineage, revision = 0 }: SeenSnapshot,
    bounds: Bounds,
  ): Promise<boolean> {
    const directories = directoriesOf(await this.#cachedListing.listAll(bounds));
    for (const directory of directories.flatMap(asSnapshotDirectory).reverse()) {
      if (directory.id <= id || directory.meta === undefined) continue;
      const { entry } = await this.#readDirectory(directory, bounds);
      if (entry?.kind !== 'e2d' || entry.record.lineage !== lineage) continue;
      const isBehind = entry.record.revision < revision || mayBeNewer({ id, isOwn: true }, entry);
      if (!isBehind && !isSnapshotTruncated(entry)) return true;
    }
    return false;
  }

  async #readDirectory(directory: SnapshotDirectory, bounds: Bounds): Promise<DirectoryResult> {
    const { record, meta, files } = directory;
    const data = files.get(DATA_FILE);
    if (record !== undefined) return this.#readE2dSnapshot(directory, { data, record, bounds });
    return data === undefined || meta === undefined
      ? ignoredSnapshot(directory, `it has no ${DATA_FILE}`)
      : this.#readForeignSnapshot(directory, { data, meta, bounds });
  }

  async #readE2dSnapshot(
    directory: Directory,
    { data, record, bounds }: E2dFiles,
  ): Promise<DirectoryResult> {
    const reading = await this.#records.read(record, bounds);
    if (!reading.ok)
      return this.#unknownSnapshot(directory, { file: RECORD_FILE, reading, bounds });
    const { id } = directory;
    if (reading.value.id !== id) {
      const problem = `belongs to snapshot "${sanitize(truncateText(reading.value.id, MAX_ID_LENGTH))}"`;
      const other = { ok: false, isBroken: true, problem } as const;
      return this.#unknownSnapshot(directory, { file: RECORD_FILE, reading: other, bounds });
    }
    const { takenAt } = reading.value;
    const { proof, problems } = await this.#latestRestoreTest(directory, bounds);
    // The record is written after the data, so missing data must have existed once.
    const stored = { id, takenAt, storedBytes: data?.sizeBytes ?? 0 };
    const later = await this.#latestMembers(directory, reading.value, bounds);
    const entry = { ...stored, kind: 'e2d', record: reading.value, proof } as const;
    return { entry, ...later, problems: [...problems, ...later.problems] };
  }

  /** S1: while a member list cannot be read, the snapshot counts as unknown. */
  async #latestMembers(
    directory: Directory,
    base: SnapshotRecord,
    bounds: Bounds,
  ): Promise<Partial<DirectoryResult> & Pick<DirectoryResult, 'problems'>> {
    const problems: string[] = [];
    const lists = [...directory.files].filter(([name]) => isMembersFile(name));
    for (const [file, object] of lists.sort(([a], [b]) => (a < b ? 1 : -1))) {
      const reading = await this.#memberLists.read(object, bounds);
      if (!reading.ok && !reading.isBroken)
        return this.#unknownSnapshot(directory, { file, reading, bounds });
      const laterMembers = reading.ok && trustedMemberRecord(reading.value, base, this.#signers);
      if (laterMembers) return { laterMembers, problems };
      const problem = reading.ok ? 'is not signed with a configured key' : reading.problem;
      problems.push(`Ignoring a member list of snapshot ${base.id}: ${file} ${problem}.`);
    }
    return { problems };
  }

  async #latestRestoreTest(
    { id, files }: Directory,
    bounds: Bounds,
  ): Promise<{ proof: RestoreTestRecord | null; problems: readonly string[] }> {
    const problems: string[] = [];
    const restoreTests = [...files].filter(([name]) => isRestoreTestFile(name));
    const latestFirst = restoreTests.sort(([a], [b]) => (a < b ? 1 : -1));
    for (const [name, object] of latestFirst) {
      const reading = await this.#restoreTests.read(object, bounds);
      if (reading.ok) return { proof: reading.value, problems };
      problems.push(
        `Ignoring a restore test result of snapshot ${id}: ${name} ${reading.problem}.`,
      );
    }
    return { proof: null, problems };
  }

  async #readForeignSnapshot(
    directory: Directory,
    { data, meta, bounds }: ForeignFiles,
  ): Promise<DirectoryResult> {
    const reading = await this.#metas.read(meta, bounds);
    if (!reading.ok) return this.#unknownSnapshot(directory, { file: META_FILE, reading, bounds });
    const { etcdVersion, takenAtSeconds } = reading.value;
    const timeMs = timeOfName(directory.id) ?? takenAtSeconds * 1000;
    if (!isValidTime(timeMs)) return ignoredSnapshot(directory, 'it has no valid timestamp');
    const takenAt = utcSeconds(timeMs);
    const stored = { id: directory.id, takenAt, storedBytes: data.sizeBytes };
    return { entry: { ...stored, kind: 'etcd-manager', etcdVersion }, problems: [] };
  }

  async #unknownSnapshot(
    { id, files }: Directory,
    { file, reading, bounds }: { file: string; reading: ReadFailure; bounds: Bounds },
  ): Promise<DirectoryResult> {
    const markerFile = files.get(UPLOAD_MARKER_FILE);
    const uploadMarker =
      markerFile === undefined ? null : await this.#uploadMarkers.read(markerFile, bounds);
    const problem = `Ignoring snapshot ${id}: its ${file} ${reading.problem}.`;
    const lineage = uploadMarker?.ok === true ? uploadMarker.value.lineage : null;
    const { isBroken } = reading;
    const isOwn = file !== META_FILE;
    return { entry: null, problems: [problem], unknown: { id, isOwn, lineage, isBroken, problem } };
  }

  #evictAllExcept(objects: readonly StoredObject[]): void {
    const keys = new Set(objects.map(({ key }) => key));
    const readers = [
      this.#records,
      this.#restoreTests,
      this.#memberLists,
      this.#metas,
      this.#uploadMarkers,
      this.#storeMarkers,
    ];
    for (const reader of readers) reader.keepOnly(keys);
  }
}

/**
 * Checks whether the newest previously seen snapshot is missing or incomplete, with no newer one to
 * replace it. It then counts as unknown (S1). A backup store that is being copied back can list a
 * snapshot before all of its data has arrived.
 */
function isKnownSnapshotMissing(
  remembered: UnknownSnapshot,
  entries: readonly SnapshotEntry[],
  unreadable: readonly UnknownSnapshot[],
): boolean {
  const isRemembered = ({ id }: { readonly id: string }) => id === remembered.id;
  if (unreadable.some((snapshot) => isRemembered(snapshot) && !snapshot.isBroken)) return false;
  const entry = entries.find(isRemembered);
  if (entry !== undefined) return isSnapshotTruncated(entry);
  const [newest] = snapshotsOf(entries, remembered.lineage);
  return newest === undefined || mayBeNewer(remembered, newest);
}

function ignoredSnapshot({ id }: Directory, reason: string): DirectoryResult {
  return { entry: null, problems: [`Ignoring snapshot ${id}: ${reason}.`] };
}

/**
 * Checks whether a name is too long or unsafe to print. No backup tool creates such names, and they
 * could contain terminal control sequences.
 */
function isUnsafeName(id: string): boolean {
  return id.length > MAX_ID_LENGTH || sanitize(id) !== id;
}

function unsafeNameMessage({ id }: Directory): string {
  const printableName = JSON.stringify(sanitize(truncateText(id, MAX_ID_LENGTH)));
  return `Ignoring a directory whose name is not a valid snapshot ID: ${printableName}.`;
}

/** A valid time is after 0, which means unset, and before the year 10,000. */
function isValidTime(timeMs: number): boolean {
  return timeMs > 0 && timeMs < Date.UTC(10_000, 0);
}

/** Reports an inaccessible directory as an unknown snapshot, if it is named like one. */
function inaccessibleSnapshot({ key, problem }: StoredObject): UnknownSnapshot[] {
  const id = key.slice(0, -1);
  if (problem === undefined || timeOfName(id) === null || isUnsafeName(id)) return [];
  const message =
    `Ignoring snapshot ${id}: its directory is not accessible (${problem}). Make the user that ` +
    'runs e2d its owner.';
  const isOwn = parseSnapshotId(id) !== null;
  return [{ id, isOwn, lineage: null, isBroken: false, problem: message }];
}

/**
 * Returns the top-level directories. Deeper paths belong to other tools, such as etcd-manager's
 * `control/`.
 */
function directoriesOf(objects: readonly StoredObject[]): Directory[] {
  const directories = new Map<string, Map<string, StoredObject>>();
  for (const object of objects) {
    const [id = '', name = '', ...deeper] = object.key.split('/');
    if (deeper.length > 0 || name === '' || ['', '.', '..'].includes(id)) continue;
    const files = directories.get(id) ?? new Map<string, StoredObject>();
    directories.set(id, files.set(name, object));
  }
  return [...directories].map(([id, files]) => ({ id, files }));
}

function asSnapshotDirectory({ id, files }: Directory): SnapshotDirectory[] {
  const [record, meta] = [files.get(RECORD_FILE), files.get(META_FILE)];
  return record === undefined && meta === undefined ? [] : [{ id, files, record, meta }];
}

function unfinishedUpload(directory: Directory): UnfinishedUpload[] {
  const uploadMarker = directory.files.get(UPLOAD_MARKER_FILE);
  return uploadMarker === undefined || asSnapshotDirectory(directory).length > 0
    ? []
    : [{ id: directory.id, uploadMarker }];
}
