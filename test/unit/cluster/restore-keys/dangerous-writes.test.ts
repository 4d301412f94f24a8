import { describe, expect, test } from 'vitest';
import { selectorOf } from '../../../../src/cluster/restore-keys/selector.ts';
import { configMaps, encrypted, type Objects, plan } from './memory-plan.ts';

test('S39: an unencrypted value is refused, unless its resource has another one', async () => {
  const refused = await plan({ 'secrets/shop/a': {} }, { 'secrets/other/a': encrypted });
  expect(refused.outcome('secrets/shop/a')).toBe('encryption-key-unknown');
  const live = { 'secrets/other/a': encrypted, 'secrets/other/b': {} };
  expect((await plan({ 'secrets/shop/a': {} }, live)).outcome('secrets/shop/a')).toBe('create');
});

test('S39: an unencrypted Secret gets a warning if no live one shows the encryption', async () => {
  const { find } = await plan({ 'secrets/shop/a': {}, 'configmaps/shop/a': {} });
  expect(find('secrets/shop/a')?.warnings).toEqual([expect.stringContaining('no live value')]);
  expect(find('configmaps/shop/a')?.warnings).toEqual([]);
});

test.each(['namespaces/shop', 'persistentvolumeclaims/shop/a'])(
  'S37: the advice for %s cancels its deletion, instead of waiting for it',
  async (key) => {
    const live = { [key]: { metadata: { deletionTimestamp: 'then', finalizers: ['a.test/b'] } } };
    const stored = { [key]: {}, 'secrets/shop/a': {} };
    const message = expect.stringMatching(
      /finalizer a\.test\/b\. To cancel .* only this key .* --overwrite/,
    );
    expect((await plan(stored, live)).find(key)?.verdict).toMatchObject({ message });
    const { find, outcome } = await plan(stored, live, { overwrite: true });
    expect([key, 'secrets/shop/a'].map(outcome)).toEqual(['overwrite', 'create']);
    expect(find(key)?.warnings).toEqual([expect.stringContaining('may already have destroyed')]);
  },
);

test('a cancelled deletion of a namespace leaves its default account to Kubernetes', async () => {
  const live = { 'namespaces/shop': { metadata: { deletionTimestamp: 'then' } } };
  const { outcome } = await plan({ 'serviceaccounts/shop/default': {} }, live, { overwrite: true });
  expect(outcome('serviceaccounts/shop/default')).toBe('recreated');
});

describe('S39: a volume with the policy Delete', () => {
  const [volume, claim] = ['persistentvolumes/v', 'persistentvolumeclaims/shop/a'];
  const claimRef = { namespace: 'shop', name: 'a', uid: claim };
  const spec = { claimRef, persistentVolumeReclaimPolicy: 'Delete' };
  const both = { [volume]: { spec }, [claim]: { spec: { volumeName: 'v' } } };

  test.each<[string, Objects, Objects]>([
    ['is gone', { [volume]: { spec } }, {}],
    ['was replaced', both, { [claim]: { metadata: { uid: 'new' } } }],
    ['is being deleted', both, { [claim]: { metadata: { deletionTimestamp: 'then' } } }],
    ['had released it', { ...both, [volume]: { spec, status: { phase: 'Released' } } }, {}],
    ['is hidden', { [volume]: encrypted }, { 'persistentvolumes/w': encrypted }],
  ])('is refused if its claim %s', async (_, stored, live) => {
    expect((await plan(stored, live)).outcome(volume)).toBe('claim-missing');
  });

  test('is refused once it is released, and so is a claim that would lack it', async () => {
    const stored = { ...both, [volume]: { spec, status: { phase: 'Released' } } };
    expect((await plan(stored)).outcome(claim)).toBe('volume-in-use');
    expect((await plan(stored, { [claim]: both[claim] })).outcome(volume)).toBe('claim-missing');
  });

  test.each([
    ['Delete', 'volume-in-use'],
    ['Retain', 'overwrite'],
  ])('does not release the volume of a new claim, whose policy is %s', async (policy, expected) => {
    const live = {
      [claim]: { metadata: { uid: 'new' }, spec: { volumeName: 'w' } },
      'persistentvolumes/w': { spec: { persistentVolumeReclaimPolicy: policy } },
    };
    expect((await plan(both, live, { overwrite: true })).outcome(claim)).toBe(expected);
  });

  test('is written in one transaction with its claim', async () => {
    const { cluster, write } = await plan({ ...both, ...configMaps(126) });
    await write();
    expect(cluster.transactions.at(-1)).toEqual([claim, volume]);
  });

  test('is not written if the write of its claim fails', async () => {
    const { cluster, write } = await plan(both);
    cluster.set({ [claim]: { metadata: { uid: 'new' } } });
    await write();
    expect(cluster.transactions.flat()).toEqual(['namespaces/shop']);
  });
});

test('S38: during a dispute, --overwrite writes a named key that only seems unchanged', async () => {
  const keys = { 'configmaps/shop/a': 'text', 'configmaps/shop/b': 'text' };
  const selector = selectorOf({ namespace: 'shop', names: ['/registry/configmaps/shop/a'] });
  const outcomes = async (isDisputed: boolean) =>
    Object.keys(keys).map(
      (await plan(keys, keys, { selector, overwrite: true, isDisputed })).outcome,
    );
  expect(await outcomes(true)).toEqual(['overwrite', 'unchanged']);
  expect(await outcomes(false)).toEqual(['unchanged', 'unchanged']);
});
