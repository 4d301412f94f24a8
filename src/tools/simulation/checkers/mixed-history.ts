import type { E2dEntry } from '../../../../machines/backup/snapshot-order.ts';
import type { World } from '../world.ts';
import { segmentsAfterSnapshot } from './change-log.ts';
import { unprovedSegments } from './unproved-segments.ts';

/**
 * S35: returns the keys of the segments that may continue a change log from writes that a revert
 * discarded. They were stored after the revert, and never verified. No cluster had such a history.
 */
export function segmentsOfMixedHistory(entry: E2dEntry, world: World): readonly string[] {
  const { store, etcd } = world;
  if (store === null || world.rollBackCount === 0) return [];
  const segments = segmentsAfterSnapshot(entry, store);
  const hasDiscardedWrites =
    segments.some(([, { closedAtMs }]) => world.isForgotten({ atMs: closedAtMs })) ||
    etcd.acknowledged.some(
      (write) => world.isForgotten(write) && Number(write.revision) <= entry.record.revision,
    );
  if (!hasDiscardedWrites) return [];
  const unproved = unprovedSegments(store);
  return segments
    .filter(([key, { closedAtMs }]) => unproved.has(key) && world.wasRolledBackBy(closedAtMs))
    .map(([key]) => key);
}
