import { expect, test } from 'vitest';
import { expireMovedAside } from '../../../../src/cluster/disk/expire-moved-aside.ts';
import type { NodeResources } from '../../../../src/cluster/shared/resources.ts';

const minuteMs = 60_000;

test('S3: moved-aside data is checked every five minutes until the effect is stopped', async () => {
  let nowMs = 0;
  const lastCheckMs: number[] = [];
  const end = new AbortController();
  const host = {
    expireMovedAside: async () => {
      lastCheckMs.push(nowMs / minuteMs);
      if (lastCheckMs.length === 3) end.abort();
    },
  };
  const clock = {
    nowMs: () => nowMs,
    setTimeout: (run: () => void, ms: number) => {
      nowMs += ms;
      return setImmediate(run);
    },
    clearTimeout: clearImmediate,
  };
  const resources = { host, clock } as unknown as NodeResources;
  await expect(expireMovedAside(resources, end.signal)).rejects.toThrow();
  expect(lastCheckMs).toEqual([5, 10, 15]);
});
