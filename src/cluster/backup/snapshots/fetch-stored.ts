import type { SnapshotEntry } from '../../../../machines/backup/snapshot-entry.ts';
import type { Bounds } from '../../../adapters/object-stores/object-store.ts';
import { corruptError } from '../../../base/errors/format-errors.ts';
import { noteSpentBuffer } from '../../../base/files/spent-buffers.ts';
import { ByteCounter } from '../formats/byte-counter.ts';
import { PrivateFile } from '../formats/private-file.ts';
import type { OpenSnapshots } from '../open-snapshots.ts';
import { type FetchRequest, readStored } from './fetch-snapshot.ts';

export interface StoredSummary {
  readonly storedBytes: number;
  readonly storedSha256: string;
}

interface StreamOptions extends Bounds {
  readonly onProgress?: (storedBytes: number) => void;
}

/**
 * Reads a snapshot's stored bytes and compares them with its record, if it has one. Needs no key
 * and no disk space. Rejects with `E2D_SNAPSHOT_CORRUPT` or a backup store error.
 */
export async function verifyStored(
  entry: SnapshotEntry,
  snapshots: OpenSnapshots,
  bounds: StreamOptions,
): Promise<StoredSummary> {
  return streamStored(entry, snapshots, { ...bounds, write: async () => undefined });
}

/** Like `verifyStored`, but also writes a file, which appears only if verification succeeds. */
export async function fetchStored(
  entry: SnapshotEntry,
  snapshots: OpenSnapshots,
  { to, ...bounds }: FetchRequest,
): Promise<StoredSummary> {
  const file = await PrivateFile.create(to);
  try {
    const summary = await streamStored(entry, snapshots, {
      ...bounds,
      write: (chunk) => file.write(chunk),
    });
    await file.publish();
    return summary;
  } finally {
    await file.discard();
  }
}

async function streamStored(
  entry: SnapshotEntry,
  snapshots: OpenSnapshots,
  { write, ...bounds }: StreamOptions & { readonly write: (chunk: Uint8Array) => Promise<void> },
): Promise<StoredSummary> {
  const counter = new ByteCounter();
  for await (const chunk of checkedStoredChunks(entry, snapshots, bounds, counter))
    await write(chunk);
  return { storedBytes: counter.count, storedSha256: counter.sha256() };
}

/** Yields a snapshot's stored bytes, and then throws if they differ from its record. */
export async function* checkedStoredChunks(
  entry: SnapshotEntry,
  snapshots: OpenSnapshots,
  { signal, onProgress }: StreamOptions,
  counter = new ByteCounter(),
): AsyncGenerator<Uint8Array> {
  for await (const chunk of counter.of(await readStored(entry, snapshots, { signal }))) {
    signal.throwIfAborted();
    yield chunk;
    noteSpentBuffer(chunk.length);
    onProgress?.(counter.count);
  }
  const [storedBytes, storedSha256] = [counter.count, counter.sha256()];
  if (entry.kind === 'e2d') {
    const { sizeBytes, sha256 } = entry.record.stored;
    if (storedBytes !== sizeBytes) {
      throw corruptError(`its stored data has ${storedBytes} bytes instead of ${sizeBytes}`);
    }
    if (storedSha256 !== sha256) {
      throw corruptError(`its stored data has the SHA-256 ${storedSha256} instead of ${sha256}`);
    }
  }
}
