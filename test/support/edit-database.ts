import { rename } from 'node:fs/promises';
import { type BoltEntry, BoltSource } from '../../src/adapters/etcd/data-dir/bolt-copy.ts';
import {
  BoltWriter,
  bucketValue,
  TreeWriter,
} from '../../src/adapters/etcd/data-dir/bolt-writer.ts';

/** Gives a database another page size, or more entries. It loses the SHA-256 at its end. */
export async function editDatabase(
  file: string,
  { pageSize, puts = {} }: { pageSize?: number; puts?: Record<string, BoltEntry[]> },
): Promise<void> {
  await BoltSource.read(file, new AbortController().signal, (source) =>
    BoltWriter.write(`${file}.new`, pageSize ?? source.pageSize, async (writer) => {
      const root = new TreeWriter(writer);
      for (const [name, bucket] of source.buckets)
        root.add(Buffer.from(name), await source.copy(bucket, writer, puts[name]), true);
      return root.finish();
    }),
  );
  await rename(`${file}.new`, file);
}

export interface Buckets {
  readonly [key: string]: Uint8Array | Buckets;
}

/** Writes a bbolt file. The keys are in Latin-1. */
export function writeBuckets(file: string, buckets: Buckets, pageSize = 4096): Promise<void> {
  return BoltWriter.write(file, pageSize, async (writer) => {
    const write = (bucket: Buckets): number => {
      const tree = new TreeWriter(writer);
      for (const name of Object.keys(bucket).sort()) {
        const [key, value = {}] = [Buffer.from(name, 'latin1'), bucket[name]];
        if (value instanceof Uint8Array) tree.add(key, value);
        else tree.add(key, bucketValue(write(value)), true);
      }
      return tree.finish();
    };
    return write(buckets);
  });
}

export function readBuckets(file: string): Promise<Record<string, Buckets>> {
  return BoltSource.read(file, new AbortController().signal, async (source) => {
    const read = async (bucket: Buffer): Promise<Buckets> => {
      const entries = [];
      for await (const { key, value, isBucket } of source.entries(bucket))
        entries.push([key.toString('latin1'), isBucket ? await read(value) : value]);
      return Object.fromEntries(entries);
    };
    const buckets: Record<string, Buckets> = {};
    for (const [name, bucket] of source.buckets) buckets[name] = await read(bucket);
    return buckets;
  });
}
