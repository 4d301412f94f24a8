import type { Segment, StoredRevision } from '../../../machines/snapshots/chain.ts';
import { basesOf, type History, type Moment, soundIn } from '../../../machines/snapshots/moment.ts';
import { type E2dEntry, takenAtMs } from '../../../machines/snapshots/snapshot-order.ts';
import { readChain } from '../../snapshots/chain/read-chain.ts';
import { listChain } from '../../snapshots/chain/stored-chain.ts';
import type { Bounds } from '../../snapshots/store/object-store.ts';
import type { OpenSnapshots } from './open-snapshots.ts';
import { unreachable } from './ways-to-moment.ts';

/** A stored change, or the revisions that are not stored, or lie behind such ones. */
type Step =
  | { readonly kind: 'change'; readonly change: StoredRevision }
  | { readonly kind: 'gap'; readonly from: number; readonly to: number };

/** The cluster went back: what follows comes after this snapshot, the first since then. */
interface Return {
  readonly kind: 'return';
  readonly heir: E2dEntry;
}

interface Searching extends Bounds {
  readonly snapshots: OpenSnapshots;
}

/**
 * Yields all changes after a moment that the cluster has lived, in order: those of the first of
 * these histories, then those of the next, and between them where it went back.
 */
export async function* changesThrough(
  since: Moment,
  oldestFirst: readonly History[],
  searching: Searching,
): AsyncGenerator<Step | Return> {
  for (const [place, history] of oldestFirst.entries()) {
    const { heir } = history;
    const start = soundIn(history).at(-1);
    const first: Moment = { kind: 'revision', revision: start?.record.revision ?? 0 };
    const steps = start && changesSince(place === 0 ? since : first, history, searching);
    for await (const step of steps ?? []) {
      // The cluster may be a copy, and its original has gone on.
      const isOfOriginal =
        heir && step.kind === 'change' && step.change.seen.fromMs >= takenAtMs(heir) + 1_000;
      if (isOfOriginal) break;
      yield step;
    }
    if (heir !== undefined) yield { kind: 'return', heir };
  }
}

/**
 * Yields all changes after a moment, in order, as far as they are stored: of one full snapshot
 * after the other, in one lineage. From `latest` on these are the changes after the newest
 * snapshot.
 */
export async function* changesSince(
  since: Moment,
  history: History,
  { snapshots, signal }: Searching,
): AsyncGenerator<Step> {
  const [first] = basesOf(since, history);
  if (first === undefined) throw unreachable(since, undefined);
  const { keys, catalogue } = snapshots;
  const { objects } = catalogue.store;
  let later = laterThan(first, history);
  let last = since.kind === 'revision' ? since.revision : first.record.revision;
  for (let base: E2dEntry | undefined = first; base !== undefined; ) {
    const chain = await listChain(objects, base.record, { keys, signal });
    const isWanted = ({ last: end, seenMs }: Segment) =>
      end > last && (since.kind !== 'time' || seenMs + 1_000 > since.timeMs);
    const from = chain.segments.find(isWanted) ?? chain.segments.at(-1);
    for await (const change of readChain(objects, chain, { signal, from })) {
      if (change.revision <= last) continue;
      last = change.revision;
      const isLater = since.kind !== 'time' || change.seen.toMs > since.timeMs;
      if (isLater) yield { kind: 'change', change };
    }
    const reached = last;
    const next: E2dEntry | undefined =
      later.findLast(({ record }) => record.revision <= reached) ?? later[0];
    if (next !== undefined && next.record.revision > last) {
      yield { kind: 'gap', from: last + 1, to: next.record.revision };
      last = next.record.revision;
    }
    if (next === undefined && chain.last > last)
      yield { kind: 'gap', from: last + 1, to: chain.last };
    later = next === undefined ? [] : later.slice(later.indexOf(next) + 1);
    base = next;
  }
}

/** The snapshots of the same lineage that were taken after this one, the oldest first. */
function laterThan(first: E2dEntry, history: History): readonly E2dEntry[] {
  const all = soundIn(history);
  const newer = all.slice(0, all.indexOf(first));
  return newer.filter(({ record }) => record.lineage === first.record.lineage).reverse();
}
