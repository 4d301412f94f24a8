import { newestToContinue, type Past } from '../../../machines/snapshots/past.ts';
import type { SnapshotRecord } from '../../../machines/snapshots/snapshot-record.ts';
import type { Clock } from '../../clock/clock.ts';
import { listChain } from '../../snapshots/chain/stored-chain.ts';
import type { Bounds } from '../../snapshots/store/object-store.ts';
import type { OpenSnapshots, StoreView } from '../snapshots/open-snapshots.ts';

interface Continuing extends Bounds {
  readonly snapshots: StoreView & Pick<OpenSnapshots, 'config'>;
  readonly clock: Clock;
}

/**
 * Finds the snapshot behind which a node that takes the changes over may go on, and when it was
 * taken by this node's monotonic clock; null where another one has to be taken. S6: only a segment
 * can be compared with etcd. A snapshot without any may be of a history that was rolled back since.
 */
export async function continueBehind(
  past: Past,
  now: Parameters<typeof newestToContinue>[1],
  { snapshots: { catalogue, keys, config }, clock, signal }: Continuing,
): Promise<{ readonly record: SnapshotRecord; readonly atMs: number } | null> {
  const nowMs = clock.wallTime().getTime();
  const record = newestToContinue(past, now, { nowMs, withinMs: config.fullIntervalMs });
  if (record === null) return null;
  const atMs = clock.nowMs() - Math.max(0, nowMs - Date.parse(record.takenAt));
  const { segments } = await listChain(catalogue.store.objects, record, { keys, signal });
  return segments.length === 0 ? null : { record, atMs };
}
