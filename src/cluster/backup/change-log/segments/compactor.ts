import {
  parseSegmentName,
  type Segment,
} from '../../../../../machines/backup/change-log-segments.ts';
import { largest } from '../../../../../machines/plain-data.ts';
import type { Bounds, ObjectStore } from '../../../../adapters/object-stores/object-store.ts';
import {
  isAlreadyExistsError,
  isMissingError,
} from '../../../../adapters/object-stores/store-error.ts';
import { E2dError } from '../../../../base/errors/e2d-error.ts';
import { isEnvironmentError } from '../../../../base/errors/environment-error.ts';
import { corruptError, segmentProblemOf } from '../../../../base/errors/format-errors.ts';
import type { SnapshotKey } from '../../formats/snapshot-key.ts';
import { changeLogDirectoryOf } from './change-log-layout.ts';
import { chunksOf, readAllChunks } from './fetch-segments.ts';
import { IndexBuilder, indexSegment, maxIndexBytes } from './key-index.ts';
import {
  encodeMerged,
  type MergedContent,
  readIndex,
  readMerged,
  unpack,
} from './merged-format.ts';
import {
  fileNameOf,
  type MergedObject,
  nameOfMerged,
  parseMergedName,
  sourcesPerMerge,
} from './merged-names.ts';
import { hashBefore, readSegment } from './read-segment.ts';
import { type ChangeLogBase, RunningHash } from './running-hash.ts';
import { KeyCollector, type SegmentKeys } from './segment-keys.ts';

/** With a segment every 5 s, the levels cover 1 minute, 12 minutes and 2.4 hours. */
const topLevel = 3;
/**
 * Sources that are larger together get only an index. Copies save requests, but a restore takes
 * longer to replay such sources than to request them, so a copy would only waste space.
 */
const maxCopyBytes = 2 * 1024 * 1024;
/** Bounds the memory of a merge. A larger segment is downloaded twice instead. */
const maxBufferedBytes = 16 * 1024 * 1024;
/** Larger segments are read as streams, so that they do not block the event loop (S17). */
const maxUnpackAtOnceBytes = 32 * 1024;

/** A segment, which has level 0, or a merged object. */
type Source = MergedObject & { readonly segment?: Segment };

export interface CompactorDeps {
  readonly objects: ObjectStore;
  readonly start: ChangeLogBase;
  /** The base snapshot's encryption key, or null if it is unencrypted. */
  readonly key: SnapshotKey | null;
  /** Returns the keys of a segment, by its file name, if this process still knows them. */
  readonly changedKeysOf?: (name: string) => SegmentKeys | undefined;
  readonly onStored: (sizeBytes: number) => void;
  readonly onProblem: (message: string) => void;
}

/**
 * Merges the segments of one change log in levels. S6: it only adds objects, each with one write,
 * so a crash loses nothing. S18: a new compactor reads its progress from a listing.
 */
export class Compactor {
  readonly #deps: CompactorDeps;
  readonly #directory: string;
  /** What has not been merged into the next level yet, in order of revision. */
  #pending: readonly Source[] = [];
  /** The key of the last segment that was listed. */
  #listedUpTo: string | null = null;

  constructor(deps: CompactorDeps) {
    this.#deps = deps;
    this.#directory = changeLogDirectoryOf(deps.start);
  }

  /** The number of segments that are not merged yet. */
  get pendingSegments(): number {
    return this.#pending.filter(({ level }) => level === 0).length;
  }

  /** Makes the merges that are due. Rejects with the backup store's error, and can be run again. */
  async run({ signal, maxMerges }: Bounds & { readonly maxMerges: number }): Promise<void> {
    await this.#list({ signal });
    for (let merges = 0; merges < maxMerges; merges += 1) {
      const sources = this.#nextMergeSources();
      if (sources === undefined) return;
      const merged = await this.#merge(sources, { signal });
      this.#pending = this.#pending.filter((source) => !sources.includes(source));
      if (merged !== null) this.#add([merged]);
    }
  }

  async #list({ signal }: Bounds): Promise<void> {
    const after = this.#listedUpTo === null ? {} : { after: this.#listedUpTo };
    const found = await this.#deps.objects.list(this.#directory, { signal, ...after });
    const sources = found.flatMap(({ key, sizeBytes: storedBytes }): Source[] => {
      const name = key.slice(this.#directory.length);
      const [merged, segmentName] = [parseMergedName(name), parseSegmentName(name)];
      if (segmentName === null) return merged === null ? [] : [{ ...merged, key, storedBytes }];
      this.#listedUpTo = key;
      const segment = { ...segmentName, key, storedBytes };
      return [{ ...segment, level: 0, hasCopies: true, segment }];
    });
    this.#add(sources);
  }

  /** Adds sources, and drops those that a higher level already covers. */
  #add(sources: readonly Source[]): void {
    const all = [
      ...new Map([...this.#pending, ...sources].map((source) => [source.key, source])).values(),
    ];
    const coveredUpTo = Array.from({ length: topLevel }, (_, level) =>
      all.reduce((last, source) => (source.level > level ? Math.max(last, source.last) : last), 0),
    );
    this.#pending = all
      .filter(({ level, last }) => last > (coveredUpTo[level] ?? Infinity))
      .sort((a, b) => a.first - b.first);
  }

  /** Returns the sources of the next merge. Higher levels go first, so that none piles up. */
  #nextMergeSources(): readonly Source[] | undefined {
    for (let level = topLevel - 1; level >= 0; level -= 1) {
      const sources = this.#pending.filter((source) => source.level === level);
      if (sources.length >= sourcesPerMerge) return sources.slice(0, sourcesPerMerge);
    }
    return undefined;
  }

  /** Returns null if none of the sources can be read. */
  async #merge(sources: readonly Source[], bounds: Bounds): Promise<Source | null> {
    const { objects, key: encryptionKey, onStored } = this.#deps;
    const level = (sources[0]?.level ?? 0) + 1;
    // A third copy of the data would save a restore too little to be worth its space.
    const hasCopies =
      level < topLevel &&
      sources.every((source) => source.hasCopies) &&
      sources.reduce((sum, source) => sum + source.storedBytes, 0) <= maxCopyBytes;
    const builder = new IndexBuilder();
    const copies: Uint8Array[] = [];
    for (const source of sources) {
      const content = await this.#read(source, hasCopies, bounds).catch((error: unknown) =>
        this.#skip(source, error, bounds),
      );
      if (content === null) continue;
      const { index } = content;
      const sizeAt = (at: number) => content.copies[at]?.length ?? 0;
      const segments = index.segments.map((segment, at) => ({ ...segment, bytes: sizeAt(at) }));
      builder.add({ ...index, segments });
      for (const copy of content.copies) copies.push(copy);
    }
    const { index } = builder;
    if (index.segments.length === 0) return null;
    const first = sources[0]?.first ?? 0;
    const last = largest(sources.map((source) => source.last));
    const name = { first, last, level, hasCopies };
    const key = `${this.#directory}${nameOfMerged(name)}`;
    const body = await encodeMerged(index, copies, encryptionKey);
    const storedBytes = body.reduce((sum, chunk) => sum + chunk.length, 0);
    await objects.create(key, chunksOf(body), bounds).catch((error: unknown) => {
      if (!isAlreadyExistsError(error)) throw error;
    });
    onStored(storedBytes);
    return { ...name, key, storedBytes };
  }

  async #read(source: Source, hasCopies: boolean, bounds: Bounds): Promise<MergedContent> {
    const { objects, key } = this.#deps;
    if (source.segment !== undefined) return this.#readSegment(source.segment, hasCopies, bounds);
    const stored = await objects.read(source.key, bounds);
    return hasCopies
      ? readMerged(stored, key)
      : { index: await readIndex(stored, key), copies: [] };
  }

  /**
   * Indexes a segment, and checks it against the running hash in its name. Keys that are known
   * come from the events that gave it that name, so it is then read only for a copy.
   */
  async #readSegment(segment: Segment, hasCopies: boolean, bounds: Bounds): Promise<MergedContent> {
    const { objects, start, key, changedKeysOf } = this.#deps;
    const name = fileNameOf(segment);
    const known = hasCopies ? undefined : changedKeysOf?.(name);
    if (known !== undefined) return { index: indexSegment(name, known), copies: [] };
    const keys = key === null ? [] : [key];
    const fits = segment.storedBytes <= maxBufferedBytes;
    const bytes = fits ? Buffer.concat(await readAllChunks(objects, segment.key, bounds)) : null;
    const content = bytes && bytes.length <= maxUnpackAtOnceBytes ? unpack(bytes, key) : bytes;
    const open = async () => (content ? chunksOf([content]) : objects.read(segment.key, bounds));
    const hash = new RunningHash(await hashBefore(segment, await open(), keys));
    const changed = new KeyCollector(maxIndexBytes);
    const onEvent = changed.add.bind(changed);
    for await (const _ of readSegment(await open(), { start, hash, keys, onEvent }))
      bounds.signal.throwIfAborted();
    if (!hash.isAtEndOf(segment)) throw corruptError('it contains different revisions');
    return { index: indexSegment(name, changed.keys), copies: hasCopies && bytes ? [bytes] : [] };
  }

  /** A missing or damaged source is left out, because it would block all later merges. */
  #skip({ key }: Source, error: unknown, { signal }: Bounds): null {
    signal.throwIfAborted();
    if (isMissingError(error)) return null;
    if (isStoreOrMachineError(error)) throw error;
    this.#deps.onProblem(`Change log compaction skipped "${key}": ${segmentProblemOf(error)}`);
    return null;
  }
}

/** A segment whose first bytes are damaged looks as if it had another encryption key. */
function isStoreOrMachineError(error: unknown): boolean {
  const isKeyError = error instanceof E2dError && error.code === 'E2D_SNAPSHOT_KEY';
  return isEnvironmentError(error) && !isKeyError;
}
