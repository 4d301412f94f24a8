import { randomUUID } from 'node:crypto';
import { z } from 'zod';
import type { Bounds, ObjectStore } from '../../../adapters/object-stores/object-store.ts';
import { jsonBody } from '../../../adapters/object-stores/source.ts';
import { isAlreadyExistsError } from '../../../adapters/object-stores/store-error.ts';

/**
 * The marker file at the root of every backup store that e2d has written to. A location without the
 * expected marker is not that backup store. Usually it is the mount point of an unmounted disk.
 */
export const STORE_MARKER_FILE = 'e2d.store.json';

export const storeMarkerSchema = z.object({ version: z.literal(1), id: z.string().min(1) });

export type StoreMarker = Readonly<z.infer<typeof storeMarkerSchema>>;

/**
 * Writes the marker to a backup store that has none. Pass `id` to recreate a previous marker.
 * Returns the ID, or null if another e2d wrote a marker first.
 */
export async function markStore(
  objects: ObjectStore,
  bounds: Bounds,
  id: string = randomUUID(),
): Promise<string | null> {
  const marker: StoreMarker = { version: 1, id };
  try {
    await objects.create(STORE_MARKER_FILE, jsonBody(marker), bounds);
    return marker.id;
  } catch (error) {
    if (isAlreadyExistsError(error)) return null;
    throw error;
  }
}
