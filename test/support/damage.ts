import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect } from 'vitest';
import { walNamesIn } from '../../src/adapters/etcd/data-dir/wal-records.ts';

const pageBytes = 4096;
const leafFlag = 0x02;

/** Zeroes the leaf pages of the database that contain a text, as a failing disk can. */
export async function zeroLeafPages(member: string, text: string): Promise<void> {
  const file = join(member, 'snap', 'db');
  const bytes = await readFile(file);
  let count = 0;
  for (let at = bytes.indexOf(text); at >= 0; at = bytes.indexOf(text, at + 1)) {
    let id = Math.floor(at / pageBytes);
    // An overflow page has no header: go back to the page that it continues.
    while (id > 1 && bytes.readBigUInt64LE(id * pageBytes) !== BigInt(id)) id -= 1;
    if (bytes.readUInt16LE(id * pageBytes + 8) !== leafFlag) continue;
    bytes.fill(0, id * pageBytes, (id + 1) * pageBytes);
    count += 1;
  }
  expect(count, `leaf pages with ${text}`).toBeGreaterThan(0);
  await writeFile(file, bytes);
}

/** Changes one byte of the WAL record that contains a text, so that its checksum fails. */
export function flipWalByte(member: string, text: string): Promise<void> {
  return changeWal(member, text, (bytes, at) => bytes.writeUInt8(bytes.readUInt8(at) ^ 1, at));
}

/** Zeroes the page of the WAL that contains a text. etcd takes that for the end of the WAL. */
export function zeroWalPage(member: string, text: string): Promise<void> {
  return changeWal(member, text, (bytes, at) => {
    const start = at - (at % pageBytes);
    bytes.fill(0, start, start + pageBytes);
  });
}

/** Zeroes a page inside the large value that follows a text. All record headers stay intact. */
export function zeroWalValue(member: string, text: string): Promise<void> {
  return changeWal(member, text, (bytes, at) => {
    const start = at - (at % pageBytes) + 2 * pageBytes;
    bytes.fill(0, start, start + pageBytes);
  });
}

async function changeWal(
  member: string,
  text: string,
  change: (bytes: Buffer, offset: number) => void,
): Promise<void> {
  const directory = join(member, 'wal');
  const file = join(directory, (await walNamesIn(directory)).at(-1) ?? '');
  const bytes = await readFile(file);
  const at = bytes.indexOf(text);
  expect(at, `offset of ${text} in ${file}`).toBeGreaterThan(0);
  change(bytes, at);
  await writeFile(file, bytes);
}
