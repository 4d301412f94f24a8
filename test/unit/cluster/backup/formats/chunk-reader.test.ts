import { Readable } from 'node:stream';
import { expect, test } from 'vitest';
import { ChunkReader } from '../../../../../src/cluster/backup/formats/chunk-reader.ts';

test('peek does not copy, because it runs for every block of a snapshot', async () => {
  const chunk = Uint8Array.of(1, 2, 3, 4);
  const reader = new ChunkReader(Readable.from([chunk]));
  expect([...(await reader.peek(2))]).toEqual([1, 2]);
  expect(await reader.next()).toBe(chunk);
});

test('peek spans several chunks and stops at the end', async () => {
  const reader = new ChunkReader(Readable.from([Uint8Array.of(1), Uint8Array.of(2, 3)]));
  expect([...(await reader.peek(2))]).toEqual([1, 2]);
  expect([...(await reader.peek(9))]).toEqual([1, 2, 3]);
  expect([...(await reader.take(9))]).toEqual([1, 2, 3]);
  expect([...(await reader.peek(1))]).toEqual([]);
});
