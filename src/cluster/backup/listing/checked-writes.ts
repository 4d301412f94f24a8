import type { Bounds, ObjectStore } from '../../../adapters/object-stores/object-store.ts';

/**
 * Runs `check` before each write, so that a wrong location gets nothing. Runs it again afterwards,
 * so that a write does not count as stored if the location changed in between.
 */
export function withCheckedWrites(
  objects: ObjectStore,
  check: (bounds: Bounds) => Promise<void>,
): ObjectStore {
  const checked = async <T>({ signal }: Bounds, write: () => Promise<T>) => {
    await check({ signal });
    const result = await write();
    await check({ signal });
    return result;
  };
  return {
    place: objects.place,
    list: (prefix, bounds) => objects.list(prefix, bounds),
    read: (key, bounds) => objects.read(key, bounds),
    create: (key, body, bounds) => checked(bounds, () => objects.create(key, body, bounds)),
    replace: (key, text, bounds) => checked(bounds, () => objects.replace(key, text, bounds)),
    remove: (key, bounds) => objects.remove(key, bounds),
    close: () => objects.close(),
  };
}
