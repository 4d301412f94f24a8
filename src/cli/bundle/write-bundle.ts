import { type FileHandle, lstat, writeFile } from 'node:fs/promises';
import { dirname } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { createGzip } from 'node:zlib';
import { e2dVersion } from '../../base/config/e2d-version.ts';
import { E2dError } from '../../base/errors/e2d-error.ts';
import { writeFileAtomically } from '../../base/files/atomic-file.ts';
import { describeSystemError } from '../../node/event-log/system-error.ts';
import {
  type BundleHeader,
  type BundleNode,
  bundleFormat,
  bundleLimits,
  bundleVersion,
} from '../../tools/inspect-page/page/bundle-format.ts';

/** Returns the uncompressed bytes of a bundle. */
export function encodeBundle(
  period: Omit<BundleHeader, 'bytes'>,
  nodes: readonly BundleNode[],
): readonly Uint8Array[] {
  const content = nodes.flatMap((node) => [
    encodeRecord(node),
    ...node.segments.map((segment) => segment.content),
  ]);
  const bytes = content.reduce((sum, { length }) => sum + length, 0);
  const header = { format: bundleFormat, version: bundleVersion, e2d: e2dVersion() };
  return [jsonLine({ ...header, ...period, bytes }), ...content];
}

function encodeRecord(node: BundleNode): Uint8Array {
  const segments = node.segments.map(({ name, content }) => ({ name, bytes: content.length }));
  const line = jsonLine({ kind: 'node', ...node, segments });
  if (line.length <= bundleLimits.recordBytes) return line;
  return jsonLine({
    kind: 'node',
    name: node.name.slice(0, 256),
    source: node.source,
    headline: null,
    clockOffsetMs: node.clockOffsetMs,
    warnings: [
      'Omitted the status, configuration and etcd log because they exceed the size limit.',
    ],
    status: null,
    config: null,
    etcdLog: [],
    segments,
  });
}

function jsonLine(value: object): Uint8Array {
  return Buffer.from(`${JSON.stringify(value)}\n`);
}

/** Throws `E2D_OUTPUT_FILE` if the path is taken. Even `--force` replaces only a regular file. */
export async function refuseExistingPath(path: string, isForced: boolean): Promise<void> {
  const existing = await lstat(path).catch(() => null);
  if (existing === null || (isForced && existing.isFile())) return;
  const [reason, remedy] = existing.isFile()
    ? ['the file exists', 'Choose another name, or pass --force to replace it.']
    : ['it is not a regular file', 'Pass the name of a new file.'];
  throw new E2dError(`Cannot write the bundle ${path}: ${reason}.`, {
    code: 'E2D_OUTPUT_FILE',
    remedy,
  });
}

/** Writes the file atomically with mode 0600, and returns its size. Throws `E2D_OUTPUT_FILE`. */
export async function writeBundle(
  path: string,
  chunks: readonly Uint8Array[],
  { isForced, signal }: { readonly isForced: boolean; readonly signal: AbortSignal },
): Promise<number> {
  let size = 0;
  const write = async (handle: FileHandle) => {
    const save = (compressed: AsyncIterable<Buffer>) => writeFile(handle, compressed);
    await pipeline(chunks, createGzip(), save, { signal });
    ({ size } = await handle.stat());
  };
  try {
    const beforeReplacing = () => refuseExistingPath(path, isForced);
    await writeFileAtomically(path, write, { beforeReplacing });
    return size;
  } catch (cause) {
    if (cause instanceof E2dError) throw cause;
    // The temporary name means nothing to the user.
    const temporary = (cause as NodeJS.ErrnoException).path ?? path;
    const reason = describeSystemError(cause).replace(temporary, dirname(path));
    throw new E2dError(`Cannot write the bundle ${path}: ${reason}.`, {
      code: 'E2D_OUTPUT_FILE',
      cause,
    });
  }
}
