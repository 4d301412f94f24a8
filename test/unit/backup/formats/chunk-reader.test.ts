import { Readable } from 'node:stream';
import { expect, test } from 'vitest';
import { ChunkReader } from '../../../../src/backup/formats/chunk-reader.ts';

test('a look ahead copies nothing: there is one for each block of a snapshot', async () => {
  const chunk = Uint8Array.of(1, 2, 3, 4);
  const reader = new ChunkReader(Readable.from([chunk]));
  expect([...(await reader.peek(2))]).toEqual([1, 2]);
  expect(await reader.next()).toBe(chunk);
});

test('a look ahead goes over several chunks, and no further than the end', async () => {
  const reader = new ChunkReader(Readable.from([Uint8Array.of(1), Uint8Array.of(2, 3)]));
  expect([...(await reader.peek(2))]).toEqual([1, 2]);
  expect([...(await reader.peek(9))]).toEqual([1, 2, 3]);
  expect([...(await reader.take(9))]).toEqual([1, 2, 3]);
  expect([...(await reader.peek(1))]).toEqual([]);
});
