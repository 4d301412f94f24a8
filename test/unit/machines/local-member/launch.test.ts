import { expect, test } from 'vitest';
import { launchRequest } from '../../../../machines/local-member/launch.ts';
import { settledVoter } from '../../../support/chart-run.ts';

test('S36: a restored member skips etcd’s initial check, but not at a planned restart', () => {
  const { context } = settledVoter();
  const restored = { ...context, failedStarts: 0, launch: { ...context.launch, isRestored: true } };
  expect(launchRequest(restored).launch.isRestored).toBe(true);
  const restart = { ...context.restart, turn: { leaseId: '1', untilMs: null, isUsed: true } };
  expect(launchRequest({ ...restored, restart }).launch).not.toHaveProperty('isRestored');
});
