import { stat } from 'node:fs/promises';
import { E2dError, textOf } from '../../base/errors/e2d-error.ts';
import { bytesOf, type LogSource } from '../../node/event-log/log-bytes.ts';
import {
  type Bundle,
  bundleLimits,
  readBundle,
  startsAsBundle,
  UnknownBundleVersion,
} from '../../tools/inspect-page/page/bundle-format.ts';

export interface OpenBundle extends Bundle {
  readonly path: string;
}

const chunkBytes = 64 * 1024;

/** Replaces each bundle among the paths with its event logs. Throws `E2D_BUNDLE_INVALID`. */
export async function openBundles(paths: readonly string[]) {
  const bundles: OpenBundle[] = [];
  const sources: LogSource[][] = [];
  for (const path of paths) {
    const bundle = await openBundle(path);
    if (bundle !== null) bundles.push(bundle);
    sources.push(bundle === null ? [path] : segmentsOf(bundle));
  }
  return { bundles, sources: sources.flat() };
}

/** Returns null if the file is not a bundle. Throws `E2D_BUNDLE_INVALID`. */
async function openBundle(path: string): Promise<OpenBundle | null> {
  const info = await stat(path).catch(() => null);
  if (!info?.isFile() || !(await startsAsBundle(bytesOf(path)))) return null;
  const invalid = { code: 'E2D_BUNDLE_INVALID' } as const;
  const limit = bundleLimits.contentBytes + bundleLimits.headerBytes;
  if (info.size > limit) {
    const reason = `it has ${info.size} bytes, and the limit is ${limit}`;
    throw new E2dError(`Cannot open the bundle ${path}: ${reason}.`, invalid);
  }
  const bundle = await readBundle(path, bytesOf(path)).catch((cause: unknown) => {
    if (cause instanceof Error && cause.cause instanceof UnknownBundleVersion) {
      const remedy = 'Open it with a newer e2d, such as the one that collected it.';
      throw new E2dError(cause.message, { ...invalid, cause, remedy });
    }
    throw new E2dError(textOf(cause), { ...invalid, cause });
  });
  return { ...bundle, path };
}

function segmentsOf({ path, nodes }: OpenBundle): LogSource[] {
  return nodes.flatMap(({ name: node, segments }) =>
    segments.map(({ name, content }) => ({
      name: `${path}:${node}/${name}`,
      // A segment is read twice: first its header, and later all of it.
      bytes: { [Symbol.asyncIterator]: () => chunksOf(content) },
    })),
  );
}

async function* chunksOf(content: Uint8Array): AsyncGenerator<Uint8Array> {
  for (let start = 0; start < content.length; start += chunkBytes) {
    yield content.subarray(start, start + chunkBytes);
  }
}
