import type { Timers } from '../../../base/clock/clock.ts';
import { type PackedSnapshot, type PackOptions, packSnapshot } from '../formats/pack-snapshot.ts';
import type { SnapshotScan } from './snapshot-scan.ts';
import { type OnProgress, type StreamSource, withProgress } from './snapshot-source.ts';
import { SnapshotSpool } from './snapshot-spool.ts';
import { openGuardedStream } from './stall-guard.ts';

interface ReadOptions extends Pick<PackOptions, 'compression' | 'key'> {
  readonly source: StreamSource;
  readonly scanning: Pick<SnapshotScan, 'of'>;
  readonly place: string;
  readonly spoolDir?: string;
  readonly timers?: Timers;
  readonly onProgress?: OnProgress;
  /** It must abort in the end. */
  readonly signal: AbortSignal;
  readonly cancel: (reason: unknown) => void;
}

/** S19: reads a database for an upload. It is packed first, so the spool is encrypted like it. */
export async function readPacked(
  options: ReadOptions,
): Promise<PackedSnapshot & { readonly totalBytes: number }> {
  const { source, scanning, compression, key, spoolDir: directory, signal, cancel } = options;
  let spool: SnapshotSpool | undefined;
  const shortage = () => spool?.shortage ?? null;
  const { totalBytes, chunks } = await openGuardedStream(source, { ...options, shortage });
  const report = (doneBytes: number) =>
    options.onProgress?.({ phase: 'streaming', doneBytes, totalBytes });
  const format = { compression, key, contentBytes: totalBytes, hasDigests: true };
  const pack = (onRead: (bytes: number) => void) =>
    packSnapshot(withProgress(scanning.of(chunks), onRead), format);
  if (directory === undefined || source.quotaUsage === undefined)
    return { ...pack(report), totalBytes };
  // Progress is that of the upload, so each packed chunk has its position in the database.
  const positions: number[] = [];
  let readBytes = 0;
  const packed = pack((bytes) => {
    readBytes = bytes;
  });
  async function* withPositions() {
    for await (const chunk of packed.stored) {
      positions.push(readBytes);
      yield chunk;
    }
  }
  spool = new SnapshotSpool({ directory, databaseBytes: totalBytes, signal, cancel });
  const stored = withProgress(spool.of(withPositions()), () => report(positions.shift() ?? 0));
  return { ...packed, stored, totalBytes };
}
