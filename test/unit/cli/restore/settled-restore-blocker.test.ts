import { expect, test, vi } from 'vitest';
import { settledRestoreBlocker } from '../../../../src/cli/restore/settled-restore-blocker.ts';
import { degraded } from '../status-example.ts';

const notAll = '2 of 3 nodes are running, and a rollback needs all of them';
const other = 'this node does not belong to a cluster yet';
const whole = { ...degraded, peers: [...degraded.peers, ...degraded.peers] };

test.each([
  ['waits for nodes that have just started', whole, notAll, null],
  ['does not wait for a node that is down', degraded, notAll, notAll],
  ['does not wait after any other refusal', whole, other, other],
])('the preflight of a restore %s', async (_, report, first, expected) => {
  const ask = vi.fn<Parameters<typeof settledRestoreBlocker>[0]>();
  ask.mockResolvedValueOnce({ sentence: first, mayPass: first === notAll }).mockResolvedValue(null);
  const options = { print: vi.fn(), signal: new AbortController().signal };
  expect(await settledRestoreBlocker(ask, report, options)).toBe(expected);
});
