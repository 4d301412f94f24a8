import { expect, test } from 'vitest';
import { failureOf } from '../../../src/node/failure.ts';
import { hostCheck } from '../../support/builders.ts';
import { ChartRun, prepared } from '../../support/chart-run.ts';

test('S22: a node whose machine has lost its address reports that when it exits', () => {
  const run = new ChartRun().done('prepare', prepared());
  run.looks(hostCheck({ lostAddress: 'no 10.0.0.4' })).elapse('contradictionHeld');
  expect(run.state).toBe('failed');
  expect(failureOf(run.snapshot, null)).toMatchObject({
    code: 'E2D_ADDRESS_LOST',
    message: expect.stringContaining('no 10.0.0.4'),
  });
});
