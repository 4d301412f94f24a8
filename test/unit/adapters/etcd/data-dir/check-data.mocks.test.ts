import { mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test, vi } from 'vitest';
import { checkData } from '../../../../../src/adapters/etcd/data-dir/check-data.ts';
import { findDatabaseDefect } from '../../../../../src/adapters/etcd/data-dir/check-database.ts';
import { temporaryDirectory } from '../../../../support/temporary-directory.ts';

vi.mock('../../../../../src/adapters/etcd/data-dir/check-database.ts', { spy: true });

const pageBytes = 4096;

/** A bbolt file whose root, page 2, has the bucket "meta" with this page inline. */
function database(inline: Buffer): Buffer {
  const file = Buffer.alloc(3 * pageBytes);
  const meta = file.subarray(16, 80);
  for (const [at, value] of [0xed0cdaed, 2, pageBytes, 0, 2].entries()) {
    meta.writeUInt32LE(value, 4 * at);
  }
  meta.writeUInt32LE(3, 40);
  let hash = 0xcbf29ce484222325n;
  for (const byte of meta.subarray(0, 56)) {
    hash = BigInt.asUintN(64, (hash ^ BigInt(byte)) * 0x100000001b3n);
  }
  meta.writeBigUInt64LE(hash, 56);
  const root = file.subarray(2 * pageBytes);
  for (const [at, value] of [2, 0, 0x1_0002, 0, 1, 16, 4, 16 + inline.length].entries()) {
    root.writeUInt32LE(value, 4 * at);
  }
  root.write('meta', 32);
  inline.copy(root, 52);
  return file;
}

async function check(content: Buffer) {
  const member = temporaryDirectory('check');
  await mkdir(join(member, 'snap'));
  await writeFile(join(member, 'snap', 'db'), content);
  return checkData(member, new AbortController().signal);
}

const zeroed = Buffer.alloc(16);
const invalid = 'not a valid etcd database';

test.each([
  ['is empty', Buffer.alloc(0), 'empty'],
  ['is zeroed', Buffer.alloc(3 * pageBytes), 'header pages'],
  ['is truncated', database(zeroed).subarray(0, 9_000), 'it has 9000 bytes'],
  ['has a zeroed page', database(zeroed).fill(0, 2 * pageBytes), 'page 2 is invalid'],
  ['has a zeroed bucket', database(zeroed), invalid],
  ['has a truncated bucket', database(Buffer.alloc(4)), invalid],
  ['has a bucket with too many keys', database(Buffer.alloc(16, 2)), invalid],
])('a database that %s is damaged', async (_, content, problem) => {
  expect(await check(content)).toEqual({
    damaged: 'database',
    problem: expect.stringContaining(problem),
  });
});

test.each([
  new TypeError('a bug'),
  Object.assign(new RangeError('another bug'), { code: 'ERR_OUT_OF_RANGE' }),
  Object.assign(new Error('i/o error'), { code: 'EIO' }),
])('S1: %s says nothing about the data', async (error) => {
  vi.mocked(findDatabaseDefect).mockRejectedValueOnce(error);
  await expect(check(database(zeroed))).rejects.toBe(error);
});
