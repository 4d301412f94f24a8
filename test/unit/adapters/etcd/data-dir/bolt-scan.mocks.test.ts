import { readSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test, vi } from 'vitest';
import { readBuckets, writeBuckets } from '../../../../support/edit-database.ts';
import { temporaryDirectory } from '../../../../support/temporary-directory.ts';

vi.mock('node:fs', async (original) => {
  const fs = await original<typeof import('node:fs')>();
  return { ...fs, readSync: vi.fn(fs.readSync) };
});

// The tests run Node.js without the compiler that has this bug.
test('pages are not read into a DataView, which Node.js 24 rejects in optimized code', async () => {
  const file = join(temporaryDirectory('scan'), 'db');
  const buckets = { key: { name: Buffer.from('value') } };
  await writeBuckets(file, buckets);
  expect(await readBuckets(file)).toEqual(buckets);
  const targets = vi.mocked(readSync).mock.calls.map(([, target]) => target.constructor);
  expect(new Set(targets)).toEqual(new Set([Uint8Array]));
});
