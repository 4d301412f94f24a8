import { describe, expect, test } from 'vitest';
import type { RestoreOptions } from '../../../../src/backup/restore-keys/key-plan.ts';
import { planKeys, refuseNewConflicts } from '../../../../src/backup/restore-keys/plan-keys.ts';
import { selectorOf } from '../../../../src/backup/restore-keys/selector.ts';
import type { StoredValue } from '../../../../src/backup/restore-keys/stored-values.ts';
import { writeKeys } from '../../../../src/backup/restore-keys/write-keys.ts';
import { EtcdError } from '../../../../src/etcd/client/etcd-error.ts';
import type { ConditionalPut, LiveValue } from '../../../../src/etcd/client/raw-keys.ts';
import { inspectValue } from '../../../../src/kubernetes/object-summary.ts';

/** Objects or raw values, by their key after `/registry/`. The default UID is the key. */
type Objects = Readonly<
  Record<string, string | { metadata?: object; spec?: object; status?: object }>
>;

function encode(objects: Objects): (readonly [string, Buffer])[] {
  return Object.entries(objects).map(([key, given]) => {
    if (typeof given === 'string') return [`/registry/${key}`, Buffer.from(given)];
    const object = {
      apiVersion: 'v1',
      kind: 'Any',
      ...given,
      metadata: { uid: key, ...given.metadata },
    };
    return [`/registry/${key}`, Buffer.from(JSON.stringify(object))];
  });
}

class MemoryKeys {
  readonly values = new Map<string, LiveValue>();
  readonly transactions: string[][] = [];
  maxOperations = 128;
  #revision = 1;

  set(objects: Objects): void {
    for (const [key, value] of encode(objects)) this.#put(key, value);
  }
  read = async (keys: readonly string[]) =>
    new Map([...this.values].filter(([key]) => keys.includes(key)));
  hasLease = async () => false;
  async *scan(prefix: string) {
    yield* [...this.values].filter(([key]) => key.startsWith(prefix));
  }
  async putAll(puts: readonly ConditionalPut[]): Promise<boolean> {
    if (puts.length > this.maxOperations)
      throw new EtcdError('unknown', 'etcdserver: too many operations in txn request');
    if (puts.some((put) => put.modRevision !== (this.values.get(put.key)?.modRevision ?? '0')))
      return false;
    for (const { key, value } of puts) this.#put(key, Buffer.from(value));
    this.transactions.push(puts.map(({ key }) => key.slice('/registry/'.length)));
    return true;
  }
  #put(key: string, value: Buffer): void {
    this.values.set(key, { value, modRevision: String(this.#revision++) });
  }
}

async function plan(stored: Objects, live: Objects = {}, overrides: Partial<RestoreOptions> = {}) {
  const cluster = new MemoryKeys();
  cluster.set(live);
  const values = new Map<string, StoredValue>();
  for (const [key, value] of encode({ ...stored, 'namespaces/shop': {} })) {
    values.set(key, { value, modRevision: 1, version: 2, ...(await inspectValue(value)) });
  }
  const selector = selectorOf({ namespace: 'shop' });
  const options = { selector, overwrite: false, includeExpired: false, force: false, ...overrides };
  const { signal } = new AbortController();
  const groups = await planKeys(values, cluster, options, signal);
  const find = (key: string) => groups.flat().find((one) => one.key === `/registry/${key}`);
  const outcome = (key: string) => {
    const verdict = find(key)?.verdict;
    return verdict && 'reason' in verdict ? verdict.reason : verdict?.action;
  };
  const recheck = () => refuseNewConflicts(groups.flat(), cluster, options, signal);
  return { cluster, find, outcome, recheck, write: () => writeKeys(groups, cluster) };
}

const ownedBy = (uid: string) => ({
  metadata: { ownerReferences: [{ kind: 'Owner', name: 'one', uid, controller: true }] },
});
const configMaps = (count: number): Objects =>
  Object.fromEntries(Array.from({ length: count }, (_, at) => [`configmaps/shop/${at}`, {}]));

describe('a namespace', () => {
  test('is written with each owner before its dependents, in the same transaction', async () => {
    const { cluster, write } = await plan({
      'replicasets/shop/web': ownedBy('deployments/shop/web'),
      'deployments/shop/web': {},
      'secrets/shop/password': ownedBy('example.com/databases/shop/db'),
      'example.com/databases/shop/db': {},
      'serviceaccounts/shop/default': {},
      ...configMaps(123),
    });
    await write();
    const [first = [], second] = cluster.transactions;
    expect(first.slice(0, 2)).toEqual(['namespaces/shop', 'serviceaccounts/shop/default']);
    expect(first.slice(-2)).toEqual(['example.com/databases/shop/db', 'secrets/shop/password']);
    expect(second).toEqual(['deployments/shop/web', 'replicasets/shop/web']);
  });

  test('comes back without what Kubernetes recreates, expires or was deleting', async () => {
    const managed = { 'endpointslice.kubernetes.io/managed-by': 'endpointslice-controller.k8s.io' };
    const recreated = {
      'events/shop/a': {},
      'leases/shop/a': {},
      'configmaps/shop/kube-root-ca.crt': {},
      'pods/shop/owned': ownedBy('a replica set'),
      'example.com/addresses/shop/of-pod': ownedBy('pods/shop/owned'),
      'endpointslices/shop/web': { metadata: { labels: managed } },
      'services/endpoints/shop/web': {},
    };
    const kept = {
      'pods/shop/bare': {},
      'endpointslices/shop/manual': {},
      'services/endpoints/shop/manual': {},
      'services/specs/shop/manual': {},
      'services/specs/shop/web': { spec: { selector: { app: 'web' } } },
      'configmaps/shop/cycle-a': ownedBy('configmaps/shop/cycle-b'),
      'configmaps/shop/cycle-b': ownedBy('configmaps/shop/cycle-a'),
    };
    const stuck = { 'secrets/shop/stuck': { metadata: { deletionTimestamp: 'then' } } };
    const { outcome } = await plan({ ...recreated, ...kept, ...stuck });
    for (const key of Object.keys(recreated)) expect(outcome(key), key).toBe('recreated');
    for (const key of Object.keys(kept)) expect(outcome(key), key).toBe('create');
    expect(outcome('secrets/shop/stuck')).toBe('terminating');
  });
});

describe('a conflict is refused unless forced', () => {
  const service = { spec: { clusterIPs: ['10.0.0.1', 'fd00::1'], ports: [{ nodePort: 30_001 }] } };
  test.each<[string, string, Objects, Objects]>([
    [
      'address-in-use',
      'Service other/b now uses its cluster IP fd00::1.',
      { 'services/specs/shop/a': service },
      { 'services/specs/other/b': { spec: { clusterIPs: ['fd00::1'] } } },
    ],
    [
      'address-in-use',
      'its node port 30001.',
      { 'services/specs/shop/a': service },
      { 'services/specs/other/b': { spec: { healthCheckNodePort: 30_001 } } },
    ],
    [
      'volume-in-use',
      'another claim, other/b',
      { 'persistentvolumeclaims/shop/a': { spec: { volumeName: 'v' } } },
      {
        'persistentvolumes/v': { spec: { claimRef: { uid: 'b', namespace: 'other', name: 'b' } } },
      },
    ],
    [
      'volume-in-use',
      'another claim, shop/b',
      { 'persistentvolumeclaims/shop/a': { spec: { volumeName: 'v' } } },
      { 'persistentvolumes/v': { spec: { claimRef: { namespace: 'shop', name: 'b' } } } },
    ],
    [
      'owner-missing',
      'was replaced',
      { 'replicasets/shop/a': ownedBy('deployments/shop/a'), 'deployments/shop/a': {} },
      { 'deployments/shop/a': { metadata: { uid: 'new' } } },
    ],
    [
      'encryption-key-unknown',
      'kms:old',
      { 'secrets/shop/a': 'k8s:enc:kms:v2:old:data' },
      { 'secrets/other/b': 'k8s:enc:aescbc:v1:old:data' },
    ],
    ['namespace-missing', 'gone does not exist', { 'secrets/gone/a': {} }, {}],
  ])('%s: %s', async (reason, text, stored, live) => {
    const [key = ''] = Object.keys(stored);
    const message = expect.stringContaining(text);
    const refused = await plan(stored, live);
    expect(refused.find(key)?.verdict).toEqual({ action: 'refuse', reason, message });
    const forced = await plan(stored, live, { force: true });
    expect(forced.find(key)).toMatchObject({ verdict: { action: 'create' }, warnings: [message] });
  });

  test('such as a namespace that is deleted during the confirmation', async () => {
    const live = { 'namespaces/shop': {} };
    const { cluster, outcome, recheck } = await plan({ 'secrets/shop/a': {} }, live);
    cluster.values.clear();
    await recheck();
    expect(outcome('secrets/shop/a')).toBe('namespace-missing');
  });

  test('but a Service does not conflict with itself or with a headless one', async () => {
    const headless = { spec: { clusterIP: 'None' } };
    const { outcome } = await plan(
      { 'services/specs/shop/a': service, 'services/specs/shop/b': headless },
      { 'services/specs/shop/a': { ...service, status: {} }, 'services/specs/other/b': headless },
      { overwrite: true },
    );
    expect(outcome('services/specs/shop/a')).toBe('overwrite');
    expect(outcome('services/specs/shop/b')).toBe('create');
  });
});

const released = (persistentVolumeReclaimPolicy: string): Objects => ({
  'persistentvolumes/v': { spec: { persistentVolumeReclaimPolicy }, status: { phase: 'Released' } },
});

test.each<[string, Objects]>([
  ['was deleted', {}],
  ['is being deleted', released('Delete')],
  ['will be bound again', released('Retain')],
])('a claim gets a warning that its volume %s', async (text, live) => {
  const key = 'persistentvolumeclaims/shop/a';
  const { find } = await plan({ [key]: { spec: { volumeName: 'v' } } }, live);
  expect(find(key)?.warnings).toEqual([expect.stringContaining(text)]);
});

test('an encrypted namespace gets a warning that it may be marked for deletion', async () => {
  const value = 'k8s:enc:aescbc:v1:key:data';
  const { find } = await plan({ 'namespaces/other': value }, { 'namespaces/default': value });
  expect(find('namespaces/other')?.warnings).toEqual([expect.stringContaining('marked for')]);
});

test('a custom resource gets a warning if its definition is gone', async () => {
  const { find } = await plan(
    { 'example.com/as/shop/a': { spec: { ports: 'any' } }, 'example.com/bs/shop/b': {} },
    { 'apiextensions.k8s.io/customresourcedefinitions/as.example.com': {} },
  );
  expect(find('example.com/as/shop/a')?.warnings).toEqual([]);
  expect(find('example.com/bs/shop/b')?.warnings).toEqual([expect.stringContaining('bs.example')]);
});

test('a concurrent change is kept and reported, and the other keys are written', async () => {
  const live = { 'configmaps/shop/1': 'before the plan' };
  const { cluster, outcome, write } = await plan(configMaps(20), live, { overwrite: true });
  cluster.maxOperations = 8;
  cluster.set({ 'configmaps/shop/1': 'concurrent', 'configmaps/shop/2': 'concurrent' });
  await write();
  for (const key of ['configmaps/shop/1', 'configmaps/shop/2']) {
    expect(outcome(key)).toBe('changed');
    expect(String(cluster.values.get(`/registry/${key}`)?.value)).toBe('concurrent');
  }
  expect(cluster.transactions.flat()).toHaveLength(19);
});

test('a second check refuses a new conflict, and writes nothing that was not planned', async () => {
  const service = { spec: { ports: [{ nodePort: 30_001 }] } };
  const stored = { 'services/specs/shop/a': service, ...configMaps(2) };
  const { cluster, outcome, recheck, write } = await plan(stored, { 'configmaps/shop/1': 'other' });
  cluster.set({ 'services/specs/other/b': service });
  cluster.values.delete('/registry/configmaps/shop/1');
  await recheck();
  await write();
  expect(outcome('services/specs/shop/a')).toBe('address-in-use');
  expect(cluster.transactions.flat()).toEqual(['namespaces/shop', 'configmaps/shop/0']);
});

test('--overwrite is not suggested for a namespace that is being deleted', async () => {
  const live = { 'namespaces/shop': { metadata: { deletionTimestamp: 'then' } } };
  const { find } = await plan({}, live);
  const message = expect.stringMatching(/Wait until it is gone\.$/);
  expect(find('namespaces/shop')?.verdict).toMatchObject({ action: 'refuse', message });
});
