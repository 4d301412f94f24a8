import { isCutShort } from '../../../machines/backup/defects.ts';
import { mayBeNewer } from '../../../machines/backup/past.ts';
import type { SnapshotEntry, UnknownSnapshot } from '../../../machines/backup/snapshot-entry.ts';
import { parseSnapshotId, timeOfName, utcSeconds } from '../../../machines/backup/snapshot-id.ts';
import { histories, inOrder } from '../../../machines/backup/snapshot-order.ts';
import type {
  RestoreTestRecord,
  SnapshotRecord,
} from '../../../machines/backup/snapshot-record.ts';
import { harmless, shortened } from '../../errors/shown.ts';
import { withLaterChanges } from '../chain/chain-folders.ts';
import type { Bounds, OpenStore, StoredObject } from '../store/object-store.ts';
import { type BackupMeta, backupMetaSchema } from './backup-meta.ts';
import { inParallel } from './in-parallel.ts';
import {
  type Begun,
  DATA_FILE,
  isProofFile,
  META_FILE,
  metaKey,
  RECORD_FILE,
  UPLOAD_MARKER_FILE,
  uploadMarkerSchema,
} from './layout.ts';
import { ObjectReader, type Reading } from './object-reader.ts';
import { CachedObjectListing } from './seen-objects.ts';
import { proofSchema, snapshotRecordSchema } from './snapshot-record.ts';
import { MARK_FILE, markSchema, type StoreMark } from './store-mark.ts';

/** The content of a backup store at the time of listing. */
export interface Listing {
  /** The names of all entries, usable or not. */
  readonly names: readonly string[];
  /** Newest first. */
  readonly entries: readonly SnapshotEntry[];
  /** One message for each directory that looks like a snapshot but is unusable. */
  readonly problems: readonly string[];
  /** The unusable directories that may still be snapshots, because their content is unknown. */
  readonly unknown: readonly UnknownSnapshot[];
  /** The marker that identifies the backup store, or null if there is none. */
  readonly mark: { /** Null: it cannot be read. */ readonly id: string | null } | null;
  /** The directories in which e2d started an upload that has not finished. */
  readonly unfinished: readonly UnfinishedUpload[];
}

export interface UnfinishedUpload {
  readonly id: string;
  /** Its `e2d.begun.json`. */
  readonly begun: StoredObject;
}

/**
 * Checks the marker, and rejects if this is not the expected backup store. Resolves to the newest
 * snapshot previously seen there, so that its loss can be detected, or to null if none is recorded.
 * `holds` checks whether the backup store has a snapshot.
 */
export type VerifyStoreIdentity = (
  mark: Listing['mark'],
  holds: (snapshotId: string) => Promise<boolean>,
) => Promise<UnknownSnapshot | null>;

interface ListingBounds extends Bounds {
  readonly withHeirs?: boolean;
  /**
   * Lists only the latest snapshots, and takes the rest from a cache up to an hour old. Use it to
   * add or monitor snapshots, never to restore or remove them.
   */
  readonly isLatestEnough?: boolean;
}

interface Folder {
  readonly id: string;
  readonly files: ReadonlyMap<string, StoredObject>;
}

/** A directory that counts as a snapshot, because it has e2d's or etcd-manager's metadata. */
interface Shown extends Folder {
  readonly record: StoredObject | undefined;
  readonly meta: StoredObject | undefined;
}

interface OwnFiles {
  readonly data: StoredObject | undefined;
  readonly record: StoredObject;
  readonly bounds: Bounds;
}

interface ForeignFiles {
  readonly data: StoredObject;
  readonly meta: StoredObject;
  readonly bounds: Bounds;
}

interface FolderReading {
  readonly entry: SnapshotEntry | null;
  readonly problems: readonly string[];
  readonly unknown?: UnknownSnapshot;
}

type Unread = Extract<Reading<unknown>, { ok: false }>;

const READS_AT_ONCE = 8;
const LONGEST_ID = 256;

/** The snapshots in a backup store. Reuse the instance, because it caches the objects it reads. */
export class Catalogue {
  readonly store: OpenStore;
  readonly #records: ObjectReader<SnapshotRecord>;
  readonly #proofs: ObjectReader<RestoreTestRecord>;
  readonly #metas: ObjectReader<BackupMeta>;
  readonly #begun: ObjectReader<Begun>;
  readonly #marks: ObjectReader<StoreMark>;
  readonly #recognise: VerifyStoreIdentity;
  readonly #seen: CachedObjectListing;

  /** Listing fails if `recognise` rejects the backup store. */
  constructor(store: OpenStore, recognise: VerifyStoreIdentity = async () => null) {
    this.store = store;
    this.#recognise = recognise;
    this.#seen = new CachedObjectListing(store.objects);
    this.#records = new ObjectReader(store.objects, snapshotRecordSchema);
    this.#proofs = new ObjectReader(store.objects, proofSchema);
    this.#metas = new ObjectReader(store.objects, backupMetaSchema);
    this.#begun = new ObjectReader(store.objects, uploadMarkerSchema);
    this.#marks = new ObjectReader(store.objects, markSchema);
  }

  /**
   * Lists everything, or rejects with the backup store's `E2dError`. It never returns a partial
   * listing (S1). Snapshots that are currently unreadable appear under `unknown`. Pass `withHeirs`
   * to determine which lineage continued; see `withLaterChanges`.
   */
  async list({
    signal,
    withHeirs = false,
    isLatestEnough = false,
  }: ListingBounds): Promise<Listing> {
    const objects = await (isLatestEnough
      ? this.#seen.listLatest({ signal })
      : this.#seen.listAll({ signal }));
    const { mark, remembered } = await this.#markIn(objects, { signal });
    const single = await this.store.single({ signal });
    this.#forgetAllBut(objects);
    const found = foldersOf(objects);
    const folders = found.filter(({ id }) => !isUnsafeName(id));
    const readings = await inParallel(
      folders.flatMap(shown),
      (folder, either) => this.#readFolder(folder, { signal: either }),
      { atMost: READS_AT_ONCE, signal },
    );
    const entries = readings.flatMap(({ entry }) => (entry === null ? [] : [entry]));
    if (single !== null) {
      const { name: id, sizeBytes: storedBytes, modifiedAt } = single;
      const takenAt = utcSeconds(Date.parse(modifiedAt));
      entries.push({ kind: 'single', id, takenAt, storedBytes });
    }
    const ordered = inOrder(entries);
    const closed = objects.flatMap(inaccessibleSnapshot);
    const unread = [...readings.flatMap(({ unknown }) => unknown ?? []), ...closed];
    const missed =
      remembered && isKnownSnapshotMissing(remembered, entries, unread) ? [remembered] : [];
    return {
      mark,
      names: [...found.map(({ id }) => id), ...(single === null ? [] : [single.name])].sort(),
      entries: withHeirs
        ? await withLaterChanges(this.store.objects, ordered, { signal })
        : ordered,
      problems: [
        ...readings.flatMap(({ problems }) => problems),
        ...closed.map(({ problem }) => problem),
        ...found.filter(({ id }) => isUnsafeName(id)).map(unsafeNameMessage),
        ...missed.map(({ problem }) => problem),
      ],
      unknown: [...unread, ...missed],
      unfinished: folders.flatMap(unfinishedUpload),
    };
  }

  /** Invalidates the cached listing after snapshots were removed. */
  noteRemoval(): void {
    this.#seen.forget();
  }

  /** Reads only the marker, and checks that this is the expected backup store. */
  async mark(bounds: Bounds): Promise<Listing['mark']> {
    return (await this.#markIn(await this.store.objects.list(MARK_FILE, bounds), bounds)).mark;
  }

  async #markIn(
    objects: readonly StoredObject[],
    bounds: Bounds,
  ): Promise<Pick<Listing, 'mark'> & { readonly remembered: UnknownSnapshot | null }> {
    const object = objects.find(({ key }) => key === MARK_FILE);
    const reading = object && (await this.#marks.read(object, bounds));
    const mark = reading === undefined ? null : { id: reading.ok ? reading.value.id : null };
    const holds = async (id: string) => {
      const found = await this.store.objects.list(metaKey(id), bounds);
      return found.some(({ key }) => key === metaKey(id));
    };
    return { mark, remembered: await this.#recognise(mark, holds) };
  }

  async #readFolder(folder: Shown, bounds: Bounds): Promise<FolderReading> {
    const { record, meta, files } = folder;
    const data = files.get(DATA_FILE);
    if (record !== undefined) return this.#readOwn(folder, { data, record, bounds });
    return data === undefined || meta === undefined
      ? skipped(folder, `it has no ${DATA_FILE}`)
      : this.#readForeign(folder, { data, meta, bounds });
  }

  async #readOwn(folder: Folder, { data, record, bounds }: OwnFiles): Promise<FolderReading> {
    const reading = await this.#records.read(record, bounds);
    if (!reading.ok) return this.#unknown(folder, { file: RECORD_FILE, reading, bounds });
    const { id } = folder;
    if (reading.value.id !== id) {
      const problem = `belongs to snapshot "${harmless(shortened(reading.value.id, LONGEST_ID))}"`;
      const other = { ok: false, isBroken: true, problem } as const;
      return this.#unknown(folder, { file: RECORD_FILE, reading: other, bounds });
    }
    const { takenAt } = reading.value;
    const { proof, problems } = await this.#latestProof(folder, bounds);
    // The record is written after the data, so missing data must have existed once.
    const stored = { id, takenAt, storedBytes: data?.sizeBytes ?? 0 };
    return { entry: { ...stored, kind: 'e2d', record: reading.value, proof }, problems };
  }

  async #latestProof(
    { id, files }: Folder,
    bounds: Bounds,
  ): Promise<{ proof: RestoreTestRecord | null; problems: readonly string[] }> {
    const problems: string[] = [];
    const proofs = [...files].filter(([name]) => isProofFile(name));
    const latestFirst = proofs.sort(([a], [b]) => (a < b ? 1 : -1));
    for (const [name, object] of latestFirst) {
      const reading = await this.#proofs.read(object, bounds);
      if (reading.ok) return { proof: reading.value, problems };
      problems.push(
        `Ignoring a restore test result of snapshot ${id}: ${name} ${reading.problem}.`,
      );
    }
    return { proof: null, problems };
  }

  async #readForeign(folder: Folder, { data, meta, bounds }: ForeignFiles): Promise<FolderReading> {
    const reading = await this.#metas.read(meta, bounds);
    if (!reading.ok) return this.#unknown(folder, { file: META_FILE, reading, bounds });
    const { etcdVersion, takenAtSeconds } = reading.value;
    const timeMs = timeOfName(folder.id) ?? takenAtSeconds * 1000;
    if (!isTime(timeMs)) return skipped(folder, 'it has no valid timestamp');
    const takenAt = utcSeconds(timeMs);
    const stored = { id: folder.id, takenAt, storedBytes: data.sizeBytes };
    return { entry: { ...stored, kind: 'etcd-manager', etcdVersion }, problems: [] };
  }

  async #unknown(
    { id, files }: Folder,
    { file, reading, bounds }: { file: string; reading: Unread; bounds: Bounds },
  ): Promise<FolderReading> {
    const begun = files.get(UPLOAD_MARKER_FILE);
    const told = begun === undefined ? null : await this.#begun.read(begun, bounds);
    const problem = `Ignoring snapshot ${id}: its ${file} ${reading.problem}.`;
    const lineage = told?.ok === true ? told.value.lineage : null;
    const { isBroken } = reading;
    const isOwn = file === RECORD_FILE;
    return { entry: null, problems: [problem], unknown: { id, isOwn, lineage, isBroken, problem } };
  }

  #forgetAllBut(objects: readonly StoredObject[]): void {
    const keys = new Set(objects.map(({ key }) => key));
    const readers = [this.#records, this.#proofs, this.#metas, this.#begun, this.#marks];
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
  unread: readonly UnknownSnapshot[],
): boolean {
  const isRemembered = ({ id }: { readonly id: string }) => id === remembered.id;
  if (unread.some((one) => isRemembered(one) && !one.isBroken)) return false;
  const entry = entries.find(isRemembered);
  if (entry !== undefined) return isCutShort(entry);
  const [newest] = histories(entries).get(remembered.lineage ?? '') ?? [];
  return newest === undefined || mayBeNewer(remembered, newest);
}

function skipped({ id }: Folder, why: string): FolderReading {
  return { entry: null, problems: [`Ignoring snapshot ${id}: ${why}.`] };
}

/**
 * Checks whether a name is too long or unsafe to print. No backup tool creates such names, and they
 * could contain terminal control sequences.
 */
function isUnsafeName(id: string): boolean {
  return id.length > LONGEST_ID || harmless(id) !== id;
}

function unsafeNameMessage({ id }: Folder): string {
  const shown = JSON.stringify(harmless(shortened(id, LONGEST_ID)));
  return `Ignoring a directory whose name is not a valid snapshot ID: ${shown}.`;
}

/** A valid time is after 0, which means unset, and before the year 10,000. */
function isTime(timeMs: number): boolean {
  return timeMs > 0 && timeMs < Date.UTC(10_000, 0);
}

/** Reports an inaccessible directory as an unknown snapshot, if it is named like one. */
function inaccessibleSnapshot({ key, problem }: StoredObject): UnknownSnapshot[] {
  const id = key.slice(0, -1);
  if (problem === undefined || timeOfName(id) === null || isUnsafeName(id)) return [];
  const sentence =
    `Ignoring snapshot ${id}: its directory is not accessible (${problem}). Make the user that ` +
    'runs e2d its owner.';
  const isOwn = parseSnapshotId(id) !== null;
  return [{ id, isOwn, lineage: null, isBroken: false, problem: sentence }];
}

/**
 * Returns the top-level directories. Deeper paths belong to other tools, such as etcd-manager's
 * `control/`.
 */
function foldersOf(objects: readonly StoredObject[]): Folder[] {
  const folders = new Map<string, Map<string, StoredObject>>();
  for (const object of objects) {
    const [id = '', name = '', ...deeper] = object.key.split('/');
    if (deeper.length > 0 || name === '' || ['', '.', '..'].includes(id)) continue;
    const files = folders.get(id) ?? new Map<string, StoredObject>();
    folders.set(id, files.set(name, object));
  }
  return [...folders].map(([id, files]) => ({ id, files }));
}

function shown({ id, files }: Folder): Shown[] {
  const [record, meta] = [files.get(RECORD_FILE), files.get(META_FILE)];
  return record === undefined && meta === undefined ? [] : [{ id, files, record, meta }];
}

function unfinishedUpload(folder: Folder): UnfinishedUpload[] {
  const begun = folder.files.get(UPLOAD_MARKER_FILE);
  return begun === undefined || shown(folder).length > 0 ? [] : [{ id: folder.id, begun }];
}
