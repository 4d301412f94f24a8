import { open } from 'node:fs/promises';

const chunkBytes = 2 ** 20;

/** Reads a large file one chunk ahead, without garbage. A chunk is valid until the next one. */
export async function* readReusingBuffers(path: string): AsyncGenerator<Buffer> {
  const file = await open(path, 'r');
  try {
    const read = (into: Buffer) => file.read(into, 0, into.length);
    let spare: Buffer = Buffer.allocUnsafe(chunkBytes);
    let next = await read(Buffer.allocUnsafe(chunkBytes));
    while (next.bytesRead > 0) {
      const { buffer, bytesRead } = next;
      const reading = read(spare);
      // It is awaited below, unless the caller stops first.
      reading.catch(() => undefined);
      yield buffer.subarray(0, bytesRead);
      [next, spare] = [await reading, buffer];
    }
  } finally {
    await file.close();
  }
}
