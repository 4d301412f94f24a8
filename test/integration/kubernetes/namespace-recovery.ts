import { setTimeout as sleep } from 'node:timers/promises';
import { expect } from 'vitest';
import { z } from 'zod';
import { callE2d } from '../../support/call-e2d.ts';
import type { KubernetesObject, Manifest } from '../../support/kubernetes/api-client.ts';
import type { ControlPlane } from '../../support/kubernetes/control-plane.ts';

const namespace = 'recovery';
const labels = { app: 'web' };
const rbac = 'rbac.authorization.k8s.io';
const storage = { accessModes: ['ReadWriteOnce'], storageClassName: '' };
/** Kubernetes deletes a wrongly restored object again within a few seconds. */
const observationMs = 30_000;

function named(apiVersion: string, kind: string, fields: object = {}): Manifest {
  return { apiVersion, kind, metadata: { namespace, name: 'web' }, ...fields };
}

const namespaceObject = { apiVersion: 'v1', kind: 'Namespace', metadata: { name: namespace } };
const definition = named('apiextensions.k8s.io/v1', 'CustomResourceDefinition', {
  metadata: { name: 'widgets.recovery.test' },
  spec: {
    group: 'recovery.test',
    scope: 'Namespaced',
    names: { plural: 'widgets', kind: 'Widget' },
    versions: [
      { name: 'v1', served: true, storage: true, schema: { openAPIV3Schema: { type: 'object' } } },
    ],
  },
});
const volume = named('v1', 'PersistentVolume', {
  metadata: { name: namespace },
  spec: { ...storage, capacity: { storage: '1Gi' }, hostPath: { path: '/data' } },
});
const claim = named('v1', 'PersistentVolumeClaim', {
  spec: { ...storage, volumeName: namespace, resources: { requests: { storage: '1Gi' } } },
});
const widget = named('recovery.test/v1', 'Widget');
const contents: readonly Manifest[] = [
  claim,
  widget,
  named('apps/v1', 'Deployment', {
    spec: {
      replicas: 2,
      selector: { matchLabels: labels },
      template: { metadata: { labels }, spec: { containers: [{ name: 'web', image: 'web' }] } },
    },
  }),
  named('v1', 'Service', { spec: { type: 'NodePort', selector: labels, ports: [{ port: 80 }] } }),
  named('v1', 'ServiceAccount'),
  named(`${rbac}/v1`, 'Role', {
    rules: [{ apiGroups: [''], resources: ['secrets'], verbs: ['get'] }],
  }),
  named(`${rbac}/v1`, 'RoleBinding', {
    roleRef: { apiGroup: rbac, kind: 'Role', name: 'web' },
    subjects: [{ kind: 'ServiceAccount', namespace, name: 'web' }],
  }),
];
const secret = named('v1', 'Secret', { data: { password: 'c2VjcmV0' } });

const phaseOf = (object: KubernetesObject | null) =>
  z.object({ status: z.object({ phase: z.string() }) }).safeParse(object).data?.status.phase;

/**
 * Fills a namespace, deletes it and restores it. The returned function checks that the controllers
 * have kept it. That waits out `observationMs`, so do other work first.
 */
export async function recoverNamespace(plane: ControlPlane): Promise<() => Promise<void>> {
  const { api } = plane;
  await plane.createNamespace(namespace);
  for (const manifest of [definition, volume, ...contents]) await api.apply(manifest);
  // The garbage collector deletes this Secret if it is restored without its owner.
  const uid = (await api.get(widget))?.metadata.uid;
  const ownerReferences = [{ apiVersion: widget.apiVersion, kind: 'Widget', name: 'web', uid }];
  await api.apply({ ...secret, metadata: { ...secret.metadata, ownerReferences } });
  // e2d restores an encrypted Secret only if a live one has the same key.
  await api.apply({ ...secret, metadata: { name: 'same-key' } });
  await isRunning(plane);
  const before = await stateOf(plane);

  await api.delete(namespaceObject);
  await plane.waitUntil('the namespace is gone', async () => !(await api.get(namespaceObject)));
  await plane.waitUntil(
    'the volume is released',
    async () => phaseOf(await api.get(volume)) === 'Released',
  );
  const { exit, err } = await callE2d(
    ...['snapshot', 'restore-keys', '--namespace', namespace, '--yes', '--wait', '2m'],
    ...[...plane.storeFlags, ...plane.etcdFlags],
  );
  expect({ exit, err }).toMatchObject({ exit: 0 });
  expect(err).toContain(`volume ${namespace} was released, and will be bound again`);
  expect(err).toMatch(/Kubernetes recreates.*\n( {2}.*\n)* {2}\/registry\/pods\/recovery\//);
  expect(err).toContain('node ports');

  const observed = sleep(observationMs);
  await isRunning(plane);
  return async () => {
    await observed;
    expect(await stateOf(plane)).toEqual(before);
    expect(phaseOf(await api.get(claim))).toBe('Bound');
  };
}

async function isRunning(plane: ControlPlane): Promise<void> {
  await plane.waitUntil('the volume is bound, and the pods exist', async () => {
    const phases = [await plane.api.get(volume), await plane.api.get(claim)].map(phaseOf);
    const pods = await plane.api.list(`/api/v1/namespaces/${namespace}/pods`);
    return phases.every((phase) => phase === 'Bound') && pods.length === 2;
  });
}

/** Returns the objects without the fields that controllers rewrite. */
async function stateOf({ api }: ControlPlane) {
  const objects = await api.list(`/apis/apps/v1/namespaces/${namespace}/replicasets`);
  const account = `/api/v1/namespaces/${namespace}/serviceaccounts/default`;
  for (const target of [namespaceObject, account, secret, ...contents]) {
    const object = await api.get(target);
    if (object !== null) objects.push(object);
  }
  return objects.map(({ metadata: { name, uid, deletionTimestamp }, status: _, ...fields }) => {
    return { name, uid, deletionTimestamp, ...fields };
  });
}
