import { expect, test } from 'vitest';
import type { SeenPause } from '../../../../machines/pause-facts.ts';
import { pauseEvents, pauseReport } from '../../../../src/node/reports/pause.ts';
import { probed, settledVoter } from '../../../support/chart-run.ts';

const pause: SeenPause = { by: 'ann@db1', why: 'moving racks', untilMs: 7_200_000 };
const timeoutError = { code: 'deadline', message: 'no answer' } as const;
const minuteMs = 60_000;

test('logs a pause when it begins, every hour, and when it ends', () => {
  const run = settledVoter();
  const eventsOf = pauseEvents();
  const logged = (atMs: number, probe: Parameters<typeof probed>[0]) =>
    eventsOf({ atMs, snapshot: run.send(probed(probe)).snapshot }).map(({ news }) => news);
  expect(logged(0, {})).toEqual([]);
  expect(logged(1, { pause })).toEqual(['cluster.paused']);
  expect(logged(59 * minuteMs, { pause })).toEqual([]);
  expect(logged(61 * minuteMs, { pause })).toEqual(['cluster.paused']);
  // A different pause has replaced the first one.
  expect(logged(62 * minuteMs, { pause: { ...pause, by: 'bob@db2' } })).toEqual(['cluster.paused']);
  expect(logged(63 * minuteMs, { linearizable: timeoutError })).toEqual([]);
  expect(logged(64 * minuteMs, {})).toEqual(['cluster.resumed']);
  expect(logged(65 * minuteMs, {})).toEqual([]);
});

test('the message gives the remaining time, the operator and the reason', () => {
  const { snapshot } = settledVoter().send(probed({ pause }));
  expect(pauseEvents()({ atMs: 0, snapshot })).toMatchObject([
    {
      level: 'warn',
      sentence: expect.stringMatching(
        /^the cluster is paused for another 2h by ann@db1 \(moving racks\)\. /,
      ),
    },
  ]);
});

test('the message says that a pause is indefinite, and when it was requested', () => {
  const at = '2026-12-20T09:00:00.000Z';
  const indefinite = { ...pause, at, untilMs: null, isEndless: true } as const;
  const { snapshot } = settledVoter().send(probed({ pause: indefinite }));
  const [logged] = pauseEvents()({ atMs: 0, snapshot });
  expect(logged?.sentence).toBe(
    `the cluster is paused indefinitely, requested ${at} by ann@db1 (moving racks). e2d ` +
      'makes no changes and replaces no members until you run "e2d cluster resume"',
  );
});

test('a node without quorum reads does not report the pause state', () => {
  const report = (probe: Parameters<typeof probed>[0]) =>
    pauseReport(settledVoter().send(probed(probe)).context, minuteMs);
  const { by, why } = pause;
  expect(report({ pause })).toEqual({ pause: { by, why, leftMs: 119 * minuteMs } });
  expect(report({ pause: { ...pause, untilMs: null } })).toEqual({
    pause: { by, why, leftMs: null },
  });
  expect(report({})).toEqual({ pause: null });
  expect(report({ linearizable: timeoutError })).toEqual({});
});
