import { expect, test } from 'vitest';
import { StateSince } from '../../../../src/node/reports/state-since.ts';
import { probed, settledVoter } from '../../../support/chart-run.ts';

test('the time in the running state is not reset by changes within that state', () => {
  let nowMs = 0;
  const since = new StateSince(() => nowMs);
  const run = settledVoter();
  const note = (atMs: number) => {
    nowMs = atMs;
    since.note({ snapshot: run.snapshot, atMs });
  };
  note(0);
  const timeoutError = { code: 'deadline', message: 'no answer' };
  run.send(
    probed({ status: timeoutError, linearizable: timeoutError, serializable: timeoutError }),
  );
  note(60_000);
  expect(since.ages()).toMatchObject({ stateSinceMs: 60_000, quorumSinceMs: 0 });
  run.send({ type: 'operator.stop.requested' });
  note(90_000);
  expect(since.ages()).toMatchObject({ stateSinceMs: 0 });
});
