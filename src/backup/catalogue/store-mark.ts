import { randomUUID } from 'node:crypto';
import { z } from 'zod';
import { E2dError } from '../../errors/e2d-error.ts';
import type { Bounds, ObjectStore } from '../store/object-store.ts';

/**
 * The file that marks a store, at the root of every store that e2d has written into. A place that
 * looks like the store but does not have its mark is another place: mostly the mount point of a
 * disk that is not mounted.
 */
export const MARK_FILE = 'e2d.store.json';

export const markSchema = z.object({ version: z.literal(1), id: z.string().min(1) });

export type StoreMark = Readonly<z.infer<typeof markSchema>>;

/**
 * Marks a store that has no mark; `id` is that of the mark which it had before. Returns the ID, or
 * null when another e2d was faster.
 */
export async function markStore(
  objects: ObjectStore,
  bounds: Bounds,
  id: string = randomUUID(),
): Promise<string | null> {
  const mark: StoreMark = { version: 1, id };
  try {
    await objects.create(MARK_FILE, textOf(mark), bounds);
    return mark.id;
  } catch (problem) {
    if (problem instanceof E2dError && problem.code === 'E2D_STORE_EXISTS') return null;
    throw problem;
  }
}

async function* textOf(mark: StoreMark): AsyncGenerator<Uint8Array> {
  yield Buffer.from(`${JSON.stringify(mark, null, 2)}\n`);
}
