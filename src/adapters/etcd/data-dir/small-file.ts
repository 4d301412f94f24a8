import { open } from 'node:fs/promises';

const maxBytes = 1024 * 1024;
/** Most of the files fit, and Node.js takes a buffer of this size from its pool. */
const firstReadBytes = 4_000;

/** Reads one of e2d's own small files. Rejects an oversized file without reading it all. */
export async function readSmallFile(path: string): Promise<string> {
  const file = await open(path, 'r');
  try {
    const start = Buffer.allocUnsafe(firstReadBytes);
    const [{ size }, { bytesRead }] = await Promise.all([file.stat(), file.read(start)]);
    if (bytesRead === size) return start.toString('utf8', 0, size);
    if (size > maxBytes)
      throw new Error(`its size of ${size} bytes exceeds the limit of ${maxBytes}`);
    return Buffer.concat([start.subarray(0, bytesRead), await file.readFile()]).toString();
  } finally {
    await file.close();
  }
}
