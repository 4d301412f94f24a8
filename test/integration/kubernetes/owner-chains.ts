import { randomBytes } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, vi } from 'vitest';
import { parse } from 'yaml';
import { z } from 'zod';
import { RawKeys } from '../../../src/adapters/etcd/client/raw-keys.ts';
import { callE2d } from '../../support/call-e2d.ts';
import type { KubernetesObject, Manifest } from '../../support/kubernetes/api-client.ts';
import type { ControlPlane } from '../../support/kubernetes/control-plane.ts';

const namespace = 'chains';
const group = 'chains.test';
/** More objects than fit in one transaction. */
const fillers = 130;
const namespacePath = `/api/v1/namespaces/${namespace}`;
const databases = `/apis/${group}/v1/namespaces/${namespace}/databases`;
const objectPaths = [databases, `${namespacePath}/secrets`, `${namespacePath}/configmaps`];

/** Makes the API server encrypt Secrets, and store custom resources as CBOR. */
export function storageFlags(plane: ControlPlane): readonly string[] {
  const keys = [{ name: 'one', secret: randomBytes(32).toString('base64') }];
  const config = {
    apiVersion: 'apiserver.config.k8s.io/v1',
    kind: 'EncryptionConfiguration',
    resources: [{ resources: ['secrets'], providers: [{ aescbc: { keys } }] }],
  };
  return [
    `--encryption-provider-config=${plane.file('encryption.json', JSON.stringify(config))}`,
    '--feature-gates=CBORServingAndStorage=true',
  ];
}

const definition = {
  apiVersion: 'apiextensions.k8s.io/v1',
  kind: 'CustomResourceDefinition',
  metadata: { name: `databases.${group}` },
  spec: {
    group,
    scope: 'Namespaced',
    names: { plural: 'databases', kind: 'Database' },
    versions: [
      { name: 'v1', served: true, storage: true, schema: { openAPIV3Schema: { type: 'object' } } },
    ],
  },
};

const outputSchema = z.object({
  keys: z.array(
    z.object({
      name: z.string(),
      action: z.string(),
      reason: z.string().optional(),
      message: z.string().optional(),
    }),
  ),
});

function create({ api }: ControlPlane, kind: string, name: string, owner?: KubernetesObject) {
  const ownerReferences = (owner === undefined ? [] : [owner]).map(
    ({ apiVersion, kind, metadata: { name, uid } }) => ({ apiVersion, kind, name, uid }),
  );
  const apiVersion = kind === 'Database' ? `${group}/v1` : 'v1';
  const manifest: Manifest = {
    apiVersion,
    kind,
    metadata: { namespace, name, ...(owner && { ownerReferences }) },
  };
  return api.apply(manifest);
}

/** Returns the UID of each object by its name, which is unique in this test. */
async function uids({ api }: ControlPlane): Promise<Record<string, string>> {
  const lists = await Promise.all(objectPaths.map((path) => api.list(path)));
  const objects = lists.flat().filter(({ metadata }) => metadata.name !== 'kube-root-ca.crt');
  return Object.fromEntries(objects.map(({ metadata }) => [metadata.name, metadata.uid]));
}

/** `afterWrite` gives the garbage collector its turn after each transaction, on any machine. */
async function restoreKeys(
  plane: ControlPlane,
  args: readonly string[],
  afterWrite: () => Promise<unknown> = () => hasCollected(plane),
) {
  const { putAll } = RawKeys.prototype;
  const spy = vi.spyOn(RawKeys.prototype, 'putAll');
  spy.mockImplementation(async function (this: RawKeys, puts) {
    const revision = await putAll.call(this, puts);
    await afterWrite();
    return revision;
  });
  const { exit, out, err } = await callE2d(
    ...['snapshot', 'restore-keys', ...args, '--yes', '--json', '--wait', '2m'],
    ...[...plane.storeFlags, ...plane.etcdFlags],
  ).finally(() => spy.mockRestore());
  expect(out, err).not.toBe('');
  const { keys } = outputSchema.parse(JSON.parse(out));
  const refused = keys.filter(({ action }) => action === 'refuse');
  for (const { reason, message } of refused) {
    expect(reason, message).toBe('deleted-again');
    expect(message).toContain('restart the active kube-controller-manager');
  }
  expect(exit).toBe(refused.length === 0 ? 0 : 1);
  return { keys, lost: refused.map(({ name }) => name.split('/').at(-1)) };
}

/** Deletes a new object's owner. The garbage collector has then caught up with earlier writes. */
async function hasCollected(plane: ControlPlane): Promise<void> {
  const owner = await create(plane, 'Database', 'probe');
  await create(plane, 'ConfigMap', 'probe-dependent', owner);
  await plane.api.delete(`${databases}/probe`);
  await plane.waitUntil(
    'the garbage collector has run',
    async () => !(await plane.api.get(`${namespacePath}/configmaps/probe-dependent`)),
  );
}

/** Restores owner chains of three levels in several transactions, under the garbage collector. */
export async function recoverOwnerChains(plane: ControlPlane): Promise<void> {
  const { api, cluster } = plane;
  await plane.createNamespace(namespace);
  await api.apply(definition);
  const database = await create(plane, 'Database', 'database');
  const password = await create(plane, 'Secret', 'password', database);
  await create(plane, 'ConfigMap', 'of-password', password);
  const settings = await create(plane, 'ConfigMap', 'settings', database);
  await create(plane, 'Secret', 'of-settings', settings);
  // With these, a Secret that is written by its kind's rank is a transaction before its owner.
  await Promise.all(
    Array.from({ length: fillers }, (_, at) => create(plane, 'ConfigMap', `f${at}`)),
  );
  // e2d restores an encrypted value only if a live one has the same key.
  const last = await api.apply({ apiVersion: 'v1', kind: 'Secret', metadata: { name: 'in-use' } });
  const at = ['--at', last.metadata.resourceVersion];
  await hasCollected(plane);
  const before = await uids(plane);

  // The garbage collector deletes the dependents, and remembers that their owner is gone.
  await api.delete(`${databases}/database`);
  await plane.waitUntil('the chains are gone', async () => {
    return Object.keys(await uids(plane)).length === fillers;
  });
  await api.delete(`${namespacePath}/configmaps`);
  await plane.isBackedUp();

  // Without its owner, the Secret is always deleted again.
  const alone = await restoreKeys(plane, [`/registry/secrets/${namespace}/password`, ...at], () =>
    plane.waitUntil(
      'the Secret is gone',
      async () => !(await api.get(`${namespacePath}/secrets/password`)),
    ),
  );
  expect(alone.lost).toEqual(['password']);

  const first = await restoreKeys(plane, ['--namespace', namespace, ...at]);
  const order = first.keys.map(({ name }) => name.split('/').at(-1));
  expect(order.filter((name) => /database|password|settings/.test(`${name}`))).toEqual([
    'database',
    'settings',
    'password',
    'of-password',
    'of-settings',
  ]);
  const written = await (await cluster.leader()).gateway.list(
    `/registry/configmaps/${namespace}/f`,
  );
  expect(new Set(written.map(({ modRevision }) => modRevision)).size).toBeGreaterThan(1);
  const kept = await uids(plane);
  expect(
    Object.keys(before)
      .filter((name) => !(name in kept))
      .sort(),
  ).toEqual(first.lost.sort());

  await plane.controllerManager.stop();
  await plane.startControllerManager();
  expect(await restoreKeys(plane, ['--namespace', namespace, ...at])).toMatchObject({ lost: [] });
  await hasCollected(plane);
  expect(await uids(plane)).toEqual(before);

  const read = (...args: readonly string[]) =>
    callE2d(
      'snapshot',
      'get-key',
      `/registry/${group}/databases/${namespace}/database`,
      ...args,
      ...at,
      ...plane.storeFlags,
    );
  const file = join(plane.directory, 'database.cbor');
  await read('--output', file);
  expect(readFileSync(file).toString('hex', 0, 3)).toBe('d9d9f7');
  const { managedFields: _, resourceVersion: __, ...metadata } = database.metadata;
  expect(parse((await read('--yaml')).out)).toEqual({ ...database, metadata });
}
