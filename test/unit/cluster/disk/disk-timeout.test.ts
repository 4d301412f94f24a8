import { expect, test } from 'vitest';
import type { HostCheck } from '../../../../machines/disk-facts.ts';
import { withDiskTimeout } from '../../../../src/cluster/disk/disk-timeout.ts';
import { hostCheck } from '../../../support/builders.ts';

/** A disk that responds on demand, with a manually advanced clock. */
function slowDisk() {
  const answers: ((survey: HostCheck) => void)[] = [];
  const timers = new Set<() => void>();
  const time = { nowMs: 0 };
  const clock = {
    nowMs: () => time.nowMs,
    wallTime: () => new Date(0),
    setTimeout: (callback: () => void) => {
      const timer = () => {
        timers.delete(timer);
        callback();
      };
      timers.add(timer);
      return timer;
    },
    clearTimeout: (timer: unknown) => void timers.delete(timer as () => void),
  };
  const look = withDiskTimeout(() => new Promise((resolve) => answers.push(resolve)), {
    dataDir: '/data',
    clock,
  });
  return { look, answers, timers, time };
}

test('S1: a hanging disk is unknown, and is not checked again until it responds', async () => {
  const { look, answers, timers } = slowDisk();
  const first = look();
  for (const fire of timers) fire();
  const unknown = { data: { kind: 'unknown', problem: expect.stringContaining('/data') } };
  expect(await first).toMatchObject(unknown);
  expect(await look()).toMatchObject(unknown);
  expect(answers).toHaveLength(1);
  answers[0]?.(hostCheck());
  await expect.poll(() => timers.size).toBe(0);
  const next = look();
  answers[1]?.(hostCheck({ abandonedStart: true }));
  expect(await next).toMatchObject({ abandonedStart: true });
});

test('a disk that responds leaves no timer behind', async () => {
  const { look, answers, timers } = slowDisk();
  const result = look();
  answers[0]?.(hostCheck());
  expect(await result).toEqual(hostCheck());
  expect(timers.size).toBe(0);
});

test('S17: time in which this process was stalled does not count against the disk', async () => {
  const { look, answers, timers, time } = slowDisk();
  const result = look();
  for (let turn = 0; turn < 20; turn += 1) {
    time.nowMs += 5_000;
    for (const fire of [...timers]) fire();
  }
  answers[0]?.(hostCheck());
  expect(await result).toEqual(hostCheck());
});
