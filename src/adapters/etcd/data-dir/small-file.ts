import { open } from 'node:fs/promises';
import { nullIfMissing } from '../../../base/files/missing.ts';

const maxBytes = 1024 * 1024;
/** Most of the files fit, and Node.js takes a buffer of this size from its pool. */
const firstReadBytes = 4_000;

class OversizedFile extends Error {}

/** Reads one of e2d's own small files. Rejects an oversized file without reading it all. */
export async function readSmallFile(path: string): Promise<string> {
  const file = await open(path, 'r');
  try {
    const start = Buffer.allocUnsafe(firstReadBytes);
    const [{ size }, { bytesRead }] = await Promise.all([file.stat(), file.read(start)]);
    if (bytesRead === size) return start.toString('utf8', 0, size);
    if (size > maxBytes)
      throw new OversizedFile(`its size of ${size} bytes exceeds the limit of ${maxBytes}`);
    return Buffer.concat([start.subarray(0, bytesRead), await file.readFile()]).toString();
  } finally {
    await file.close();
  }
}

/**
 * Reads a file whose reader copes with damaged content. Returns null if the file is missing, and
 * an empty text if it is oversized, which is one kind of damage.
 */
export function readSmallFileIfPresent(path: string): Promise<string | null> {
  return readSmallFile(path).catch((error) =>
    error instanceof OversizedFile ? '' : nullIfMissing(error),
  );
}
