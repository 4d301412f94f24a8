import { expect, test } from 'vitest';
import { maxOutputBytes, takeOutput } from '../../../../../src/cluster/backup/formats/blocks.ts';

test('takeOutput leaves a shared pool alone, also with the padding of Node.js 26', () => {
  const output = Buffer.alloc(Buffer.poolSize + 64).subarray(64, 100);
  expect(takeOutput(output) === output).toBe(true);
});

test('takeOutput moves a large buffer', () => {
  const output = Buffer.alloc(maxOutputBytes, 'abc').subarray(1, 4);
  expect(`${takeOutput(output)}`).toBe('bca');
  expect(output.buffer.byteLength).toBe(0);
});
