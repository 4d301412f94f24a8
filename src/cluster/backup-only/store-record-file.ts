import { join } from 'node:path';
import { z } from 'zod';
import { readSmallFileIfPresent } from '../../adapters/etcd/data-dir/small-file.ts';
import { jsonOrNull } from '../../base/errors/json-or-null.ts';
import { writeFileAtomically } from '../../base/files/atomic-file.ts';
import type { StoreRecord } from '../backup/listing/store-record.ts';

/** It leaves out the revision, which only a restore needs, and which changes all the time. */
const recordSchema = z.object({
  url: z.string(),
  id: z.string(),
  newest: z
    .object({ id: z.string(), lineage: z.string(), seenAt: z.string().exactOptional() })
    .optional(),
});

/**
 * S1: keeps the backup store's ID in the state dir, so that an unmounted disk is not mistaken for
 * an empty backup store. The newest snapshot identifies a backup store whose marker has expired.
 */
export function storeRecordIn(stateDir: string): Omit<StoreRecord, 'missingMount'> {
  const path = join(stateDir, 'backup-store.json');
  const read = async () => {
    const text = await readSmallFileIfPresent(path);
    return recordSchema.safeParse(jsonOrNull(text ?? '')).data ?? null;
  };
  return {
    path: async () => path,
    read,
    async write(store) {
      const text = JSON.stringify(store && recordSchema.parse(store));
      if (text !== JSON.stringify(await read())) await writeFileAtomically(path, text);
    },
  };
}
