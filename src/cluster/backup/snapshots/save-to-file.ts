import { Checksum } from '../../../adapters/object-stores/checksum.ts';
import { FileReadBack } from '../../../adapters/object-stores/directory/write.ts';
import { anySignal } from '../../../base/clock/deadline.ts';
import { E2dError } from '../../../base/errors/e2d-error.ts';
import { corruptError } from '../../../base/errors/format-errors.ts';
import { ContentCheck } from '../formats/content-check.ts';
import { packSnapshot } from '../formats/pack-snapshot.ts';
import { PrivateFile } from '../formats/private-file.ts';
import { type OnProgress, type SnapshotSource, withProgress } from './snapshot-source.ts';
import { isPostponed, openGuardedStream, type StallGuardOptions } from './stall-guard.ts';

export interface SaveToFileOptions {
  readonly source: SnapshotSource;
  /** The path of the file. An existing file is replaced only by a complete snapshot. */
  readonly path: string;
  /**
   * With `none`, the file is the same as from `etcdctl snapshot save`, and etcdutl can restore it.
   */
  readonly compression: 'gzip' | 'none';
  readonly signal: AbortSignal;
  readonly onProgress?: OnProgress;
  /** Sees the database. The file appears only if `finish` resolves. */
  readonly inspection?: Inspection | undefined;
}

export interface Inspection {
  add(chunk: Uint8Array): Promise<void>;
  finish(): Promise<void>;
}

export interface SavedFile {
  readonly path: string;
  /** A revision that the snapshot is guaranteed to contain. */
  readonly revision: number;
  readonly etcdVersion: string;
  /** The size of the file, which may be compressed. */
  readonly sizeBytes: number;
  readonly sha256: string;
}

/**
 * Saves a snapshot to a local file. It is written under a temporary name, read back and synced
 * before it is renamed to `path`. A failure leaves nothing behind. Rejects like `saveSnapshot`, and
 * with `E2D_OUTPUT_FILE` if the file cannot be written.
 */
export async function saveToFile(options: SaveToFileOptions): Promise<SavedFile> {
  const controller = new AbortController();
  const bounds = { signal: anySignal([options.signal, controller.signal]) };
  const cancel = (reason: E2dError) =>
    controller.abort(isPostponed(reason) ? reason : slowDiskError(reason.message));
  try {
    const status = await options.source.status(bounds);
    const file = await PrivateFile.create(options.path);
    try {
      const { checksum, ...written } = await write(file, options, { ...bounds, cancel });
      await file.flush();
      await verifyReadBack(file, { ...written, checksum }, options);
      await options.inspection?.finish();
      options.signal.throwIfAborted();
      await file.publish();
      const { revision, version: etcdVersion } = status;
      return { path: options.path, revision, etcdVersion, ...written };
    } finally {
      await file.discard();
    }
  } catch (error) {
    options.signal.throwIfAborted();
    throw controller.signal.aborted ? controller.signal.reason : error;
  } finally {
    controller.abort();
  }
}

interface Written extends Pick<SavedFile, 'sizeBytes' | 'sha256'> {
  /** Used to verify the file when it is read back. */
  readonly checksum: Checksum;
}

async function write(
  file: PrivateFile,
  { source, path, compression, onProgress, inspection }: SaveToFileOptions,
  bounds: Pick<StallGuardOptions, 'signal' | 'cancel'>,
): Promise<Written> {
  const { totalBytes, chunks } = await openGuardedStream(source, { place: path, ...bounds });
  const content = withProgress(inspected(chunks, inspection), (doneBytes) =>
    onProgress?.({ phase: 'streaming', doneBytes, totalBytes }),
  );
  const checksum = new Checksum();
  const put = async (chunk: Uint8Array) => {
    checksum.add(chunk);
    await file.write(chunk);
  };
  if (compression === 'gzip') {
    const packed = packSnapshot(content, { compression, key: null, contentBytes: totalBytes });
    for await (const chunk of packed.stored) await put(chunk);
    const { storedBytes, storedSha256 } = packed.summary();
    return { sizeBytes: storedBytes, sha256: storedSha256, checksum };
  }
  const check = new ContentCheck();
  for await (const chunk of content) {
    check.add(chunk);
    await put(chunk);
  }
  const { contentBytes, contentSha256 } = check.finish();
  if (contentBytes !== totalBytes) {
    throw corruptError(`received ${contentBytes} bytes instead of ${totalBytes}`);
  }
  return { sizeBytes: contentBytes, sha256: contentSha256, checksum };
}

async function* inspected(chunks: AsyncIterable<Uint8Array>, inspection: Inspection | undefined) {
  for await (const chunk of chunks) {
    await inspection?.add(chunk);
    yield chunk;
  }
}

async function verifyReadBack(
  file: PrivateFile,
  { sizeBytes, checksum }: Written,
  { signal, onProgress }: SaveToFileOptions,
): Promise<void> {
  signal.throwIfAborted();
  const found = await new FileReadBack(file.handle).readToEnd((doneBytes) => {
    signal.throwIfAborted();
    onProgress?.({ phase: 'checking', doneBytes, totalBytes: sizeBytes });
  });
  if (found.sizeBytes !== sizeBytes || found.checksum !== checksum.finish()) {
    throw corruptError('the data read back from the file differs from what was written');
  }
}

function slowDiskError(errorMessage: string): E2dError {
  return new E2dError(errorMessage, {
    code: 'E2D_OUTPUT_FILE',
    remedy: 'Check that disk, or save the file to another one.',
  });
}
