import { randomUUID } from 'node:crypto';
import { appendFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { loadEtcd3 } from '../../../adapters/etcd/client/load-etcd3.ts';
import { revisionBytes } from '../../../adapters/etcd/data-dir/bolt-layout.ts';
import { withBoltTree } from '../../../adapters/etcd/data-dir/bolt-tree.ts';
import { numberIn } from '../../../adapters/etcd/data-dir/database-end.ts';
import { KeyChanges, KeyDigests } from './key-digests.ts';

/** Computes digests from the chunks of a bbolt file, with or without etcd's SHA-256 trailer. */
export interface DatabaseScan {
  add(chunk: Uint8Array): Promise<void>;
  finish(): Promise<KeyDigests>;
  /** Must be called last. Never rejects. */
  discard(): Promise<void>;
}

interface ScanOptions {
  /** The first revision whose digest is wanted. The result always has that of the last one. */
  readonly from: number;
  readonly signal: AbortSignal;
}

export type ScanDatabase = (options: ScanOptions) => DatabaseScan;

export function databaseScanIn(directory = tmpdir()): ScanDatabase {
  return (options) => {
    const path = join(directory, `e2d-scan-${randomUUID()}`);
    return {
      add: (chunk) => appendFile(path, chunk, { mode: 0o600 }),
      finish: () => digestsOfFile(path, options),
      discard: () => rm(path).catch(() => undefined),
    };
  };
}

export async function digestsOfFile(path: string, options: ScanOptions): Promise<KeyDigests> {
  const { decodeMessage, eventOf } = await loadEtcd3();
  return withBoltTree(path, async (tree, root) => {
    const meta = await tree.bucket(root, 'meta');
    const compacted = Math.max(
      1,
      numberIn(await tree.valueOf(meta, 'scheduledCompactRev')),
      numberIn(await tree.valueOf(meta, 'finishedCompactRev')),
    );
    const changes = new KeyChanges();
    for await (const { key, value } of tree.forwards(await tree.bucket(root, 'key'), Buffer.of())) {
      options.signal.throwIfAborted();
      if (value.length === 0) continue;
      const { event } = eventOf(key.length > revisionBytes, decodeMessage('KeyValue', value));
      changes.add(numberIn(key), event);
    }
    const revision = Math.max(compacted, changes.lastRevision);
    return KeyDigests.of(changes, { first: Math.max(options.from, compacted), revision });
  });
}
