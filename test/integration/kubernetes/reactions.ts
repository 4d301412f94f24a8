import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'vitest';
import type { Manifest } from '../../support/kubernetes/api-client.ts';
import type { ControlPlane } from '../../support/kubernetes/control-plane.ts';
import { Operator, read, write } from '../../support/kubernetes/operator.ts';
import { listedActions } from '../../support/undo.ts';
import { definition, group, manifest, version } from './accident-kinds.ts';

/** Undoes mistakes to which Kubernetes has reacted, and which it allows in one direction only. */
export async function undoAfterReactions(plane: ControlPlane): Promise<void> {
  const operator = new Operator(plane);
  const cases = [
    keepsStoredVersion,
    patchesDefinition,
    keepsClaimSize,
    restoresClaims,
    exchangesNewClaims,
    rebindsOldVolume,
    refusesEmptyVolumes,
    savesCondemnedClaims,
    pointsToOwnerEdit,
    finishesSweep,
    keepsEditDuringDeletion,
  ];
  const results = await Promise.allSettled(
    cases.map(async (one) => {
      const namespace = one.name.toLowerCase();
      await plane.createNamespace(namespace);
      await one(operator, namespace);
    }),
  );
  for (const result of results) if (result.status === 'rejected') console.error(result.reason);
  expect(results.filter(({ status }) => status === 'rejected')).toEqual([]);
  await listsClaimsWithEdit(operator, 'listed-claims');
}

function named(namespace: string, name: string, one: Manifest): Manifest {
  return { ...one, metadata: { ...one.metadata, namespace, name } };
}

async function expectExit(
  code: number,
  operator: Operator,
  ...args: readonly string[]
): Promise<string> {
  const { exit, out, err } = await operator.e2d(...args);
  expect(exit, `${out}${err}`).toBe(code);
  return `${err}${out}`;
}

const undo = (code: number, operator: Operator, ...args: readonly string[]) =>
  expectExit(code, operator, 'undo', ...args, '--yes');

async function keepsStoredVersion(operator: Operator, namespace: string): Promise<void> {
  const { api } = operator.plane;
  const caches = definition('Cache');
  const cache = named(namespace, 'a', manifest(`${group}/v1`, 'Cache', { spec: { size: 1 } }));
  const inV2 = { ...cache, apiVersion: `${group}/v2` };
  for (const one of [caches, cache]) await api.apply(one);
  const versions = [version('v1', false), version('v2', true)];
  const period = await operator.periodOf(() =>
    operator.set(caches, ['spec', 'versions'], versions),
  );
  await api.apply({ ...inV2, spec: { size: 2 } });
  const [before = ''] = period.split('..');
  const selected = `crd/${caches.metadata.name}`;
  const reason = 'Objects may be stored in version v2';
  expect(await undo(1, operator, period, selected)).toContain(reason);
  const restore = ['snapshot', 'restore-keys', selected, '--at', before, '--overwrite', '--yes'];
  expect(await expectExit(1, operator, ...restore)).toContain(reason);

  // After a complete migration, the object's old version is the one that is missing.
  await operator.set(caches, ['status', 'storedVersions'], ['v2']);
  await operator.set(caches, ['spec', 'versions'], versions.slice(1));
  await api.delete(inV2);
  const put = [
    'snapshot',
    'get-key',
    `/registry/${group}/caches/${namespace}/a`,
    '--put',
    '--at',
    before,
  ];
  expect(await expectExit(1, operator, ...put)).toContain('It is stored in version v1');
  expect(await api.list(`/apis/${group}/v2/caches`)).toEqual([]);
}

/** A definition is stored in a version that the API server no longer serves. */
async function patchesDefinition(operator: Operator): Promise<void> {
  const queues = definition('Queue');
  const selected = `crd/${queues.metadata.name}`;
  const v1 = ['spec', 'versions', { name: 'v1' }];
  await operator.plane.api.apply(queues);
  await operator.until(queues, (one) => read(one, 'status', 'acceptedNames', 'kind'));
  await operator.set(
    queues,
    [...v1, 'additionalPrinterColumns'],
    [{ name: 'a', type: 'string', jsonPath: '.spec.a' }],
  );
  const before = await operator.get(queues);
  const period = await operator.periodOf(() =>
    operator.edit(queues, (one) => {
      write(one, [...v1, 'additionalPrinterColumns'], undefined);
      write(one, [...v1, 'schema', 'openAPIV3Schema', 'required'], ['status']);
    }),
  );
  await operator.set(queues, ['metadata', 'labels', 'team'], 'a');
  const { out, err } = await operator.e2d('undo', period, selected, '--patches', '--yes');
  expect(await operator.paste(out), err).toMatchObject({ exit: 0 });
  expect((await operator.get(queues))['spec']).toEqual(before['spec']);
}

/** Starts a StatefulSet of two pods that deletes their claims when it scales down. */
async function startDatabase(operator: Operator, namespace: string, policy: 'Retain' | 'Delete') {
  const { api, directory } = operator.plane;
  const labels = { app: 'db' };
  const storage = { accessModes: ['ReadWriteOnce'], storageClassName: namespace };
  const volumeOf = (name: string) => {
    const path = join(directory, name);
    mkdirSync(path);
    const spec = {
      ...storage,
      capacity: { storage: '1Gi' },
      hostPath: { path },
      persistentVolumeReclaimPolicy: policy,
    };
    return manifest('v1', 'PersistentVolume', { metadata: { name }, spec });
  };
  // Two are spare, so that new claims would be bound as well.
  for (const count of [0, 1, 2, 3]) await api.apply(volumeOf(`${namespace}-${count}`));
  const spec = {
    replicas: 2,
    podManagementPolicy: 'Parallel',
    selector: { matchLabels: labels },
    template: { metadata: { labels }, spec: { containers: [{ name: 'db', image: 'db' }] } },
    persistentVolumeClaimRetentionPolicy: { whenScaled: 'Delete', whenDeleted: 'Delete' },
    volumeClaimTemplates: [
      {
        metadata: { name: 'data' },
        spec: { ...storage, resources: { requests: { storage: '1Gi' } } },
      },
    ],
  };
  const set = named(namespace, 'db', manifest('apps/v1', 'StatefulSet', { spec }));
  await api.apply(set);
  const claims = [0, 1].map((at) =>
    named(namespace, `data-db-${at}`, manifest('v1', 'PersistentVolumeClaim')),
  );
  const pods = [0, 1].map((at) => named(namespace, `db-${at}`, manifest('v1', 'Pod')));
  const isBound = (object: unknown) => read(object, 'status', 'phase') === 'Bound';
  /** Waits for the pods, and returns the UID and the volume of each claim. */
  const mounted = async () => {
    for (const pod of pods)
      await operator.until(pod, ({ metadata }) => !metadata.deletionTimestamp);
    const bound = await Promise.all(
      claims.map((claim) =>
        operator.until(
          claim,
          (one) =>
            isBound(one) && read(one, 'metadata', 'ownerReferences', '0', 'kind') === 'StatefulSet',
        ),
      ),
    );
    const names = bound.map((claim) => String(read(claim, 'spec', 'volumeName')));
    for (const name of names)
      await operator.until(manifest('v1', 'PersistentVolume', { metadata: { name } }), isBound);
    return bound.map(({ metadata }, at) => ({ uid: metadata.uid, volume: names[at] }));
  };
  const scale = (replicas: number) =>
    operator.periodOf(() => operator.set(set, ['spec', 'replicas'], replicas));
  const scaleToZero = async () => {
    const period = await scale(0);
    for (const claim of claims) await operator.isGone(claim);
    return period;
  };
  return { set, claims, pods, mounted, scale, scaleToZero, before: await mounted() };
}

async function restoresClaims(operator: Operator, namespace: string): Promise<void> {
  const { set, mounted, scale, scaleToZero, before } = await startDatabase(
    operator,
    namespace,
    'Retain',
  );
  const selected = ['statefulset/db', '--namespace', namespace];
  await undo(0, operator, await scaleToZero(), ...selected);
  expect(await mounted()).toEqual(before);

  // The patch must not reach a shell before the claims are back.
  const [from] = (await scaleToZero()).split('..');
  const period = `${from}..${await operator.revision()}`;
  await operator.set(set, ['metadata', 'labels', 'team'], 'a');
  const command = ['undo', period, '--namespace', namespace, '--patches'];
  expect(await operator.e2d(...command, '--dry-run')).toMatchObject({ exit: 1, out: '' });
  const { out, err } = await operator.e2d(...command, '--yes');
  expect(out, err).toMatch(/^kubectl patch statefulsets.v1.apps\/db /);
  expect(await operator.paste(out)).toMatchObject({ exit: 0 });
  expect(await mounted()).toEqual(before);

  expect(await undo(1, operator, await scale(3), ...selected)).toContain(
    'would delete claims such as data-db-2',
  );
}

/** It runs alone, because other writes would join the action. */
async function listsClaimsWithEdit(operator: Operator, namespace: string): Promise<void> {
  const { plane } = operator;
  await plane.createNamespace(namespace);
  const { mounted, scaleToZero, before } = await startDatabase(operator, namespace, 'Retain');
  const [since = ''] = (await scaleToZero()).split('..');
  await plane.isBackedUp();
  const actions = await listedActions(
    '--since',
    since,
    '--namespace',
    namespace,
    ...plane.storeFlags,
  );
  expect(actions).toMatchObject([
    { summary: expect.stringContaining('which deleted 2 persistentvolumeclaims') },
  ]);
  await undo(0, operator, actions[0]!.id);
  expect(await mounted()).toEqual(before);
}

async function keepsClaimSize(operator: Operator, namespace: string): Promise<void> {
  const fields = {
    metadata: { name: namespace },
    provisioner: 'kubernetes.io/no-provisioner',
    allowVolumeExpansion: true,
  };
  await operator.plane.api.apply(manifest('storage.k8s.io/v1', 'StorageClass', fields));
  const claim = (await startDatabase(operator, namespace, 'Retain')).claims[0]!;
  const size = ['spec', 'resources', 'requests', 'storage'];
  const period = await operator.periodOf(() => operator.set(claim, size, '1500Mi'));
  expect(await undo(1, operator, period, 'pvc/data-db-0', '--namespace', namespace)).toContain(
    'would shrink from 1500Mi to 1Gi',
  );
  expect(read(await operator.get(claim), ...size)).toBe('1500Mi');
}

async function exchangesNewClaims(operator: Operator, namespace: string): Promise<void> {
  const { pods, mounted, scale, scaleToZero, before } = await startDatabase(
    operator,
    namespace,
    'Retain',
  );
  const command = [await scaleToZero(), 'statefulset/db', '--namespace', namespace];
  await scale(2);
  expect(await mounted()).not.toEqual(before);
  const advised = [
    '--key',
    `/registry/persistentvolumeclaims/${namespace}/data-db-0`,
    '--overwrite',
  ];
  expect(await undo(1, operator, ...command)).toContain(advised.join(' '));
  expect(await undo(0, operator, command[0]!, ...advised)).toContain('delete them: db-0.');
  expect(await undo(0, operator, ...command, '--overwrite')).toContain('delete them: db-1.');
  for (const pod of pods) await operator.plane.api.delete(pod);
  expect(await mounted()).toEqual(before);
}

/** Follows the advice for a claim whose StatefulSet was deleted and created again. */
async function rebindsOldVolume(operator: Operator, namespace: string): Promise<void> {
  const { api } = operator.plane;
  const { set, claims, pods, mounted, before } = await startDatabase(operator, namespace, 'Retain');
  const period = await operator.periodOf(() => api.delete(set));
  for (const claim of claims) await operator.isGone(claim);
  await api.apply(set);
  await mounted();
  const name = before[0]!.volume!;
  expect(await undo(1, operator, period, 'statefulset/db', '--namespace', namespace)).toContain(
    `If its volume ${name} still exists`,
  );
  const volume = manifest('v1', 'PersistentVolume', { metadata: { name } });
  await operator.set(volume, ['spec', 'claimRef', 'uid'], undefined);
  await api.delete(claims[0]!);
  await operator.isGone(claims[0]!);
  await api.delete(pods[0]!);
  expect((await mounted())[0]?.volume).toBe(name);
}

async function refusesEmptyVolumes(operator: Operator, namespace: string): Promise<void> {
  const { set, mounted, scaleToZero, before } = await startDatabase(operator, namespace, 'Delete');
  const command = [await scaleToZero(), 'statefulset/db', '--namespace', namespace];
  for (const { volume: name } of before)
    await operator.isGone(manifest('v1', 'PersistentVolume', { metadata: { name } }));
  expect(await undo(1, operator, ...command)).toContain('would start on new, empty volumes');
  expect(read(await operator.get(set), 'spec', 'replicas')).toBe(0);
  await undo(1, operator, ...command, '--force');
  expect(await mounted()).not.toEqual(before);
}

/** The pods are still stopping, so the claims exist, but already belong to them. */
async function savesCondemnedClaims(operator: Operator, namespace: string): Promise<void> {
  const { pods, mounted, scale, before } = await startDatabase(operator, namespace, 'Delete');
  const finalizers = ['metadata', 'finalizers'];
  for (const pod of pods) await operator.set(pod, finalizers, [`${group}/stopping`]);
  const period = await scale(0);
  for (const pod of pods) await operator.until(pod, ({ metadata }) => metadata.deletionTimestamp);
  await undo(0, operator, period, 'statefulset/db', '--namespace', namespace);
  for (const pod of pods) await operator.set(pod, finalizers, undefined);
  expect(await mounted()).toEqual(before);
}

async function pointsToOwnerEdit(operator: Operator, namespace: string): Promise<void> {
  const { api } = operator.plane;
  const settings = named(namespace, 'settings', manifest('v1', 'ConfigMap'));
  const { uid } = (await api.apply(settings)).metadata;
  const { name, uid: ownerUid } = (await api.apply(named('default', namespace, settings))).metadata;
  const from = await operator.revision();
  const ownerReferences = [{ apiVersion: 'v1', kind: 'ConfigMap', name, uid: ownerUid }];
  const edit = (
    await api.apply({ ...settings, metadata: { ...settings.metadata, ownerReferences } })
  ).metadata.resourceVersion;
  await operator.isGone(settings);
  const deletion = `${edit}..${await operator.revision()}`;
  expect(await undo(1, operator, deletion, '--namespace', namespace)).toContain(
    `undo that edit instead. Its last change was at revision ${edit}.`,
  );
  await undo(0, operator, `${from}..${edit}`, '--namespace', namespace);
  const { metadata } = await operator.get(settings);
  expect([metadata.uid, metadata['ownerReferences']]).toEqual([uid, undefined]);
}

async function keepsEditDuringDeletion(operator: Operator, name: string): Promise<void> {
  const { api } = operator.plane;
  const finalizers = [`${group}/held`];
  const namespace = manifest('v1', 'Namespace', { metadata: { name } });
  const held = named(name, 'held', manifest('v1', 'ConfigMap', { metadata: { finalizers } }));
  await api.apply(held);
  const period = await operator.periodOf(() => api.delete(namespace));
  await operator.until(namespace, (one) => read(one, 'status', 'conditions'));
  await operator.until(held, ({ metadata }) => metadata.deletionTimestamp);
  for (const one of [namespace, held]) await operator.set(one, ['metadata', 'labels', 'team'], 'a');
  await undo(0, operator, period, '--namespace', name);
  await undo(0, operator, period, '--namespace', name, '--dry-run');
  const kept = await Promise.all([namespace, held].map((one) => operator.get(one)));
  expect(kept).toMatchObject([
    { spec: { finalizers: ['kubernetes'] }, status: { phase: 'Active' } },
    { metadata: { finalizers } },
  ]);
  for (const { metadata } of kept)
    expect([read(metadata, 'labels', 'team'), metadata.deletionTimestamp]).toEqual([
      'a',
      undefined,
    ]);
}

/** A finalizer keeps the namespace, and this test plays the controller's last pass. */
async function finishesSweep(operator: Operator, name: string): Promise<void> {
  const { api } = operator.plane;
  const namespace = manifest('v1', 'Namespace', { metadata: { name } });
  const held = named(
    name,
    'held',
    manifest('v1', 'ConfigMap', { metadata: { finalizers: [`${group}/held`] } }),
  );
  const late = named(name, 'late', manifest('v1', 'ConfigMap'));
  await api.apply(held);
  const period = await operator.periodOf(() => api.delete(namespace));
  await operator.until(namespace, (one) => read(one, 'status', 'conditions'));
  await operator.until(held, ({ metadata }) => metadata.deletionTimestamp);
  const undone = undo(0, operator, period, '--namespace', name);
  await Promise.race([
    undone,
    operator.until(namespace, ({ metadata }) => !metadata.deletionTimestamp),
  ]);
  const { uid } = (
    await operator.plane.waitUntil('the namespace is active', () =>
      api.apply(late).catch(() => null),
    )
  ).metadata;
  await api.delete(late);
  await operator.edit(namespace, (one) => Object.assign(one, { spec: {} }), '/finalize');
  await undone;
  expect((await api.get(late))?.metadata.uid).toBe(uid);
  expect((await operator.get(held)).metadata.deletionTimestamp).toBeUndefined();
  expect((await operator.get(namespace))['spec']).toEqual({ finalizers: ['kubernetes'] });
}
