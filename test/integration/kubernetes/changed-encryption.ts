import { expect } from 'vitest';
import { callE2d } from '../../support/call-e2d.ts';
import type { ControlPlane } from '../../support/kubernetes/control-plane.ts';
import { Operator } from '../../support/kubernetes/operator.ts';
import { listedActions } from '../../support/undo.ts';

/** Encrypts these resources with one key, named as k3s does, and without the provider `identity`. */
function configure(plane: ControlPlane, resources: readonly string[], time: string): string {
  const name = `aescbckey-2026-03-09T${time}+01:00`;
  const keys = [{ name, secret: btoa(name.slice(-32)) }];
  const config = {
    apiVersion: 'apiserver.config.k8s.io/v1',
    kind: 'EncryptionConfiguration',
    resources: [{ resources, providers: [{ aescbc: { keys } }] }],
  };
  return plane.file('encryption.json', JSON.stringify(config));
}

export function firstEncryptionFlags(plane: ControlPlane): readonly string[] {
  return [`--encryption-provider-config=${configure(plane, ['limitranges'], '09:46:54')}`];
}

/** Deletes an unencrypted and an encrypted object. The API server then gets another key for both. */
export async function refuseUnreadableObjects(plane: ControlPlane): Promise<void> {
  const { api } = plane;
  // The backup supplies the address and certificates of etcd, the backup store, and its key.
  const flags = ['--state-dir', plane.backupStateDir];
  const pair = (name: string) =>
    ['Secret', 'LimitRange'].map((kind) => ({ apiVersion: 'v1', kind, metadata: { name } }));
  for (const one of pair('old')) await api.apply(one);
  for (const { metadata } of await api.list('/api/v1/secrets'))
    await api.delete(`/api/v1/namespaces/${metadata.namespace}/secrets/${metadata.name}`);
  await api.delete('/api/v1/namespaces/default/limitranges/old');
  await plane.controllerManager.stop();
  await plane.apiServer.stop();
  configure(plane, ['secrets', 'limitranges', 'persistentvolumeclaims'], '09:58:02');
  await plane.startApiServer();
  for (const one of pair('new')) await api.apply(one);
  await plane.isBackedUp();

  const actions = await listedActions(...flags);
  for (const [resource, text] of [
    ['secrets', 'It is not encrypted'],
    ['limitranges', '09:46:54+01:00, which no live value uses'],
  ] as const) {
    const key = `/registry/${resource}/default/old`;
    const id = actions.find(({ deleted }) => deleted.includes(key))?.id ?? '';
    for (const command of [
      ['undo', id, '--key', key, '--yes'],
      ['snapshot', 'restore-keys', key, '--yes'],
      ['snapshot', 'get-key', key, '--put'],
    ]) {
      const result = await callE2d(...command, ...flags);
      expect(result).toMatchObject({ exit: 1, err: expect.stringContaining(text) });
    }
    expect(await api.list(`/api/v1/${resource}`)).toMatchObject([{ metadata: { name: 'new' } }]);
  }
}

/** Runs after `refuseUnreadableObjects`, and plays the controller, which that has stopped. */
export async function restoreEncryptedClaim(plane: ControlPlane): Promise<void> {
  const [{ api }, operator] = [plane, new Operator(plane)];
  const spec = { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '1Gi' } } };
  const claim = {
    apiVersion: 'v1',
    kind: 'PersistentVolumeClaim',
    metadata: { name: 'data' },
    spec,
  };
  const { uid } = (await api.apply(claim)).metadata;
  await api.delete(claim);
  const period = await operator.periodOf(() => operator.set(claim, ['metadata', 'finalizers'], []));
  await operator.isGone(claim);
  const { exit, err } = await operator.e2d('undo', period, '--namespace', 'default', '--yes');
  expect(exit, err).toBe(0);
  const { metadata } = await operator.get(claim);
  expect([metadata.uid, metadata.deletionTimestamp]).toEqual([uid, undefined]);
}
