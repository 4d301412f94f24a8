import { randomUUID } from 'node:crypto';
import type { Bounds, ObjectStore } from './object-store.ts';

const writers = 4;

/**
 * Checks whether the service lets only one of several concurrent writers create a key. Rejects with
 * the backup store's error if the check cannot run. The writers race for a new key at the root,
 * where every version of e2d ignores unknown objects. The object is deleted afterwards, if the
 * backup store allows it.
 */
export async function hasConditionalWrites(objects: ObjectStore, bounds: Bounds): Promise<boolean> {
  if (objects.probeCondition === undefined) return true;
  const key = `e2d.probe-${randomUUID()}`;
  try {
    return await hasOneWinner(objects, key, bounds);
  } finally {
    await objects.remove(key, bounds).catch(() => undefined);
  }
}

/** Runs the race of `hasConditionalWrites` on an unused key, which the caller must delete. */
export async function hasOneWinner(
  objects: ObjectStore,
  key: string,
  bounds: Bounds,
): Promise<boolean> {
  const probe = objects.probeCondition?.bind(objects);
  if (probe === undefined) return true;
  const results = await Promise.allSettled(
    Array.from({ length: writers }, () => probe(key, bounds)),
  );
  let refused = 0;
  for (const result of results) {
    if (result.status === 'rejected') throw result.reason;
    if (result.value === 'refused') refused += 1;
  }
  // The winner is refused too if its response was lost and it tried again.
  return refused >= writers - 1;
}
