import { describe, expect, test } from 'vitest';
import { defragmentationLogEvents } from '../../../../src/cluster/defrag/report.ts';
import { member, settings, status, statuses } from '../../../support/builders.ts';
import { type ChartRun, observed, settledVoter } from '../../../support/chart-run.ts';

const members = [member('a'), member('b'), member('c')];
const free = { dbSizeBytes: 900 * 2 ** 20, dbSizeInUseBytes: 100 * 2 ** 20 };
const database = {
  memberId: 'mb',
  name: 'b',
  expectedMs: 3_000,
  sizeBytes: free.dbSizeBytes,
  inUseBytes: free.dbSizeInUseBytes,
};

function measuringRun(): ChartRun {
  const seen = { ...statuses('a', 'c'), mb: status('b', free) };
  return settledVoter(settings('a', { defragMaxStallMs: 30_000 })).send(
    observed(1_000, { members, statuses: seen }),
  );
}

/** Returns a function that gives the log events for the last step of a run. */
function eventLogger() {
  const logEvents = defragmentationLogEvents();
  return ({ snapshot, events }: ChartRun, started = '') =>
    logEvents({
      snapshot,
      event: events.at(-1) ?? { type: '' },
      effects: started === '' ? [] : [{ kind: 'start', id: started, src: started, input: null }],
    });
}

describe('a defragmentation', () => {
  test('is logged before with the expected stall, and after with the measured one', () => {
    const [run, logEvents] = [measuringRun(), eventLogger()];
    expect(logEvents(run)).toEqual([]);
    run.done('weighDefragmentation', [database]);
    expect(logEvents(run, 'defragment')).toMatchObject([
      {
        level: 'info',
        news: 'database.fragmented',
        sentence: expect.stringMatching(
          /^the database of b has 800\.0 MiB of unused space.* up to 3s$/,
        ),
      },
    ]);
    run.done('defragment', { members: [{ ...database, laterBytes: 2 ** 20, stallMs: 1_200 }] });
    expect(logEvents(run)).toMatchObject([
      {
        news: 'database.defragmented',
        sentence: 'defragmented b from 900.0 MiB to 1.0 MiB in 1.2s (expected: 3s)',
      },
    ]);
  });

  test('that would take too long causes one warning with a remedy', () => {
    const [run, logEvents] = [measuringRun(), eventLogger()];
    run.done('weighDefragmentation', [{ ...database, expectedMs: 90_000 }]);
    const warning = {
      level: 'warn',
      news: 'database.fragmented',
      sentence: expect.stringMatching(
        /about 1m30s, longer than .*\. Run "e2d defrag" at a convenient time/,
      ),
    };
    expect([...logEvents(run), ...logEvents(run)]).toMatchObject([warning]);
    run.send(observed(2_000, { members, statuses: statuses('a', 'b', 'c') }));
    expect(logEvents(run)).toEqual([]);
  });

  test.each([
    [{ kind: 'busy', holder: 'c' }, /the remaining members were postponed: c is already changing/],
    [{ kind: 'failed', fault: { code: 'deadline', message: 'too late' } }, /postponed: too late$/],
    [{ kind: 'tooLong', database }, /b would be unavailable for about 3s$/],
  ] as const)('that was blocked is logged with the reason: %o', (obstacle, expected) => {
    const [run, logEvents] = [measuringRun(), eventLogger()];
    run.done('weighDefragmentation', [database]).done('defragment', { members: [], obstacle });
    expect(logEvents(run)[0]?.sentence).toMatch(expected);
  });
});
