import { expect, test, vi } from 'vitest';
import { makePlan } from '../../../../machines/lifecycle/plan.ts';
import { because } from '../../../../machines/runtime/effect-input.ts';
import { EtcdError } from '../../../../src/adapters/etcd/client/etcd-error.ts';
import { takeSnapshot } from '../../../../src/cluster/backup/snapshots/take-snapshot.ts';
import { confirmRestoreRequest } from '../../../../src/cluster/restore/effects.ts';
import { status } from '../../../support/builders.ts';
import { scriptedEndpoint, scriptedPool } from '../../adapters/etcd/scripted-endpoint.ts';

const url = 'http://a:2379';
const { signal } = new AbortController();
const timeout = new EtcdError('deadline', 'no answer');

test('the safety snapshot of a rollback survives timeouts of etcd', async () => {
  const endpoint = scriptedEndpoint(url, {
    status: async () => ({ ...status('a'), alarms: [] }),
    linearizableRead: vi.fn().mockRejectedValueOnce(timeout).mockResolvedValue(undefined),
  });
  const take = vi.fn().mockRejectedValueOnce(timeout).mockResolvedValue({ revision: 7 });
  const host = { snapshots: { take } };
  const resources = { host, endpoints: scriptedPool(endpoint), config: {} };
  const request = {
    trigger: 'before-change',
    lineage: 'oak',
    endpoints: [url],
    clusterId: 'c1',
    requiredSize: 3,
    ...because('S2', 'a rollback'),
  } as const;
  expect(await takeSnapshot(resources as never, request, signal)).toEqual({ revision: 7 });
  const patient = expect.objectContaining({ isPatient: true });
  expect(endpoint.linearizableRead, 'S17').toHaveBeenCalledWith(patient);
});

test.each([
  ['deadline', 3],
  ['wrong-member', 1],
] as const)('a rollback request fails with "%s" at attempt %i', async (code, attempts) => {
  const get = vi.fn().mockRejectedValue(new EtcdError(code, 'failed'));
  const plan = makePlan('nonce', [], { coordinator: 'a', snapshot: undefined });
  const etcd = scriptedEndpoint(url, { get });
  const confirmed = confirmRestoreRequest({ plan, isOwn: true }, etcd, signal);
  await expect(confirmed).rejects.toMatchObject({ code });
  expect(get).toHaveBeenCalledTimes(attempts);
});
