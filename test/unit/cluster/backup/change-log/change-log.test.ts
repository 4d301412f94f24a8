import { expect, onTestFinished, test, vi } from 'vitest';
import { EtcdError } from '../../../../../src/adapters/etcd/client/etcd-error.ts';
import { systemClock } from '../../../../../src/base/clock/clock.ts';
import { ChangeLog } from '../../../../../src/cluster/backup/change-log/change-log.ts';

test.each([
  [new EtcdError('deadline', 'no answer'), true],
  [new Error('the disk is full'), undefined],
])('S30: %s counts as a brief outage for at most 30 s', async (error, isBriefOutage) => {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'performance'] });
  onTestFinished(() => void vi.useRealTimers());
  const log = new ChangeLog({
    clock: systemClock,
    spool: { prepare: () => Promise.reject(error) },
    records: { awaitVerified: () => false },
    onProblem: () => undefined,
  } as never);
  log.run();
  await vi.advanceTimersByTimeAsync(25_000);
  expect(log.state).toEqual({ revision: 0, isStuck: true, isBriefOutage });
  await vi.advanceTimersByTimeAsync(10_000);
  expect(log.state).toEqual({ revision: 0, isStuck: true });
  await log.stop();
});
