import { firstValueFrom } from 'rxjs';
import { expect, test } from 'vitest';
import type { NodeResources } from '../../../../src/cluster/shared/resources.ts';
import { createObservers } from '../../../../src/node/observers.ts';

test('reports the exit of the watched etcd, even if e2d had requested it', async () => {
  const reason = { kind: 'stopped', sentence: 'it was stopped' } as const;
  const exited = Promise.resolve({ requested: true, reason });
  const etcd = { pid: 7, exited, stop: async () => null, release: () => undefined };
  const resources = { etcd, clock: { nowMs: () => 5 } } as unknown as NodeResources;
  const event = await firstValueFrom(createObservers(resources).watchEtcd({ pid: 7 }));
  expect(event).toEqual({ type: 'etcd.exited', atMs: 5, reason });
});
