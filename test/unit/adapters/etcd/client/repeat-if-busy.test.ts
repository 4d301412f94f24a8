import { performance } from 'node:perf_hooks';
import { expect, onTestFinished, test, vi } from 'vitest';
import { Connection } from '../../../../../src/adapters/etcd/client/connection.ts';
import { EtcdError } from '../../../../../src/adapters/etcd/client/etcd-error.ts';

test.each([
  ['a read that timed out in a busy process', true, 'deadline', 0.9, 4],
  ['a read that timed out in an idle process', true, 'deadline', 0.1, 1],
  ['a read that was refused', true, 'no-leader', 0.9, 1],
  ['a call that may write', false, 'deadline', 0.9, 1],
] as const)('S17: the attempts of %s', async (_, onlyReads, code, utilization, attempts) => {
  const load = vi.spyOn(performance, 'eventLoopUtilization');
  onTestFinished(() => load.mockRestore());
  load.mockReturnValue({ idle: 0, active: 0, utilization });
  // The call never uses its client, so nothing is dialled.
  const connection = new Connection('http://etcd.invalid:2379', { onlyReads });
  onTestFinished(() => connection.close());
  const call = vi.fn(() => Promise.reject(new EtcdError(code, 'It failed.')));
  await expect(connection.local(call)).rejects.toMatchObject({ code });
  expect(call).toHaveBeenCalledTimes(attempts);
});

test.each([
  [0.9, [1_000, 2_000, 4_000, 8_000]],
  [0.1, [1_000]],
])('S17: at a load of %d, a patient read gets %j ms', async (utilization, expected) => {
  const load = vi.spyOn(performance, 'eventLoopUtilization');
  onTestFinished(() => load.mockRestore());
  load.mockReturnValue({ idle: 0, active: 0, utilization });
  const send = vi.fn().mockRejectedValue(new EtcdError('deadline', 'It failed.'));
  const connection = new Connection('http://etcd.invalid:2379', {});
  const read = connection.quorumOver(send, { timeoutMs: 1_000, isPatient: true });
  await expect(read).rejects.toMatchObject({ code: 'deadline' });
  expect(send.mock.calls.map(([{ timeoutMs }]) => timeoutMs)).toEqual(expected);
});
