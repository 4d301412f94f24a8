import { z } from 'zod';
import { entryBytes, type SegmentKeys } from './segment-keys.ts';

/** Bounds the memory of compaction and of lookups. It allows about 80,000 Kubernetes keys. */
export const maxIndexBytes = 8 * 1024 * 1024;
/** An estimate of what one segment number costs. */
const positionBytes = 5;

/** A key in latin1, with the positions in `segments` of the segments that change it. */
type Entry = readonly [key: string, positions: readonly number[]];

/** A day has a million positions. Nested schemas would copy them, which takes half a second. */
const entriesSchema = z.custom<readonly Entry[]>(
  (entries) => Array.isArray(entries) && entries.every(isEntry),
);

function isEntry(entry: unknown): boolean {
  if (!Array.isArray(entry) || typeof entry[0] !== 'string') return false;
  return Array.isArray(entry[1]) && entry[1].every(Number.isInteger);
}

export const keyIndexSchema = z.object({
  version: z.literal(1),
  segments: z.array(
    z.object({
      name: z.string(),
      /** The size of the segment's copy in this object, or 0 if there is no copy. */
      bytes: z.int().nonnegative(),
      /** False if the segment's keys did not fit, so it may have any key. */
      isIndexed: z.boolean(),
    }),
  ),
  puts: entriesSchema,
  deletes: entriesSchema,
});

/** Lists the keys that each of several segments puts or deletes. */
export type KeyIndex = Readonly<z.infer<typeof keyIndexSchema>>;

/** An index whose entries are made while it is read, because they take more memory than keys. */
export interface LazyKeyIndex extends Omit<KeyIndex, 'puts' | 'deletes'> {
  readonly puts: Iterable<Entry>;
  readonly deletes: Iterable<Entry>;
}

/** Narrows the changes that a reader needs of its keys. The others may still be yielded. */
export interface LookupHints {
  readonly isDeletionsOnly?: boolean;
  /** True if only the last change of any of the keys is needed. */
  readonly isLastOnly?: boolean;
}

/** Says which changes a reader needs, so that segments without them can be skipped. */
export interface KeyFilter extends LookupHints {
  /** Any test of a key in latin1: a name, a prefix, a path component, or a set of these. */
  readonly matches: (key: string) => boolean;
}

/** Tells for each indexed segment, by name, whether it has a change that the filter needs. */
export function searchIndex(
  { segments, puts, deletes }: KeyIndex,
  { matches, isDeletionsOnly }: KeyFilter,
): ReadonlyMap<string, boolean> {
  const found = new Set<number>();
  for (const entries of isDeletionsOnly ? [deletes] : [puts, deletes]) {
    for (const [key, positions] of entries) {
      if (matches(key)) for (const at of positions) found.add(at);
    }
  }
  return new Map(
    segments.flatMap(({ name, isIndexed }, at) => (isIndexed ? [[name, found.has(at)]] : [])),
  );
}

/** Returns the index of one segment. `keys` is null if they did not fit. */
export function indexSegment(name: string, keys: SegmentKeys | null): KeyIndex {
  const positions = [0];
  const entriesOf = (names: Iterable<string> = []): KeyIndex['puts'] =>
    Array.from(names, (key) => [key, positions]);
  const [puts, deletes] = [entriesOf(keys?.put), entriesOf(keys?.delete)];
  return { version: 1, segments: [{ name, bytes: 0, isIndexed: keys !== null }], puts, deletes };
}

const kinds = ['puts', 'deletes'] as const;

/** In a burst, most keys are in one segment. Its position then needs no array. */
type PositionsByKey = Map<string, number | readonly number[]>;

function listOf(positions: number | readonly number[] = []): readonly number[] {
  return typeof positions === 'number' ? [positions] : positions;
}

function lazyEntriesOf(keys: PositionsByKey): Iterable<Entry> {
  return {
    *[Symbol.iterator]() {
      for (const [key, positions] of keys) yield [key, listOf(positions)];
    },
  };
}

/** Combines indexes in bounded memory. */
export class IndexBuilder {
  readonly #segments: KeyIndex['segments'] = [];
  readonly #keys: Record<'puts' | 'deletes', PositionsByKey> = {
    puts: new Map(),
    deletes: new Map(),
  };
  #sizeBytes = 0;

  /** If the keys of `index` do not fit, its segments are added as not indexed. */
  add(index: KeyIndex): void {
    const sizeBytes = this.#sizeBytes + this.#growthBytes(index);
    const fits = sizeBytes <= maxIndexBytes;
    const offset = this.#segments.length;
    for (const segment of index.segments) {
      this.#segments.push({ ...segment, isIndexed: fits && segment.isIndexed });
    }
    if (!fits) return;
    this.#sizeBytes = sizeBytes;
    for (const kind of kinds) {
      for (const [key, positions] of index[kind]) {
        const all = listOf(this.#keys[kind].get(key)).concat(positions.map((at) => at + offset));
        this.#keys[kind].set(key, all.length === 1 ? (all[0] ?? all) : all);
      }
    }
  }

  get index(): LazyKeyIndex {
    const [puts, deletes] = [lazyEntriesOf(this.#keys.puts), lazyEntriesOf(this.#keys.deletes)];
    return { version: 1, segments: this.#segments, puts, deletes };
  }

  #growthBytes(index: KeyIndex): number {
    let bytes = 0;
    for (const kind of kinds) {
      for (const [key, positions] of index[kind]) {
        if (!this.#keys[kind].has(key)) bytes += key.length + entryBytes;
        bytes += positions.length * positionBytes;
      }
    }
    return bytes;
  }
}
