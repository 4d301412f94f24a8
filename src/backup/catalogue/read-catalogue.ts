import { isCutShort } from '../../../machines/backup/defects.ts';
import { mayBeNewer } from '../../../machines/backup/past.ts';
import type { SnapshotEntry, UnknownSnapshot } from '../../../machines/backup/snapshot-entry.ts';
import { parseSnapshotId, timeOfName, utcSeconds } from '../../../machines/backup/snapshot-id.ts';
import { histories, inOrder } from '../../../machines/backup/snapshot-order.ts';
import type { ProofRecord, SnapshotRecord } from '../../../machines/backup/snapshot-record.ts';
import { harmless, shortened } from '../../errors/shown.ts';
import { withLaterChanges } from '../chain/chain-folders.ts';
import type { Bounds, OpenStore, StoredObject } from '../store/object-store.ts';
import { type BackupMeta, backupMetaSchema } from './backup-meta.ts';
import { inParallel } from './in-parallel.ts';
import {
  BEGUN_FILE,
  type Begun,
  begunSchema,
  DATA_FILE,
  isProofFile,
  META_FILE,
  metaKey,
  RECORD_FILE,
} from './layout.ts';
import { ObjectReader, type Reading } from './object-reader.ts';
import { SeenObjects } from './seen-objects.ts';
import { proofSchema, snapshotRecordSchema } from './snapshot-record.ts';
import { MARK_FILE, markSchema, type StoreMark } from './store-mark.ts';

/** The content of a store, at the moment of the listing. */
export interface Listing {
  /** The names of all that is there, whatever can be made of it. */
  readonly names: readonly string[];
  /** The latest first. */
  readonly entries: readonly SnapshotEntry[];
  /** A sentence for every folder that looks like a snapshot and cannot be used as one. */
  readonly problems: readonly string[];
  /**
   * Those of them that may be snapshots all the same, because their content could not be
   * determined.
   */
  readonly unknown: readonly UnknownSnapshot[];
  /** The mark, which shows whether this is the expected store; null when it has none. */
  readonly mark: { /** Null: it cannot be read. */ readonly id: string | null } | null;
  /** The folders in which e2d began to upload a snapshot that does not show (yet). */
  readonly unfinished: readonly UnfinishedUpload[];
}

export interface UnfinishedUpload {
  readonly id: string;
  /** Its `e2d.begun.json`. */
  readonly begun: StoredObject;
}

/**
 * Checks by its mark that this is the expected store, and rejects if it is not. Resolves to the
 * newest snapshot that was seen there, in case it is gone now; null when none is remembered.
 * `holds` tells whether the store has a snapshot.
 */
export type Recognise = (
  mark: Listing['mark'],
  holds: (snapshotId: string) => Promise<boolean>,
) => Promise<UnknownSnapshot | null>;

interface ListingBounds extends Bounds {
  readonly withHeirs?: boolean;
  /**
   * True where it is enough to look at the latest snapshots, and to know the others from the last
   * hour: to add one, or to watch, and never to restore or remove any.
   */
  readonly isLatestEnough?: boolean;
}

interface Folder {
  readonly id: string;
  readonly files: ReadonlyMap<string, StoredObject>;
}

/** A folder that counts as a snapshot: by the record of e2d, or by what etcd-manager writes. */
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

/** The snapshots of a store. Keep one instance: it reads each object only once. */
export class Catalogue {
  readonly store: OpenStore;
  readonly #records: ObjectReader<SnapshotRecord>;
  readonly #proofs: ObjectReader<ProofRecord>;
  readonly #metas: ObjectReader<BackupMeta>;
  readonly #begun: ObjectReader<Begun>;
  readonly #marks: ObjectReader<StoreMark>;
  readonly #recognise: Recognise;
  readonly #seen: SeenObjects;

  /** A store that `recognise` rejects is not listed. */
  constructor(store: OpenStore, recognise: Recognise = async () => null) {
    this.store = store;
    this.#recognise = recognise;
    this.#seen = new SeenObjects(store.objects);
    this.#records = new ObjectReader(store.objects, snapshotRecordSchema);
    this.#proofs = new ObjectReader(store.objects, proofSchema);
    this.#metas = new ObjectReader(store.objects, backupMetaSchema);
    this.#begun = new ObjectReader(store.objects, begunSchema);
    this.#marks = new ObjectReader(store.objects, markSchema);
  }

  /**
   * Lists everything, or rejects with the store's `E2dError`: a part of the store is never taken
   * for the whole (S1). A snapshot that cannot be read at present appears under `unknown`. Who is
   * to tell which lineage went on needs `withHeirs`: see `withLaterChanges`.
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
    const folders = found.filter(({ id }) => !isOddName(id));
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
    const closed = objects.flatMap(closedSnapshot);
    const unread = [...readings.flatMap(({ unknown }) => unknown ?? []), ...closed];
    const missed = remembered && isMissed(remembered, entries, unread) ? [remembered] : [];
    return {
      mark,
      names: [...found.map(({ id }) => id), ...(single === null ? [] : [single.name])].sort(),
      entries: withHeirs
        ? await withLaterChanges(this.store.objects, ordered, { signal })
        : ordered,
      problems: [
        ...readings.flatMap(({ problems }) => problems),
        ...closed.map(({ problem }) => problem),
        ...found.filter(({ id }) => isOddName(id)).map(oddName),
        ...missed.map(({ problem }) => problem),
      ],
      unknown: [...unread, ...missed],
      unfinished: folders.flatMap(unfinishedUpload),
    };
  }

  /** Notes that snapshots were removed. */
  noteRemoval(): void {
    this.#seen.forget();
  }

  /** Reads only the mark, and checks by it that this is the expected store. */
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
      const problem = `is that of "${harmless(shortened(reading.value.id, LONGEST_ID))}"`;
      const other = { ok: false, isBroken: true, problem } as const;
      return this.#unknown(folder, { file: RECORD_FILE, reading: other, bounds });
    }
    const { takenAt } = reading.value;
    const { proof, problems } = await this.#latestProof(folder, bounds);
    // The record is written after the data: where that is missing, it was there once.
    const stored = { id, takenAt, storedBytes: data?.sizeBytes ?? 0 };
    return { entry: { ...stored, kind: 'e2d', record: reading.value, proof }, problems };
  }

  async #latestProof(
    { id, files }: Folder,
    bounds: Bounds,
  ): Promise<{ proof: ProofRecord | null; problems: readonly string[] }> {
    const problems: string[] = [];
    const proofs = [...files].filter(([name]) => isProofFile(name));
    const latestFirst = proofs.sort(([a], [b]) => (a < b ? 1 : -1));
    for (const [name, object] of latestFirst) {
      const reading = await this.#proofs.read(object, bounds);
      if (reading.ok) return { proof: reading.value, problems };
      problems.push(`A proof of snapshot ${id} is left out: ${name} ${reading.problem}.`);
    }
    return { proof: null, problems };
  }

  async #readForeign(folder: Folder, { data, meta, bounds }: ForeignFiles): Promise<FolderReading> {
    const reading = await this.#metas.read(meta, bounds);
    if (!reading.ok) return this.#unknown(folder, { file: META_FILE, reading, bounds });
    const { etcdVersion, takenAtSeconds } = reading.value;
    const timeMs = timeOfName(folder.id) ?? takenAtSeconds * 1000;
    if (!isTime(timeMs)) return skipped(folder, 'nothing says when it was taken');
    const takenAt = utcSeconds(timeMs);
    const stored = { id: folder.id, takenAt, storedBytes: data.sizeBytes };
    return { entry: { ...stored, kind: 'etcd-manager', etcdVersion }, problems: [] };
  }

  async #unknown(
    { id, files }: Folder,
    { file, reading, bounds }: { file: string; reading: Unread; bounds: Bounds },
  ): Promise<FolderReading> {
    const begun = files.get(BEGUN_FILE);
    const told = begun === undefined ? null : await this.#begun.read(begun, bounds);
    const problem = `Snapshot ${id} is left out: its ${file} ${reading.problem}.`;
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
 * Tells whether the newest snapshot that is remembered is gone or incomplete, and no newer one has
 * replaced it: it then counts as unknown (S1). A store that is being copied back shows a snapshot
 * before all of its data is there.
 */
function isMissed(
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
  return { entry: null, problems: [`Snapshot ${id} is left out: ${why}.`] };
}

/**
 * Tells whether a name is too long or unsafe to show. No tool that takes snapshots makes such a
 * name, and it could steer a terminal that shows it.
 */
function isOddName(id: string): boolean {
  return id.length > LONGEST_ID || harmless(id) !== id;
}

function oddName({ id }: Folder): string {
  const shown = JSON.stringify(harmless(shortened(id, LONGEST_ID)));
  return `A folder is left out, whose name no snapshot has: ${shown}.`;
}

/** Tells whether a time is usable: not 0, which stands for none, and before the year 10,000. */
function isTime(timeMs: number): boolean {
  return timeMs > 0 && timeMs < Date.UTC(10_000, 0);
}

/**
 * Returns the snapshot in a folder that may not be read. Such a folder counts only if it has the
 * name of a snapshot.
 */
function closedSnapshot({ key, problem }: StoredObject): UnknownSnapshot[] {
  const id = key.slice(0, -1);
  if (problem === undefined || timeOfName(id) === null || isOddName(id)) return [];
  const sentence = `Snapshot ${id} is left out: its folder may not be looked into (${problem}): let the user that e2d runs as own it.`;
  const isOwn = parseSnapshotId(id) !== null;
  return [{ id, isOwn, lineage: null, isBroken: false, problem: sentence }];
}

/** The folders at the root. What lies deeper belongs to others, as etcd-manager's `control/`. */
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
  const begun = folder.files.get(BEGUN_FILE);
  return begun === undefined || shown(folder).length > 0 ? [] : [{ id: folder.id, begun }];
}
