import { describe, expect, test, vi } from 'vitest';
import { EtcdError } from '../../../../src/adapters/etcd/client/etcd-error.ts';
import { pause } from '../../../../src/base/clock/pause.ts';
import { cancelSweeps } from '../../../../src/cluster/restore-keys/cancel-sweeps.ts';
import { putBack } from '../../../../src/cluster/restore-keys/put-back.ts';
import type { RestoreContext } from '../../../../src/cluster/restore-keys/request.ts';
import {
  configMaps,
  encrypted,
  kmsV2,
  type MemoryKeys,
  type Objects,
  outcomeOf,
  ownedBy,
  plan,
} from './memory-plan.ts';

vi.mock('../../../../src/base/clock/pause.ts');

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

  test('is written with encrypted objects after all possible owners, and before their dependents', async () => {
    const stored = {
      'configmaps/shop/of-secret': ownedBy('hidden', 'password'),
      'secrets/shop/password': encrypted,
      'example.com/replicas/shop/older': encrypted,
      'example.com/backups/shop/younger': encrypted,
      'example.com/databases/shop/db': {},
      'deployments/shop/web': {},
      ...configMaps(128),
    };
    const { cluster, write } = await plan(stored, { 'secrets/other/a': encrypted });
    await write();
    expect(cluster.transactions).toHaveLength(2);
    expect(cluster.transactions.flat().slice(-6)).toEqual([
      ...['example.com/databases/shop/db', 'deployments/shop/web'],
      ...['example.com/replicas/shop/older', 'example.com/backups/shop/younger'],
      ...['secrets/shop/password', 'configmaps/shop/of-secret'],
    ]);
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
      { 'configmaps/shop/a': ownedBy('deployments/shop/a'), 'deployments/shop/a': {} },
      { 'deployments/shop/a': { metadata: { uid: 'new' } } },
    ],
    [
      'encryption-key-unknown',
      'aesgcm:old',
      { 'secrets/shop/a': 'k8s:enc:aesgcm:v1:old:data' },
      { 'secrets/other/b': 'k8s:enc:aescbc:v1:old:data' },
    ],
    [
      'encryption-key-unknown',
      'kms:vault (key ID k1)',
      { 'secrets/shop/a': kmsV2('k1') },
      { 'secrets/other/b': kmsV2('k2') },
    ],
    [
      'encryption-key-unknown',
      'It is not encrypted',
      { 'secrets/shop/a': {} },
      { 'secrets/other/b': encrypted },
    ],
    [
      'encryption-key-unknown',
      'aescbckey-2026-03-09T09:46:54+01:00,',
      { 'secrets/shop/a': 'k8s:enc:aescbc:v1:aescbckey-2026-03-09T09:46:54+01:00:data' },
      { 'secrets/other/b': 'k8s:enc:aescbc:v1:aescbckey-2026-03-09T09:58:02+01:00:data' },
    ],
    ['namespace-missing', 'gone does not exist', { 'configmaps/gone/a': {} }, {}],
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
      {
        'services/specs/shop/a': { spec: { ...service.spec, type: 'NodePort' } },
        'services/specs/other/b': headless,
      },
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

test.each([
  ['a KMS v2 key that is in use', kmsV2('k1'), []],
  ['a KMS v1 key', 'k8s:enc:kms:v1:vault:data', [expect.stringContaining('cannot check that key')]],
  ['damaged CBOR', '\xd9\xd9\xf7\xa1', [expect.stringContaining('cannot decode it')]],
])('says whether it could check %s', async (_, value, warnings) => {
  const { find } = await plan({ 'secrets/shop/a': value }, { 'secrets/other/b': value });
  expect(find('secrets/shop/a')).toMatchObject({ verdict: { action: 'create' }, warnings });
});

test('the contents of a terminating namespace are written after the pass that empties it', async () => {
  const [gone, late, edited] = [
    'configmaps/shop/gone',
    'configmaps/shop/late',
    'configmaps/shop/edited',
  ];
  const live = {
    'namespaces/shop': { metadata: { deletionTimestamp: 'then' } },
    [late]: {},
    [edited]: {},
  };
  const stored = { [gone]: {}, [late]: {}, [edited]: {} };
  const { cluster, groups, values, options } = await plan(stored, live, { overwrite: true });
  // The pass takes longer than the first wait.
  const passes = [
    () => cluster.set({ [edited]: { data: 'newer' } }),
    () => cluster.values.delete(`/registry/${late}`),
  ];
  vi.mocked(pause).mockImplementation(async () => void passes.shift()?.());
  let revision = 0;
  const event = { kind: 'delete', key: Buffer.from(`/registry/${gone}`) };
  const etcd = {
    transact: async () => ({ revision: String(++revision) }),
    watch: async () => [{ events: passes.length > 0 ? [{ revision, event }] : [] }],
  };
  const { signal } = new AbortController();
  const context = {
    keys: cluster,
    etcd,
    signal,
    warn: vi.fn(),
    inform: vi.fn(),
  } as unknown as RestoreContext;
  await putBack(
    await cancelSweeps(groups, { options, reread: async () => ({ values }) }, context),
    context,
  );
  expect(cluster.transactions).toEqual([['namespaces/shop'], [gone, late]]);
});

test('the values are read again if the deletion of their namespace has finished meanwhile', async () => {
  const marked = await outcomeOf(
    'namespaces/shop',
    {},
    { metadata: { deletionTimestamp: 'then' } },
  );
  const outcomes = new Map([['/registry/namespaces/shop', marked]]);
  const { cluster, groups, options } = await plan(configMaps(1), {}, { outcomes });
  const etcd = { transact: async () => ({ revision: '1' }) };
  const context = {
    keys: cluster,
    etcd,
    signal: new AbortController().signal,
  } as unknown as RestoreContext;
  const complete = await cancelSweeps(
    groups,
    { options, reread: () => plan(configMaps(2)) },
    context,
  );
  expect(complete.flat().map(({ verdict }) => verdict.action)).toEqual(Array(3).fill('create'));
});

describe('the check after the write', () => {
  const [top, middle, leaf] = ['deployments/shop/a', 'replicasets/shop/b', 'secrets/shop/c'];
  const [finalized, job] = ['configmaps/shop/d', 'jobs/shop/e'];
  const chain = { [top]: {}, [middle]: ownedBy(top), [leaf]: ownedBy(middle) };

  /** Each step happens during one pause between the checks. */
  async function restore(stored: Objects, ...steps: readonly ((keys: MemoryKeys) => unknown)[]) {
    const planned = await plan(stored);
    const remaining = [...steps];
    vi.mocked(pause).mockImplementation(async () => void remaining.shift()?.(planned.cluster));
    const [warn, { signal }] = [vi.fn(), new AbortController()];
    await putBack(planned.groups, { keys: planned.cluster, signal, warn, inform: vi.fn() });
    return { ...planned, warn };
  }
  const remove = (key: string) => (keys: MemoryKeys) => keys.values.delete(`/registry/${key}`);

  test('follows a deletion to the dependents, and names the remedy', async () => {
    const { outcome, find } = await restore(
      { ...chain, [finalized]: ownedBy(middle) },
      remove(middle),
      (keys) => {
        remove(leaf)(keys);
        const marked = { metadata: { deletionTimestamp: 'then' } };
        keys.set({ [top]: { status: {} }, [leaf]: {}, [finalized]: marked });
      },
    );
    expect([top, middle, leaf, finalized].map(outcome)).toEqual([
      'create',
      ...Array(3).fill('deleted-again'),
    ]);
    expect(find(middle)?.warnings).toEqual([expect.stringContaining('before the restore')]);
    expect(JSON.stringify(find(middle)?.verdict)).toContain('restart the active kube-controller');
    expect(JSON.stringify(find(leaf)?.verdict)).toContain('A new object now has its name');
  });

  test('says that an encrypted object may have been marked for deletion', async () => {
    const claim = 'persistentvolumeclaims/shop/a';
    const { groups, cluster, find } = await plan({ [claim]: encrypted }, { [leaf]: encrypted });
    vi.mocked(pause).mockImplementation(async () => void remove(claim)(cluster));
    const { signal } = new AbortController();
    await putBack(groups, { keys: cluster, signal, warn: vi.fn(), inform: vi.fn() });
    expect(JSON.stringify(find(claim)?.verdict)).toContain(
      `restore-keys --key /registry/${claim} --at 0`,
    );
  });

  test('does not fail for a Job whose TTL has expired', async () => {
    const stored = { [job]: { spec: { ttlSecondsAfterFinished: 0 } } };
    const { outcome, warn } = await restore(stored, remove(job));
    expect(outcome(job)).toBe('create');
    expect(warn.mock.calls).toEqual([[expect.stringContaining('TTL expired')]]);
  });

  test('says so if it cannot read the objects', async () => {
    const { warn } = await restore(chain, (keys) => {
      keys.read = () => Promise.reject(new EtcdError('unavailable', 'connection refused'));
    });
    expect(warn.mock.calls).toEqual([[expect.stringMatching(/could not check.*refused/)]]);
  });
});
