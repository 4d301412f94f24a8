import { hash } from 'node:crypto';
import { tmpdir } from 'node:os';
import { setImmediate } from 'node:timers/promises';
import type {
  StoredEvent,
  StoredRevision,
} from '../../../../machines/backup/change-log-segments.ts';
import { pageHeaderBytes } from '../../../adapters/etcd/data-dir/bolt-layout.ts';
import { readLeaf, type ScannedPage } from '../../../adapters/etcd/data-dir/bolt-scan.ts';
import { BoltStream } from '../../../adapters/etcd/data-dir/bolt-stream.ts';
import { InvalidDatabase } from '../../../adapters/etcd/data-dir/bolt-tree.ts';
import { isRecord, RecordReader } from '../../../adapters/etcd/data-dir/database-records.ts';
import type { Bounds } from '../../../adapters/object-stores/object-store.ts';
import { contentOffset, eventWords, nameOffset, pushHash } from '../digests/hashed-event.ts';
import { hashedEventsOf } from '../digests/scan-database.ts';
import { SpilledWords } from '../digests/spilled-words.ts';
import { Words } from '../digests/words.ts';
import { latin1Of } from './key-selection.ts';

/** A member's database, or a history in the backup. */
export interface KeySource {
  /**
   * For a member, its revision before the first source was read. For a history, its last one. A key
   * that was written later is an ordinary write, and no difference.
   */
  readonly revision: number;
  /** It may be read twice. */
  database(): AsyncIterable<Uint8Array>;
  /** Only a history has these. They follow its database. */
  changes?(): AsyncIterable<StoredRevision>;
}

export interface KeyState {
  /** Two sources have the same value if they have the same mark. */
  readonly mark: number;
  readonly revision: number;
  value?: Buffer;
}

/** Null if the source lacks the key, and `later` if it was written after that history had ended. */
export type Held = KeyState | null | 'later';

export interface DifferingKeys {
  /** Up to `limit` keys, in latin1 and in order, with what each source has. */
  readonly keys: readonly { readonly key: string; readonly held: readonly Held[] }[];
  /** How many keys are missing somewhere, or have different values. */
  readonly count: number;
  /** How many differ only in their revision, as all keys do that follow a skipped write. */
  readonly renumbered: number;
  /** For each source, whether all its values are those of the last source. */
  readonly isLikeLast: readonly boolean[];
}

interface Query extends Bounds {
  readonly limit: number;
  readonly withValues: boolean;
}

/** Only the keys of one partition are in memory at a time. The others wait in temporary files. */
const partitionCount = 32;
/** The source's index, and three wide numbers: the name's mark, the revision and the value's mark. */
const rowWords = 7;

/**
 * Compares the current keys of several databases. It keeps only hashes, so that no secret reaches
 * the disk (S20), and then reads again for the names and values of the keys that it lists.
 */
export async function differingKeys(
  sources: readonly KeySource[],
  query: Query,
): Promise<DifferingKeys> {
  const partitions = Array.from({ length: partitionCount }, () => new SpilledWords(tmpdir()));
  const listed = new Map<number, readonly Held[]>();
  const isLikeLast = sources.map(() => true);
  let [count, renumbered] = [0, 0];
  try {
    for (const [index, source] of sources.entries()) await spill(source, index, partitions, query);
    for (const partition of partitions) {
      for (const [name, versions] of lastVersions(partition, sources.length)) {
        const held = heldBy(sources, versions);
        const compared = held.filter((state) => state !== 'later');
        const differIn = (field: keyof KeyState) =>
          compared.some((state) => state?.[field] !== compared[0]?.[field]);
        if (!differIn('mark')) {
          renumbered += Number(differIn('revision'));
          continue;
        }
        if (++count <= query.limit) listed.set(name, held);
        const last = held.at(-1);
        for (const [index, state] of held.entries())
          isLikeLast[index] &&= last === 'later' || state === 'later' || state?.mark === last?.mark;
      }
      await setImmediate(undefined, { signal: query.signal });
    }
  } finally {
    await Promise.all(partitions.map((partition) => partition.close()));
  }
  return { keys: await withNames(listed, sources, query), count, renumbered, isLikeLast };
}

/** Unlike a digest, this leaves the revisions out of the value's hash. */
function pushEvent(words: Words, revision: number, event: StoredEvent): void {
  words.pushWide(revision);
  pushHash(words, hash('sha256', event.key, 'binary'));
  pushHash(words, event.kind === 'put' ? hash('sha256', event.value, 'binary') : '');
}

/** Shortens a hash to the 53 bits that a number holds. A deletion has 0. */
function markAt(words: Words, at: number): number {
  return (words.get(at) >>> 0) + (words.get(at + 1) >>> 11) * 2 ** 32;
}

async function spill(
  source: KeySource,
  index: number,
  partitions: readonly SpilledWords[],
  { signal }: Bounds,
): Promise<void> {
  const row = new Words();
  const add = async (events: Words) => {
    for (let at = 0; at < events.length; at += eventWords) {
      row.clear();
      row.push(index);
      row.pushWide(markAt(events, at + nameOffset));
      row.pushWide(events.getWide(at));
      row.pushWide(markAt(events, at + contentOffset));
      const partition = partitions[events.get(at + nameOffset + 2) & (partitionCount - 1)];
      partition?.pushAll(row);
      if (partition?.isLarge) await partition.spillIfLarge();
    }
  };
  for await (const events of hashedEventsOf(source.database(), { signal, pushEvent }))
    await add(events);
  const hashed = new Words();
  for await (const { revision, events } of source.changes?.() ?? []) {
    hashed.clear();
    for (const event of events) pushEvent(hashed, revision, event);
    await add(hashed);
  }
}

/** Maps the mark of each name to a revision and a value's mark for each source. */
function lastVersions(rows: SpilledWords, sourceCount: number): Map<number, number[]> {
  const wideAt = (at: number) => (rows.get(at) >>> 0) + rows.get(at + 1) * 2 ** 32;
  const found = new Map<number, number[]>();
  for (let at = 0; at < rows.length; at += rowWords) {
    const [slot, name, revision] = [2 * rows.get(at), wideAt(at + 1), wideAt(at + 3)];
    const versions = found.get(name) ?? new Array<number>(2 * sourceCount).fill(0);
    found.set(name, versions);
    if (revision < (versions[slot] ?? 0)) continue;
    versions[slot] = revision;
    versions[slot + 1] = wideAt(at + 5);
  }
  return found;
}

/** Members number their revisions differently after a skipped write, so each has its own limit. */
function heldBy(sources: readonly KeySource[], versions: readonly number[]): readonly Held[] {
  const revisions = sources.map((_, index) => versions[2 * index] ?? 0);
  if (sources.some(({ revision }, index) => (revisions[index] ?? 0) > revision)) return [];
  return sources.map((source, index) => {
    if (source.changes && revisions.some((one) => one > source.revision)) return 'later';
    const mark = versions[2 * index + 1] ?? 0;
    return mark === 0 ? null : { mark, revision: revisions[index] ?? 0 };
  });
}

async function withNames(
  listed: ReadonlyMap<number, readonly Held[]>,
  sources: readonly KeySource[],
  { withValues }: Query,
): Promise<DifferingKeys['keys']> {
  const names = new Map<number, string>();
  const hashed = new Words();
  for (const [index, source] of sources.entries()) {
    const wanted = new Map(
      [...listed].flatMap(([name, { [index]: state }]) => {
        const isNeeded = state && state !== 'later' && (withValues || !names.has(name));
        return isNeeded ? [[name, state] as const] : [];
      }),
    );
    const visit = (event: StoredEvent) => {
      hashed.clear();
      pushEvent(hashed, 0, event);
      const name = markAt(hashed, nameOffset);
      const state = wanted.get(name);
      if (event.kind !== 'put' || state === undefined) return;
      names.set(name, latin1Of(event.key));
      if (state.mark !== markAt(hashed, contentOffset)) return;
      if (withValues) state.value = Buffer.from(event.value);
      wanted.delete(name);
    };
    await visitEvents(source, visit, () => wanted.size === 0);
  }
  // A key is gone only if clients have deleted it meanwhile, and etcd has compacted it.
  const keys = [...names].map(([name, key]) => ({ key, held: listed.get(name) ?? [] }));
  return keys.sort((a, b) => (a.key < b.key ? -1 : 1));
}

/** Also visits the events in free pages, so the caller must know the hash of what it looks for. */
async function visitEvents(
  source: KeySource,
  visit: (event: StoredEvent) => void,
  isDone: () => boolean,
): Promise<void> {
  if (isDone()) return;
  const record = new RecordReader();
  const visitPage = (page: ScannedPage, isInline = false) => {
    try {
      readLeaf(page, 0, (entry) => {
        if (isRecord(entry)) return visit(record.read(entry).toEvent());
        // A small bucket has its page in its value.
        const [start, end] = [entry.valueStart + pageHeaderBytes, entry.valueEnd];
        if (!isInline && start < end) visitPage({ ...page, start, end }, true);
      });
    } catch (error) {
      // It is a branch, a free page, or another value.
      if (!(error instanceof InvalidDatabase)) throw error;
    }
  };
  const stream = new BoltStream(visitPage);
  for await (const chunk of source.database()) {
    stream.push(chunk);
    if (isDone()) return;
  }
  stream.end();
  for await (const { events } of source.changes?.() ?? []) events.forEach(visit);
}
