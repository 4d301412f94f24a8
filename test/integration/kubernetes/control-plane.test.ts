import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import type { Manifest } from '../../support/kubernetes/api-client.ts';
import { hasKubernetes } from '../../support/kubernetes/binaries.ts';
import { ControlPlane } from '../../support/kubernetes/control-plane.ts';
import { recoverNamespace } from './namespace-recovery.ts';

/** The tests share one control plane. Each uses its own namespace, and leaves etcd healthy. */
let plane: ControlPlane;

function configMap(namespace: string, name: string, value = name): Manifest {
  return { apiVersion: 'v1', kind: 'ConfigMap', metadata: { namespace, name }, data: { value } };
}

describe.skipIf(!hasKubernetes)('Kubernetes on e2d', () => {
  beforeAll(async () => {
    plane = new ControlPlane();
    await plane.start();
  }, 600_000);

  afterAll(() => plane.destroy());

  test(
    'K1, K2: gets a deleted namespace back with one command, and keeps it',
    () => recoverNamespace(plane),
    400_000,
  );

  test('loses no object and keeps serving when the leader loses its disk', async () => {
    const { api, cluster, apiServer } = plane;
    const { pid } = apiServer;
    await plane.createNamespace('lost-disk');
    const before = await api.apply(configMap('lost-disk', 'before'));
    await plane.isBackedUp();
    const leader = await cluster.leader();
    await leader.killBoth();
    await leader.loseDisk();
    const during = await api.apply(configMap('lost-disk', 'during'));
    leader.start();
    await cluster.isHealthy(cluster.nodes, 90_000);
    await leader.isSettled();
    expect(await api.get(configMap('lost-disk', 'before'))).toEqual(before);
    expect(await api.get(configMap('lost-disk', 'during'))).toEqual(during);
    expect(apiServer.pid).toBe(pid);
  });
});
