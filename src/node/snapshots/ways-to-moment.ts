import type { ChainBreak } from '../../../machines/snapshots/chain.ts';
import {
  basesOf,
  type History,
  type Moment,
  momentInWords,
  nextAfter,
} from '../../../machines/snapshots/moment.ts';
import { type E2dEntry, takenAtMs } from '../../../machines/snapshots/snapshot-order.ts';
import { E2dError } from '../../errors/e2d-error.ts';
import { listLatestChains } from '../../snapshots/chain/chain-folders.ts';
import { readChain } from '../../snapshots/chain/read-chain.ts';
import { chainOf, type StoredChain } from '../../snapshots/chain/stored-chain.ts';
import type { Bounds } from '../../snapshots/store/object-store.ts';
import type { StoreView } from './open-snapshots.ts';

/** A full snapshot, and the changes after it that lead to a moment. */
export interface Way {
  readonly entry: E2dEntry;
  readonly chain: StoredChain;
  /** The last revision that is wanted. */
  readonly to: number;
  /** What is stored beyond the latest moment, and cannot be reached; else absent. */
  readonly obstacles?: readonly ChainBreak[];
}

interface Searching extends Bounds {
  readonly snapshots: StoreView;
  /** The words before a revision by which a person names it; `--to-revision` by default. */
  readonly flag?: string;
}

/**
 * Yields the ways to a moment, the best first. Only names are read, and for a time the changes
 * about then.
 *
 * Throws `E2D_CHAIN_BROKEN` after the last way, with the newest revision that can be reached.
 */
export async function* waysTo(
  moment: Moment,
  history: History,
  searching: Searching,
): AsyncGenerator<Way> {
  const bases = basesOf(moment, history);
  const ways = await waysFrom(bases, searching);
  const furthest = furthestFirst(ways);
  let breaks = ways.flatMap(({ chain }) => chain.breaks);
  if (moment.kind === 'latest') {
    for (const way of furthest) yield toItsEnd(way, ways, history);
  } else if (moment.kind === 'revision') {
    const { revision: to } = moment;
    for (const way of ways.filter((one) => one.to >= to)) yield { ...way, to };
  } else {
    const { timeMs } = moment;
    const next = bases[0] === undefined ? null : nextAfter(bases[0], history);
    if (next === null) refuseInBetween(timeMs, furthest, history);
    const reaching = waysReaching(timeMs, furthest, next);
    for (const way of reaching.ways) {
      yield { ...way, to: await revisionAt(timeMs, way, searching) };
    }
    breaks = [...reaching.missing];
  }
  throw unreachable(moment, furthest[0], { breaks, flag: searching.flag });
}

/** Returns the first of `waysTo`, and throws as that does. */
export async function bestWay(
  moment: Moment,
  history: History,
  searching: Searching,
): Promise<Way> {
  for await (const way of waysTo(moment, history, searching)) return way;
  throw new Error('the ways to a moment end with an error');
}

/**
 * As `bestWay`, and throws `E2D_CHAIN_BROKEN` where the latest moment lies behind a gap. S1: the
 * store may still be being copied, and whoever gives up what lies there says so.
 */
export async function wholeWay(
  moment: Moment,
  history: History,
  searching: Searching,
): Promise<Way> {
  const way = await bestWay(moment, history, searching);
  if (way.obstacles === undefined) return way;
  throw unreachable(moment, way, { breaks: way.obstacles, flag: searching.flag });
}

/**
 * Throws `E2D_CHAIN_BROKEN` for a time after all that is stored of a history, when the cluster may
 * have gone back already: then it was in one state or the other. A lost cluster that went on from
 * its last change was in the same state all the time.
 */
function refuseInBetween(timeMs: number, furthest: readonly Way[], history: History): void {
  const [way] = furthest;
  const { heir } = history;
  if (way === undefined || heir === undefined) return;
  const seen = furthest.flatMap(({ entry, chain }) => {
    return [takenAtMs(entry), chain.segments.at(-1)?.seenMs ?? 0];
  });
  // Both have whole seconds.
  if (Math.max(...seen) + 1_000 > timeMs) return;
  const { parent, trigger, revision, lineage } = heir.record;
  const isOrdered = parent?.replaces !== undefined || parent?.isByHand === true;
  const tookUp = parent?.lineage === history.lineage && parent.revision >= way.to && !isOrdered;
  const isFirst = trigger === 'after-restore' && takenAtMs(heir) > timeMs;
  if (tookUp && isFirst && lineage !== history.lineage) return;
  const time = momentInWords({ kind: 'time', timeMs });
  throw new E2dError(
    `What is stored does not tell how the cluster was at ${time}: it went back about then. ` +
      `Before, it was at revision ${way.to} (snapshot ${way.entry.id}); ` +
      `afterwards, at revision ${revision} (snapshot ${heir.id}).`,
    { code: 'E2D_CHAIN_BROKEN', remedy: 'Name the one of the two that is meant.' },
  );
}

function toItsEnd(way: Way, ways: readonly Way[], { lineage }: History): Way {
  const { record } = way.entry;
  // A cluster that was restored has left the rest of the lineage before it behind.
  if (record.lineage !== lineage) return { ...way, to: record.revision };
  const ahead = breaksAfter(way.to, ways);
  return ahead.length === 0 ? way : { ...way, obstacles: ahead };
}

/**
 * Finds the ways to a time, and what is known to be missing: what was written between the last
 * stored change and the next snapshot may have been there by then.
 */
function waysReaching(
  timeMs: number,
  furthest: readonly Way[],
  next: E2dEntry | null,
): { readonly ways: readonly Way[]; readonly missing: readonly ChainBreak[] } {
  const covering = furthest.filter(({ chain }) => (chain.segments.at(-1)?.seenMs ?? 0) >= timeMs);
  if (covering.length > 0) return { ways: covering, missing: [] };
  const end = furthest[0]?.to ?? 0;
  const [from, to] = [end + 1, next?.record.revision ?? 0];
  const missing = to > end ? [{ kind: 'missing' as const, from, to }] : breaksAfter(end, furthest);
  return { ways: missing.length > 0 ? [] : furthest.filter((way) => way.to === end), missing };
}

/**
 * Returns the ways to the end of what is stored: from the first of these snapshots, which are of
 * one history, and from the latest of the others that have changes after them.
 */
export async function waysFrom(
  bases: readonly E2dEntry[],
  { snapshots: { keys, catalogue }, signal }: Searching,
): Promise<readonly Way[]> {
  const users = bases[0]?.record.usersMark;
  const fits = ({ record: { encryptionKeyId: id, usersMark = users } }: E2dEntry) =>
    // No change tells of users, and the newest snapshot may have others.
    (id === null || keys.some((key) => key.id === id)) && usersMark === (users ?? usersMark);
  const usable = bases.filter((entry, place) => place === 0 || fits(entry));
  const records = usable.map(({ record }) => record);
  const found = await listLatestChains(catalogue.store.objects, records, { signal });
  return usable
    .filter(({ id }, place) => place === 0 || found.has(id))
    .map((entry) => {
      const chain = chainOf(entry.record, found.get(entry.id) ?? [], keys);
      return { entry, chain, to: chain.end.revision };
    });
}

/** Sorts ways: the one comes first that leads furthest, and of several the newest snapshot. */
export function furthestFirst(ways: readonly Way[]): readonly Way[] {
  return [...ways].sort((a, b) => b.to - a.to);
}

/** Finds the last revision that was there at a time for certain. */
async function revisionAt(
  timeMs: number,
  { chain }: Way,
  { snapshots, signal }: Searching,
): Promise<number> {
  // The name of a segment has whole seconds.
  const from = chain.segments.find(({ seenMs }) => seenMs + 1_000 > timeMs);
  if (from === undefined) return chain.end.revision;
  const beyond = chain.segments.find(({ last, seenMs }) => last >= from.last && seenMs > timeMs);
  const reading = { signal, from, to: beyond?.last ?? chain.end.revision };
  let last = from.first - 1;
  for await (const change of readChain(snapshots.catalogue.store.objects, chain, reading)) {
    if (change.seen.toMs <= timeMs) last = change.revision;
  }
  return last;
}

/** Returns the error for a moment that even the best way does not lead to. */
export function unreachable(
  moment: Moment,
  furthest: Way | undefined,
  {
    breaks = furthest?.chain.breaks ?? [],
    flag = '--to-revision',
  }: { readonly breaks?: readonly ChainBreak[]; readonly flag?: string | undefined } = {},
): E2dError {
  const what = momentInWords(moment);
  if (furthest === undefined) {
    return new E2dError(`The store has no snapshot from before ${what}.`, {
      code: 'E2D_SNAPSHOT_UNKNOWN',
      remedy: '"e2d snapshot list" shows the snapshots that there are; any later moment will do.',
    });
  }
  const { entry, to } = furthest;
  const why = breaksInWords(breaks);
  return new E2dError(
    `What is stored does not lead to ${what}${why === '' ? '' : `: ${why}`}. ` +
      `From snapshot ${entry.id} it leads to revision ${to}.`,
    {
      code: 'E2D_CHAIN_BROKEN',
      remedy: `Go to the newest moment that can be reached, with ${flag} ${to}.`,
    },
  );
}

/** Returns what keeps from all that is stored after a revision; empty where nothing is. */
export function breaksAfter(end: number, ways: readonly Way[]): readonly ChainBreak[] {
  return ways.flatMap(({ chain: { last, breaks } }): readonly ChainBreak[] => {
    if (last <= end) return [];
    const ahead = breaks.filter(({ to }) => to > end);
    return ahead.length > 0 ? ahead : [{ kind: 'missing', from: end + 1, to: last }];
  });
}

export function breaksInWords(breaks: readonly ChainBreak[]): string {
  return breaks.map(breakInWords).join(', ');
}

function breakInWords({ kind, from, to }: ChainBreak): string {
  const which = from === to ? `revision ${from}` : `revisions ${from} to ${to}`;
  return kind === 'missing' ? `${which} missing` : `${which} of another history`;
}
