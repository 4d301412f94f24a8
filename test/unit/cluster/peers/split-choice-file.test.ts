import { mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { splitChoiceFile } from '../../../../src/cluster/peers/split-choice-file.ts';

test('S33: a stored choice applies only to its cluster, and ends with the split', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'e2d-split-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const before = splitChoiceFile(directory, expect.unreachable);
  before.keep('own', 'ready');
  expect(await before.read('another')).toBeNull();
  const restarted = splitChoiceFile(directory, expect.unreachable);
  expect(await restarted.read('own')).toBe('ready');
  restarted.keep('own', null);
  expect(await restarted.read('own')).toBeNull();
  expect(readdirSync(directory)).toEqual([]);
});
