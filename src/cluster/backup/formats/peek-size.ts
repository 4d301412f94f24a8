import { createReadStream } from 'node:fs';
import { databaseBytesOf, hasBoltHeader, metaPagesBytes } from './bolt.ts';
import { ChunkReader } from './chunk-reader.ts';
import { Layers } from './layers.ts';
import type { SnapshotKey } from './snapshot-key.ts';

/** Reads the database's size from the start of a snapshot file. Returns null if that fails. */
export async function peekDatabaseBytes(
  path: string,
  keys: readonly SnapshotKey[],
): Promise<number | null> {
  const stored = createReadStream(path);
  const layers = new Layers({ keys, fits: hasBoltHeader, trailing: 'ignore' });
  const content = new ChunkReader(layers.open(new ChunkReader(stored)));
  try {
    const start = await content.take(metaPagesBytes);
    await content.close();
    return databaseBytesOf(Buffer.from(start));
  } catch {
    // Unpacking the file reports the cause.
    return null;
  } finally {
    stored.destroy();
  }
}
