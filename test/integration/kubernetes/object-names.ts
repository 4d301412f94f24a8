import { expect } from 'vitest';
import { z } from 'zod';
import { namesResource } from '../../../src/adapters/kubernetes/type-names.ts';
import { callE2d } from '../../support/call-e2d.ts';
import { type Manifest, parseResponse } from '../../support/kubernetes/api-client.ts';
import type { ControlPlane } from '../../support/kubernetes/control-plane.ts';

const namespace = 'names';
const metadata = { namespace, name: 'web' };
const schema = { openAPIV3Schema: { type: 'object' } };
const definition = {
  apiVersion: 'apiextensions.k8s.io/v1',
  kind: 'CustomResourceDefinition',
  metadata: { name: 'mice.names.test' },
  spec: {
    group: 'names.test',
    scope: 'Namespaced',
    names: { plural: 'mice', kind: 'Mouse', shortNames: ['mo'] },
    versions: [{ name: 'v1', served: true, storage: true, schema }],
  },
};
const mouse = { apiVersion: 'names.test/v1', kind: 'Mouse', metadata };
const secret = { apiVersion: 'v1', kind: 'Secret', metadata };
const configMap = { apiVersion: 'v1', kind: 'ConfigMap', metadata };
const defaultBackend = { service: { name: 'web', port: { number: 80 } } };
const others: readonly Manifest[] = [
  { apiVersion: 'v1', kind: 'Service', metadata, spec: { ports: [{ port: 80 }] } },
  { apiVersion: 'networking.k8s.io/v1', kind: 'Ingress', metadata, spec: { defaultBackend } },
  { ...secret, metadata: { namespace, name: 'same-key' } },
];
const node = { apiVersion: 'v1', kind: 'Node', metadata: { name: 'web' } };

/** Reads and restores objects by kubectl's names. Secrets are encrypted at rest. */
export async function useObjectNames(plane: ControlPlane): Promise<void> {
  const { api, storeFlags, etcdFlags } = plane;
  const call = (...args: readonly string[]) =>
    callE2d('snapshot', ...args, '--namespace', namespace, ...storeFlags);
  await plane.createNamespace(namespace);
  for (const one of [definition, node, secret, configMap, ...others]) await api.apply(one);
  const { uid } = (await api.apply(mouse)).metadata;
  for (const one of [node, secret, configMap, definition]) await api.delete(one);
  await plane.waitUntil('the definition is gone', async () => !(await api.get(definition)));
  await plane.isBackedUp();

  expect((await call('get-key', 'mo/web', '--yaml')).out).toContain(uid);
  const { out } = await call('log', 'svc/web', 'Ingress/web', 'nodes/web', '--since', '1h');
  expect([...new Set(out.match(/(?<=\/registry\/)\S+/g))]).toEqual([
    'minions/web',
    'services/specs/names/web',
    'ingress/names/web',
  ]);
  expect(await call('get-key', 'svc/wbe')).toMatchObject({
    exit: 2,
    err: expect.stringContaining('services/web --namespace names'),
  });
  const names = ['crd/mice.names.test', 'mouse/web', 'secret/web'];
  const { exit, err } = await call('restore-keys', ...names, '--yes', ...etcdFlags);
  expect(exit, err).toBe(0);
  const restored = await plane.waitUntil('the custom resource is served', () => api.get(mouse));
  expect(restored.metadata.uid).toBe(uid);
  expect(await api.get(secret)).not.toBeNull();
  expect(await api.get(configMap)).toBeNull();
  await knowsBuiltInNames(plane);
}

const groupsSchema = z.object({
  groups: z.array(
    z.object({ name: z.string(), preferredVersion: z.object({ groupVersion: z.string() }) }),
  ),
});
const resourcesSchema = z.object({
  resources: z.array(
    z.object({
      name: z.string(),
      kind: z.string(),
      verbs: z.array(z.string()),
      shortNames: z.array(z.string()).default([]),
    }),
  ),
});

/** kubectl gets its names from discovery, so e2d must know all that the API server lists there. */
async function knowsBuiltInNames({ api }: ControlPlane): Promise<void> {
  const { groups } = parseResponse(await api.send('GET', '/apis'), groupsSchema);
  const paths = groups
    .filter(({ name }) => !name.includes('.') || name.endsWith('.k8s.io'))
    .map(({ name, preferredVersion }) => [name, `/apis/${preferredVersion.groupVersion}`] as const);
  for (const [group, path] of [['', '/api/v1'] as const, ...paths]) {
    const { resources } = parseResponse(await api.send('GET', path), resourcesSchema);
    for (const { name, kind, shortNames, verbs } of resources) {
      if (!verbs.includes('watch')) continue;
      const directory = /^api(extensions|registration)\./.test(group) ? `${group}/${name}` : name;
      for (const type of [name, kind, `${name}.${group}`, ...shortNames])
        expect(await namesResource(type, directory), type).toBe(true);
    }
  }
}
