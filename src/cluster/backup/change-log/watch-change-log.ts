import { defectOf } from '../../../../machines/backup/defects.ts';
import type { StoredChanges } from '../../../../machines/backup/snapshot-facts.ts';
import { isE2dEntry } from '../../../../machines/backup/snapshot-order.ts';
import type { SnapshotRecord } from '../../../../machines/backup/snapshot-record.ts';
import type { Bounds } from '../../../adapters/object-stores/object-store.ts';
import type { Clock } from '../../../base/clock/clock.ts';
import { pause } from '../../../base/clock/pause.ts';
import type { Listing } from '../listing/read-catalogue.ts';
import type { StoreView } from '../open-snapshots.ts';
import { ChangeLogEndedError, missingSegmentError } from './change-log-end.ts';
import { listChangeLog } from './segments/change-log-layout.ts';

const checkIntervalMs = 60_000;
/** Listing a day of segments takes about twenty requests. */
const listIntervalMs = 3_600_000;

interface WatchedChangeLog extends StoreView {
  readonly snapshotId: string;
  /** Returns the last revision known to be stored; null while the snapshot is being uploaded. */
  readonly storedRevision: () => number | null;
  /** When the segments were last listed, on the monotonic clock. It persists across watches. */
  listedMs: number;
}

/**
 * S24: throws `ChangeLogEndedError` when new changes would no longer be restorable, because the
 * base snapshot is missing or failed its restore test, or because segments are missing.
 */
export async function watchChangeLog(
  log: WatchedChangeLog,
  { clock, signal }: Bounds & { readonly clock: Clock },
): Promise<never> {
  const { catalogue, keys, snapshotId, storedRevision } = log;
  const check = async (stored: number): Promise<void> => {
    try {
      const listing = await catalogue.list({ signal, isLatestEnough: true });
      const record = requireBaseSnapshot(listing, snapshotId);
      if (clock.nowMs() - log.listedMs < listIntervalMs) return;
      const { end } = await listChangeLog(catalogue.store.objects, record, { keys, signal });
      if (end.revision < stored) throw missingSegmentError(end.revision);
      log.listedMs = clock.nowMs();
    } catch (error) {
      // S1: a backup store error does not show that anything is missing. The uploader reports it.
      if (error instanceof ChangeLogEndedError) throw error;
    }
  };
  for (;;) {
    // Read this before the pause, because new objects may take time to appear in a listing.
    const stored = storedRevision();
    await pause(checkIntervalMs, clock, signal);
    // A listing that overlaps a removal shows only part of it, so a second one names the cause.
    if (stored !== null) await check(stored).catch(() => check(stored));
  }
}

/** Throws `ChangeLogEndedError` if a change log has lost its snapshot, or any segment. */
export async function requireUnbrokenLog(
  { catalogue, keys }: StoreView,
  { snapshotId, revision }: Pick<StoredChanges, 'snapshotId' | 'revision'>,
  { signal }: Bounds,
): Promise<void> {
  const record = requireBaseSnapshot(await catalogue.list({ signal }), snapshotId);
  const { breaks, end } = await listChangeLog(catalogue.store.objects, record, { keys, signal });
  const hasGap = breaks.some(({ kind }) => kind === 'missing');
  if (hasGap || end.revision < revision) throw missingSegmentError(end.revision);
}

/**
 * Returns the base snapshot of a change log. Throws `ChangeLogEndedError` if the log would be
 * unusable.
 */
export function requireBaseSnapshot(
  { entries }: Pick<Listing, 'entries'>,
  snapshotId: string,
): SnapshotRecord {
  const entry = entries.filter(isE2dEntry).find(({ id }) => id === snapshotId);
  if (entry === undefined)
    throw new ChangeLogEndedError('its snapshot is missing from the backup store', 0);
  if (defectOf(entry) !== null) throw new ChangeLogEndedError('its snapshot cannot be restored', 0);
  if (entry.proof?.withoutChanges === undefined) return entry.record;
  throw new ChangeLogEndedError('it failed its restore test', entry.record.revision);
}
