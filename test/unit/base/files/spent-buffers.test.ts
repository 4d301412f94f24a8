import { constants, PerformanceObserver } from 'node:perf_hooks';
import { cachedDataVersionTag, setFlagsFromString } from 'node:v8';
import { expect, onTestFinished, test } from 'vitest';
import { noteSpentBuffer } from '../../../../src/base/files/spent-buffers.ts';

test('a large stream causes collections of the young objects', async () => {
  const kinds: number[] = [];
  const observer = new PerformanceObserver((list) =>
    kinds.push(...list.getEntries().map(({ detail }) => detail.kind)),
  );
  observer.observe({ type: 'gc' });
  onTestFinished(() => observer.disconnect());
  // Another file in this process may have turned it on.
  setFlagsFromString('--no-expose-gc');
  const acceptedCodeCache = cachedDataVersionTag();
  for (let mebibytes = 0; mebibytes < 184; mebibytes += 1) noteSpentBuffer(2 ** 20);
  expect(cachedDataVersionTag()).toBe(acceptedCodeCache);
  const young = () => kinds.filter((kind) => kind === constants.NODE_PERFORMANCE_GC_MINOR).length;
  await expect.poll(young, { timeout: 10_000 }).toBeGreaterThanOrEqual(20);
});
