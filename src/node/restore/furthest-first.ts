import type { SnapshotEntry } from '../../../machines/snapshots/snapshot-entry.ts';
import { isE2dEntry, latestHistory } from '../../../machines/snapshots/snapshot-order.ts';
import type { Listing } from '../../snapshots/catalogue/read-catalogue.ts';
import type { Bounds } from '../../snapshots/store/object-store.ts';
import type { StoreView } from '../snapshots/open-snapshots.ts';
import type { Seeker } from '../snapshots/read-store.ts';
import {
  breaksAfter,
  furthestFirst as sorted,
  unreachable,
  waysFrom,
} from '../snapshots/ways-to-moment.ts';
import { leftBy } from './fetch-into-staging.ts';

interface Searching extends Bounds {
  readonly snapshots: StoreView;
  readonly listing: Pick<Listing, 'entries'>;
  readonly seeker: Seeker;
}

/**
 * Puts the snapshot first from which the stored changes lead furthest: changes may go on for a day
 * behind one, whatever others are taken then. S1: throws `E2D_CHAIN_BROKEN` where none leads to all
 * that is stored: the store may still be being copied, and only an operator says how far to go.
 */
export async function furthestFirst(
  candidates: readonly SnapshotEntry[],
  { listing, seeker, ...searching }: Searching,
): Promise<readonly SnapshotEntry[]> {
  if (candidates[0]?.kind !== 'e2d') return candidates;
  const latest = latestHistory(candidates.filter(isE2dEntry));
  const ways = (await waysFrom(latest, searching)).map((way) => {
    const atMost = leftBy(way.entry, { listing, seeker }) ?? Number.POSITIVE_INFINITY;
    const chain = { ...way.chain, last: Math.min(way.chain.last, atMost) };
    return { ...way, chain, to: Math.min(way.to, atMost) };
  });
  const [first] = sorted(ways);
  if (first === undefined) return candidates;
  const breaks = breaksAfter(first.to, ways);
  if (breaks.length > 0) throw unreachable({ kind: 'latest' }, first, { breaks });
  return [first.entry, ...candidates.filter((entry) => entry !== first.entry)];
}
