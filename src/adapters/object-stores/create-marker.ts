import type { Bounds, ObjectStore } from './object-store.ts';
import { jsonBody } from './source.ts';
import { isAlreadyExistsError } from './store-error.ts';

/** Stores an object whose key is its whole content, unless another writer already has. */
export async function createMarker(
  objects: ObjectStore,
  key: string,
  bounds: Bounds,
): Promise<void> {
  await objects.create(key, jsonBody({}), bounds).catch((error: unknown) => {
    if (!isAlreadyExistsError(error)) throw error;
  });
}
