import { open } from 'node:fs/promises';

const mostBytes = 1024 * 1024;

/** Reads one of e2d's own small files. Rejects an oversized file without reading it. */
export async function readSmallFile(path: string): Promise<string> {
  const file = await open(path, 'r');
  try {
    const { size } = await file.stat();
    if (size > mostBytes)
      throw new Error(`its size of ${size} bytes exceeds the limit of ${mostBytes}`);
    return await file.readFile('utf8');
  } finally {
    await file.close();
  }
}
