import type { History, Moment } from '../../../machines/snapshots/moment.ts';
import type { SnapshotEntry } from '../../../machines/snapshots/snapshot-entry.ts';
import { nameOfMoment, parseMomentName } from '../../../machines/snapshots/snapshot-id.ts';
import { E2dError } from '../../errors/e2d-error.ts';
import type { OpenSnapshots } from '../../node/snapshots/open-snapshots.ts';
import { bestWay, type Way, wholeWay } from '../../node/snapshots/ways-to-moment.ts';
import { findEntry, historyAt, historyIn } from '../../snapshots/catalogue/find.ts';
import { readChain } from '../../snapshots/chain/read-chain.ts';
import type { Invocation } from '../command.ts';
import { momentOf } from '../snapshot/moment-of.ts';
import { refused } from './refusals.ts';

interface Content {
  readonly entries: readonly SnapshotEntry[];
  /** The lineage of the cluster; null where none is known. */
  readonly lineage: string | null;
  readonly snapshots: OpenSnapshots;
  readonly signal: AbortSignal;
}

interface ChosenMoment {
  /** The full snapshot. */
  readonly entry: SnapshotEntry;
  /** The same as it is with the changes after it that are wanted, under the name of that moment. */
  readonly shown: SnapshotEntry;
  /** When the last of these changes was seen, to a few seconds; absent where there are none. */
  readonly changedAtMs?: number;
  /** The last revision of all that are stored after the snapshot; absent where it is not known. */
  readonly storedUpTo?: number;
}

/**
 * Returns what an operator names: a snapshot, and the moment to go to from there; null when it is
 * wanted alone. `latest` is the newest moment that the store leads to. Throws
 * `E2D_SNAPSHOT_UNKNOWN`.
 */
export function namedIn(
  entries: readonly SnapshotEntry[],
  argument: string,
  { flagged, lineage }: { readonly flagged: Moment | null; readonly lineage: string | null },
): { readonly entry: SnapshotEntry; readonly moment: Moment | null; readonly history: History } {
  const { id, revision } = parseMomentName(argument);
  const entry = findEntry(entries, id, lineage);
  const isLatest = id === 'latest';
  const named: Moment | null = revision === null ? null : { kind: 'revision', revision };
  const latest: Moment | null = isLatest && entry.kind === 'e2d' ? { kind: 'latest' } : null;
  const moment = flagged ?? named ?? latest;
  const history = isLatest
    ? historyAt(moment ?? { kind: 'latest' }, entries, lineage)
    : { lineage: null, order: [{ entry }] };
  return { entry, moment, history };
}

/**
 * Finds the snapshot, or the moment after one, that an operator names by an argument, or by the
 * flags for moments. Throws `E2D_RESTORE_REFUSED` when nothing is named, `E2D_SNAPSHOT_UNKNOWN` and
 * `E2D_CHAIN_BROKEN`.
 */
export async function chosenMoment(
  invocation: Invocation,
  { entries, lineage, snapshots, signal }: Content,
): Promise<ChosenMoment> {
  const flagged = momentOf(invocation);
  const argument = invocation.argument ?? (flagged === null ? undefined : 'latest');
  if (argument === undefined) {
    throw refused(
      'No snapshot is named.',
      'Give its ID, or "latest"; "e2d snapshot list" shows them.',
    );
  }
  const { entry, moment, history } = namedIn(entries, argument, { flagged, lineage });
  if (moment === null) return { entry, shown: entry };
  const way = await wholeWay(moment, history, { snapshots, signal });
  if (moment.kind === 'time' && way.chain.segments.length === 0) {
    const { id, takenAt } = way.entry;
    invocation.terminal.err(
      `Warning: no changes are stored after snapshot ${id}: whatever was written between ${takenAt} and that time is not in it.\n`,
    );
  }
  return momentOn(way, { snapshots, signal });
}

async function momentOn(
  way: Way,
  parts: Pick<Content, 'snapshots' | 'signal'>,
): Promise<ChosenMoment> {
  const { entry, to, chain } = way;
  const storedUpTo = chain.last;
  if (to <= entry.record.revision) return { entry, shown: entry, storedUpTo };
  const record = { ...entry.record, revision: to };
  const shown = { ...entry, id: nameOfMoment(entry.id, to), record };
  return { entry, shown, storedUpTo, changedAtMs: await changedAt(way, parts) };
}

/** Returns when the last wanted change was seen: a segment's name tells that of its own last. */
async function changedAt(
  { chain, to }: Way,
  { snapshots, signal }: Pick<Content, 'snapshots' | 'signal'>,
): Promise<number> {
  const segment = chain.segments.find(({ last }) => last >= to);
  let seenMs = segment?.seenMs ?? 0;
  if (segment?.last === to) return seenMs;
  const { objects } = snapshots.catalogue.store;
  const reading = { signal, from: segment, to };
  for await (const { seen } of readChain(objects, chain, reading)) seenMs = seen.toMs;
  return seenMs;
}

/**
 * Returns the content of a store with its newest snapshot as it is with all changes after it. Where
 * that cannot be told, `onProblem` gets the reason, and the snapshot stays alone.
 */
export async function withLastChanges(
  { entries, lineage, ...parts }: Content,
  onProblem: (sentence: string) => void,
): Promise<readonly SnapshotEntry[]> {
  if (!entries.some(({ kind }) => kind === 'e2d')) return entries;
  try {
    const way = await bestWay({ kind: 'latest' }, historyIn(entries, lineage), parts);
    const newest = await momentOn(way, parts);
    return entries.map((entry) => (entry === newest.entry ? newest.shown : entry));
  } catch (problem) {
    parts.signal.throwIfAborted();
    if (!(problem instanceof E2dError)) throw problem;
    onProblem(problem.message);
    return entries;
  }
}
