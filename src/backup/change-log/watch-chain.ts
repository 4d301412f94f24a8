import { defectOf } from '../../../machines/backup/defects.ts';
import { isE2dEntry } from '../../../machines/backup/snapshot-order.ts';
import type { SnapshotRecord } from '../../../machines/backup/snapshot-record.ts';
import type { Clock } from '../../clock/clock.ts';
import { pause } from '../../clock/pause.ts';
import type { Listing } from '../catalogue/read-catalogue.ts';
import { listChain } from '../chain/stored-chain.ts';
import type { StoreView } from '../snapshots/open-snapshots.ts';
import type { Bounds } from '../store/object-store.ts';
import { ChainEnd } from './chain-end.ts';

const lookEveryMs = 60_000;
/** Listing a day of segments takes about twenty requests. */
const listEveryMs = 3_600_000;

interface WatchedChain extends StoreView {
  readonly snapshotId: string;
  /** Returns the last revision known to be stored; null while the snapshot is being uploaded. */
  readonly storedRevision: () => number | null;
  /** When the segments were last listed, on the monotonic clock. It persists across watches. */
  listedMs: number;
}

/**
 * S24: throws `ChainEnd` when new changes would no longer be restorable, because the base snapshot
 * is missing or failed its restore test, or because segments are missing.
 */
export async function watchChain(
  chain: WatchedChain,
  { clock, signal }: Bounds & { readonly clock: Clock },
): Promise<never> {
  const { catalogue, keys, snapshotId, storedRevision } = chain;
  for (;;) {
    // Read this before the pause, because new objects may take time to appear in a listing.
    const stored = storedRevision();
    await pause(lookEveryMs, clock, signal);
    if (stored === null) continue;
    try {
      const record = baseIn(await catalogue.list({ signal, isLatestEnough: true }), snapshotId);
      if (clock.nowMs() - chain.listedMs < listEveryMs) continue;
      const { end } = await listChain(catalogue.store.objects, record, { keys, signal });
      chain.listedMs = clock.nowMs();
      if (end.revision >= stored) continue;
      throw new ChainEnd(`the segment after revision ${end.revision} is missing`, end.revision);
    } catch (problem) {
      // S1: a backup store error does not show that anything is missing. The uploader reports it.
      if (problem instanceof ChainEnd) throw problem;
    }
  }
}

/** Returns the base snapshot of a change log. Throws `ChainEnd` if the log would be unusable. */
export function baseIn({ entries }: Pick<Listing, 'entries'>, snapshotId: string): SnapshotRecord {
  const entry = entries.filter(isE2dEntry).find(({ id }) => id === snapshotId);
  if (entry === undefined) throw new ChainEnd('its snapshot is missing from the backup store', 0);
  if (defectOf(entry) !== null) throw new ChainEnd('its snapshot cannot be restored', 0);
  if (entry.proof?.withoutChanges === undefined) return entry.record;
  throw new ChainEnd('it failed its restore test', entry.record.revision);
}
