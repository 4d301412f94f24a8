import { describe, expect, test } from 'vitest';
import { E2dError } from '../../../../src/base/errors/e2d-error.ts';
import { renderHealth } from '../../../../src/cli/status/render.ts';
import {
  type LastNotification,
  nextNotification,
  type ServiceStatus,
  serviceStatusOf,
} from '../../../../src/cli/systemd/next-notification.ts';
import { degraded } from '../status-example.ts';

describe('the status for systemd', () => {
  test('is the start of "e2d status" on one line', () => {
    const { words, serves } = serviceStatusOf(degraded, 0);
    const [headline, nextStep] = renderHealth(degraded, { colour: false }).split('\n');
    expect(words).toBe(`${headline}. ${nextStep}`);
    expect(serves).toBe(true);
  });

  test('is the wait reason of a node that cannot run yet', () => {
    const wait = new E2dError('It waits for\na disk.', { code: 'E2D_NOT_READY' });
    expect(serviceStatusOf(wait, 60_000)).toEqual({
      serves: false,
      words: 'It waits for?a disk.',
      isStalled: false,
    });
  });

  test.each([
    ['healthy', 29_000, false],
    ['healthy', 31_000, true],
    // A hung etcd still causes chart steps, so it is no reason to kill e2d.
    ['unhealthy', 2_000, false],
    // A stopped etcd is not probed, so no steps are expected.
    ['stopped', 3_600_000, false],
  ])(
    'checks for a stuck chart when etcd is %s and no step ran for %d ms',
    (state, quietMs, isStalled) => {
      const report = { ...degraded, etcd: { ...degraded.etcd, state } };
      expect(serviceStatusOf(report, quietMs).isStalled).toBe(isStalled);
    },
  );
});

describe('systemd is sent', () => {
  const lastSent: LastNotification = { isReady: true, words: 'well', atMs: 10_000 };
  const now: ServiceStatus = { serves: true, words: 'well', isStalled: false };
  const at = (nowMs: number) => ({ nowMs, everyMs: 60_000 });

  test.each<
    readonly [string, Partial<LastNotification>, Partial<ServiceStatus>, number, readonly string[]]
  >([
    ['nothing while the status is unchanged', {}, {}, 69_000, []],
    ['a watchdog ping when it is due', {}, {}, 70_000, ['STATUS=well', 'WATCHDOG=1']],
    [
      'readiness as soon as etcd serves',
      { isReady: false },
      {},
      10_001,
      ['READY=1', 'STATUS=well', 'WATCHDOG=1'],
    ],
    ['readiness only once', {}, { serves: false }, 12_000, []],
    ['news', {}, { words: 'ill' }, 11_000, ['STATUS=ill', 'WATCHDOG=1']],
    ['a changing status at most once a second', {}, { words: 'ill' }, 10_900, []],
    [
      'nothing if only an age has changed',
      { words: 'n3 unreachable for 4m' },
      { words: 'n3 unreachable for 1h5m' },
      20_000,
      [],
    ],
    ['no watchdog ping for an unresponsive node', {}, { isStalled: true }, 70_000, ['STATUS=well']],
  ])('%s', (_, before, change, nowMs, expected) => {
    expect(nextNotification({ ...lastSent, ...before }, { ...now, ...change }, at(nowMs))).toEqual(
      expected,
    );
  });
});
