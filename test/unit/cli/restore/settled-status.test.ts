import { expect, test } from 'vitest';
import { settledStatus } from '../../../../src/cli/restore/settled-restore-blocker.ts';

test('S28: a restore waits for a node that is between two attempts', async () => {
  const states = ['active.deciding.surveying', 'active.restoringFromSnapshot.choosing'];
  const ask = async () => ({ node: { state: states.shift() }, waitingFor: null }) as never;
  const { node } = await settledStatus(ask, new AbortController().signal);
  expect(node.state).toBe('active.restoringFromSnapshot.choosing');
});
