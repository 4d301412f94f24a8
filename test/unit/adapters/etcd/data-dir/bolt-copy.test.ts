import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { BoltSource } from '../../../../../src/adapters/etcd/data-dir/bolt-copy.ts';
import { branchFlag } from '../../../../../src/adapters/etcd/data-dir/bolt-layout.ts';
import { readBuckets, writeBuckets } from '../../../../support/edit-database.ts';
import { temporaryDirectory } from '../../../../support/temporary-directory.ts';

test('a slow disk does not block the event loop, or delay a cancellation', async () => {
  const file = join(temporaryDirectory('bolt-copy'), 'db');
  const entries = Array.from({ length: 200 }, (_, at) => [`k${at}`, Buffer.alloc(1_800)]);
  await writeBuckets(file, { key: Object.fromEntries(entries) });
  let nowMs = 0;
  const clock = vi.spyOn(performance, 'now').mockImplementation(() => nowMs);
  onTestFinished(() => clock.mockRestore());
  const controller = new AbortController();
  const readSlowly = () => {
    if (nowMs === 0) setImmediate(() => controller.abort(new Error('cancelled')));
    nowMs += 5;
  };
  const reading = BoltSource.read(file, controller.signal, (source) =>
    source.visit(source.bucket('key'), readSlowly),
  );
  await expect(reading).rejects.toThrow('cancelled');
  expect(nowMs).toBeLessThan(50);
});

test('every branch has two children, because bbolt panics below a single one', async () => {
  const [file, pageSize] = [join(temporaryDirectory('bolt-copy'), 'db'), 1024];
  // A page holds three of these keys, so the trees have up to five levels.
  const bucketOf = (length: number) =>
    Object.fromEntries(Array.from({ length }, (_, at) => [`${at}`.padEnd(300), Buffer.of(at)]));
  const buckets = Object.fromEntries(Array.from({ length: 50 }, (_, at) => [at, bucketOf(at)]));
  await writeBuckets(file, buckets, pageSize);
  expect(await readBuckets(file)).toEqual(buckets);
  const bytes = await readFile(file);
  const children: number[] = [];
  for (let at = 0; at < bytes.length; at += pageSize * (1 + bytes.readUInt32LE(at + 12)))
    if (bytes.readUInt16LE(at + 8) === branchFlag) children.push(bytes.readUInt16LE(at + 10));
  expect(Math.min(...children)).toBe(2);
});
