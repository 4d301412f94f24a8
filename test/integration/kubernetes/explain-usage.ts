import { expect } from 'vitest';
import { callE2d } from '../../support/call-e2d.ts';
import type { ControlPlane } from '../../support/kubernetes/control-plane.ts';
import { usageOf } from '../../support/usage.ts';

const namespace = 'noisy';
const eventsPath = `/api/v1/namespaces/${namespace}/events`;
const events = 40;

/** Fills a real API server's etcd with Events, and checks that `e2d usage` names them. */
export async function explainUsage(plane: ControlPlane): Promise<void> {
  await fill(plane);
  const before = await usageOf(...plane.etcdFlags);
  const keysOf = (name: string) => before.groups.find((group) => group.name === name)?.keys;
  expect(before.kubernetes?.root).toBe('/registry');
  expect(before.kubernetes?.kinds[0]?.name).toBe('events');
  expect(before.kubernetes?.namespaces[0]?.name).toBe(namespace);
  expect(keysOf(`events in ${namespace}`)).toBe(events);
  expect(keysOf(`gadgets.usage.test in ${namespace}`)).toBe(1);
  expect(keysOf('services in default')).toBe(1);
  const roles = await plane.api.list('/apis/rbac.authorization.k8s.io/v1/clusterroles');
  expect(keysOf('clusterroles')).toBe(roles.length);

  const { out } = await callE2d('usage', ...plane.etcdFlags);
  expect(out).not.toMatch(/etcdctl.* del /);
  expect(before.cause).toMatchObject({ kind: 'live-data', name: 'events', likelyWriter: 'test' });
  await plane.api.delete(eventsPath);
}

async function fill(plane: ControlPlane): Promise<void> {
  const { api } = plane;
  await plane.createNamespace(namespace);
  const schema = { openAPIV3Schema: { type: 'object' } };
  await api.apply({
    apiVersion: 'apiextensions.k8s.io/v1',
    kind: 'CustomResourceDefinition',
    metadata: { name: 'gadgets.usage.test' },
    spec: {
      ...{ group: 'usage.test', scope: 'Namespaced', names: { plural: 'gadgets', kind: 'Gadget' } },
      versions: [{ name: 'v1', served: true, storage: true, schema }],
    },
  });
  await plane.waitUntil('Gadgets are served', () =>
    api.apply({ apiVersion: 'usage.test/v1', kind: 'Gadget', metadata: { namespace, name: 'g' } }),
  );
  for (let index = 0; index < events; index += 1) {
    await api.apply({
      apiVersion: 'v1',
      kind: 'Event',
      metadata: { namespace, name: `event-${index}` },
      involvedObject: { kind: 'Pod', namespace, name: 'web' },
      message: 'x'.repeat(150_000),
    });
  }
}
