import { open } from 'node:fs/promises';

const maxBytes = 1024 * 1024;

/** Reads one of e2d's own small files. Rejects an oversized file without reading it. */
export async function readSmallFile(path: string): Promise<string> {
  const file = await open(path, 'r');
  try {
    const { size } = await file.stat();
    if (size > maxBytes)
      throw new Error(`its size of ${size} bytes exceeds the limit of ${maxBytes}`);
    return await file.readFile('utf8');
  } finally {
    await file.close();
  }
}
