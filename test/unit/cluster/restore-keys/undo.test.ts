import { describe, expect, test } from 'vitest';
import type {
  StoredEvent,
  WriteTimeRange,
} from '../../../../machines/backup/change-log-segments.ts';
import { verdictOf as verdictOfKey } from '../../../../src/cluster/restore-keys/key-verdict.ts';
import { refuseCreatedSince } from '../../../../src/cluster/restore-keys/live-changes.ts';
import type { RestoreContext } from '../../../../src/cluster/restore-keys/request.ts';
import { selectorOf } from '../../../../src/cluster/restore-keys/selector.ts';
import { WriteClassifier } from '../../../../src/cluster/restore-keys/undo/classify-writes.ts';
import { withDependents } from '../../../../src/cluster/restore-keys/undo/dependents.ts';
import { ActionGrouper } from '../../../../src/cluster/restore-keys/undo/group-actions.ts';
import { putOf } from '../backup/change-log/segments/samples.ts';
import { encrypted, type Objects, outcomeOf, plan } from './memory-plan.ts';

type Value = Objects[string];

/** Returns the verdict for a key that an action has changed from `before` to `after`. */
async function verdictOf(
  key: string,
  [before, after, now]: readonly [Value | null, Value, Value | null],
  options = {},
) {
  const outcome = await outcomeOf(key, before, after);
  const outcomes = new Map([[`/registry/${key}`, outcome]]);
  const live = now === null ? {} : { [key]: now };
  return (await plan({ [key]: before ?? after }, live, { outcomes, ...options })).outcome(key);
}

describe('S39: an undo', () => {
  const key = 'deployments/shop/web';
  const [good, bad] = [{ spec: { replicas: 3 } }, { spec: { replicas: 0 } }];
  const marked = { ...good, metadata: { deletionTimestamp: 'then', finalizers: ['a', 'b'] } };
  const annotated = (name: string) => ({ ...bad, metadata: { annotations: { [name]: '2' } } });

  test('leaves a key that was changed again', async () => {
    for (const now of [{ spec: { replicas: 5 } }, annotated('team'), null]) {
      expect(await verdictOf(key, [good, bad, now])).toBe(
        now && 'metadata' in now ? 'needs-patch' : 'conflict',
      );
      expect(await verdictOf(key, [good, bad, now], { overwrite: true })).toBe(
        now ? 'overwrite' : 'create',
      );
    }
  });

  test('ignores what controllers rewrite', async () => {
    for (const now of [
      { ...bad, status: { ready: 0 }, metadata: { managedFields: [{ manager: 'a' }] } },
      annotated('deployment.kubernetes.io/revision'),
    ])
      expect(await verdictOf(key, [good, bad, now])).toBe('overwrite');
    expect(await verdictOf(key, [good, bad, { ...good, status: {} }])).toBe('unchanged');
  });

  test('sees a change of a number that JSON.parse rounds', async () => {
    const withId = (id: string) =>
      `{"apiVersion":"v1","kind":"A","metadata":{},"spec":{"id":${id}}}`;
    const [after, now] = [withId('9007199254740992'), withId('9007199254740993')];
    expect(await verdictOf(key, [withId('1'), after, now])).toBe('conflict');
  });

  test('does not mark an object for deletion again, and says what to do instead', async () => {
    const outcome = { digest: null, isMarked: false, isCreated: false, isDependent: false };
    const outcomes = new Map([[`/registry/${key}`, { ...outcome, laterChange: undefined }]]);
    const { find } = await plan({ [key]: marked }, { [key]: good }, { outcomes });
    const message = expect.stringContaining('use kubectl');
    expect(find(key)?.verdict).toMatchObject({ reason: 'terminating', message });
  });

  test('cancels a deletion, except that of a Pod', async () => {
    const later = { ...marked, metadata: { ...marked.metadata, finalizers: ['b'] } };
    expect(await verdictOf(key, [good, marked, later])).toBe('overwrite');
    expect(await verdictOf(key, [good, marked, null])).toBe('create');
    expect(await verdictOf('pods/shop/a', [good, marked, marked], { overwrite: true })).toBe(
      'terminating',
    );
  });

  test('never deletes a Kubernetes object', async () => {
    const options = { deletesCreated: true, overwrite: true, force: true };
    for (const value of [good, encrypted, 'k8s\0damaged'])
      expect(await verdictOf(key, [null, value, value], options)).toBe('created-object');
    expect(await verdictOf('foo', [null, 'text', 'text'], options)).toBe('created-in-kubernetes');
  });
});

test('S39: a key stays with its live lease, unless it is named', async () => {
  const stored = { value: Buffer.from('old'), createRevision: 1, modRevision: 1, version: 1 };
  const live = { value: Buffer.from('new'), createRevision: '1', modRevision: '2', leaseId: '7' };
  const verdict = async (leaseId: string | undefined, names: readonly string[] = []) => {
    const selector = selectorOf({ names, prefixes: ['/'] });
    const options = { selector, overwrite: true, includeExpired: true, force: true };
    const compared = { key: '/lock', stored: { ...stored, leaseId }, live, leaseId };
    return Object.values(await verdictOfKey(compared, live, options))
      .slice(0, 2)
      .join(' ');
  };
  expect([await verdict('6'), await verdict(undefined)]).toEqual(['skip held', 'refuse held']);
  expect([await verdict('7'), await verdict('6', ['/lock'])]).toEqual(['overwrite', 'overwrite']);
});

test('S39: only what was deleted while its namespace was being deleted comes back with it', () => {
  const before = { value: Buffer.of(), createRevision: 1, modRevision: 1, version: 1 };
  const deletedAt = (revision: number) => ({
    before,
    revisions: [revision],
    digest: null,
    isMarked: false,
    count: 1,
  });
  const histories = new Map([
    ['/r/secrets/a/earlier', deletedAt(2)],
    ['/r/namespaces/a', { ...deletedAt(3), revivedAt: 6 }],
    ['/r/secrets/a/with', deletedAt(4)],
    ['/r/secrets/b/elsewhere', deletedAt(5)],
    ['/r/secrets/a/later', deletedAt(7)],
  ]);
  expect([...withDependents(['/r/namespaces/a'], histories, '/r')]).toEqual([
    '/r/namespaces/a',
    '/r/secrets/a/with',
  ]);
});

const timeOf = (second: number) => new Date(second * 1_000).toISOString();
const del = (key: string): StoredEvent => ({
  kind: 'delete',
  key: Buffer.from(`/registry/${key}`),
});
const update = (key: string, fields: object | string) => {
  const object = { apiVersion: 'v1', kind: 'Any', metadata: {}, ...Object(fields) };
  return putOf(`/registry/${key}`, typeof fields === 'string' ? fields : JSON.stringify(object), {
    version: 2,
  });
};
const create = (key: string, fields: object) => ({ ...update(key, fields), version: 1 });
const now = (event: StoredEvent): [number, StoredEvent] => [0, event];
const by = (manager: string, second: number, subresource?: string) => ({
  metadata: { managedFields: [{ manager, time: timeOf(second), subresource }] },
});
const mark = (key: string, second: number) =>
  update(key, { metadata: { deletionTimestamp: timeOf(second) } });
const held = ({ metadata }: { metadata: object }, fields: object) =>
  update('roles/a/held', { metadata: { ...metadata, ...fields, deletionTimestamp: timeOf(0) } });
const leased = (key: string) => putOf(key, '', { leaseId: '1' });
const volume = (phase: string, policy: string, metadata = {}) => ({
  kind: 'PersistentVolume',
  metadata,
  spec: { claimRef: { uid: 'a' }, persistentVolumeReclaimPolicy: policy },
  status: { phase },
});
const claim = (metadata: object) =>
  update('persistentvolumeclaims/a/b', { kind: 'PersistentVolumeClaim', metadata });
const release = 'secrets/apps/sh.helm.release.v1.db.v1';

test.each<[string, [second: number, StoredEvent][], string[]]>([
  [
    'routine writes and reactions are folded away',
    [
      [0, update('leases/a/b', {})],
      [1, update('minions/a', by('agent', 1, 'status'))],
      [2, update('persistentvolumes/a', by('kube-controller-manager', 2))],
      [3, del('pods/a/b')],
      [4, putOf('/lock', '', { leaseId: '1' })],
      [5, putOf('/_e2d/a', '')],
    ],
    [],
  ],
  [
    'a change without a new manager is not taken for a recent write of the status',
    [
      [0, update('deployments/a/b', { ...by('operator', 0, 'status'), spec: 3 })],
      [1, update('deployments/a/b', { ...by('operator', 0, 'status'), spec: 0 })],
    ],
    ['unknown 2'],
  ],
  [
    'a removal is not taken for a recent write of a controller',
    [
      [0, update('persistentvolumes/a', { ...by('kube-controller-manager', 0), spec: ['ro'] })],
      [1, update('persistentvolumes/a', { ...by('kube-controller-manager', 0), spec: [] })],
    ],
    ['unknown 2'],
  ],
  [
    'two writers at the same time are told apart, and S39: the writer of an encrypted object stays unknown',
    [
      [0, update('configmaps/a/b', by('one', 0))],
      [0, update('configmaps/a/c', by('two', 0))],
      [1, update('configmaps/a/d', by('one', 1))],
      [1, update('secrets/a/e', encrypted)],
    ],
    ['one 1,3', 'two 2', 'unknown 4'],
  ],
  [
    'S39: writes without a writer are grouped by namespace, and namespaces with each other',
    [
      ...['secrets/a/b', 'secrets/c/b', 'secrets/a/c'].map((key) => now(update(key, encrypted))),
      ...['roles/a/b', 'roles/c/b', 'clusterroles/b'].map((key) => now(del(key))),
      ...['namespaces/d', 'namespaces/e'].map((key) => now(mark(key, 0))),
    ],
    ['unknown 1,3', 'unknown 2', 'deletion 4', 'deletion 5', 'deletion 6', 'deletion 7,8'],
  ],
  [
    'S39: a deletion joins an action of Helm only in its namespace, or if it is cluster-scoped',
    [
      update(release, encrypted),
      ...[del('roles/apps/a'), del('roles/other/a'), del('clusterroles/a')],
      mark('namespaces/other', 0),
    ].map(now),
    ['helm 1,2,4', 'deletion 3', 'deletion 5'],
  ],
  ['the controllers of k3s only react', [[0, update('configmaps/a/b', by('k3s', 0))]], []],
  [
    'a quick heartbeat does not take in the other writes of its writer',
    [
      ...[0, 1, 2, 3, 4, 9, 11, 13].map((second): [number, StoredEvent] => [
        second,
        update('configmaps/a/beat', { ...by('sync', second), data: second }),
      ]),
      [13, update('configmaps/a/other', by('sync', 13))],
    ],
    ['sync 1,2,3,4,5', 'sync 6,7,8', 'sync 9'],
  ],
  [
    'the deletion of a Pod without a controller is an action from its mark on',
    [
      mark('pods/a/bare', 30),
      update('pods/a/owned', {
        metadata: { deletionTimestamp: timeOf(30), ownerReferences: [{ controller: true }] },
      }),
      ...[mark('pods/a/bare', 0), del('pods/a/bare'), del('pods/a/owned')],
    ].map(now),
    ['deletion 1'],
  ],
  [
    'a deletion and the creation of the same objects are one action',
    [
      [0, del('deployments/a/b')],
      [90, create('deployments/a/b', by('sync', 90))],
    ],
    ['sync 1,2'],
  ],
  [
    'S39: a repair, a new claim and a restore are not a part of the deletion',
    [
      ...['roles/a/b', 'roles/a/c', 'roles/b/b', 'persistentvolumeclaims/c/b', 'roles/d/b'].map(
        (key) => now(del(key)),
      ),
      [90, create('roles/a/b', by('some', 90))],
      [90, create('roles/b/b', by('more', 90))],
      [90, create('roles/b/c', by('more', 90))],
      [90, create('persistentvolumeclaims/c/b', by('claim', 90))],
      [90, create('roles/d/b', { metadata: { creationTimestamp: timeOf(0) } })],
    ],
    [
      ...['deletion 1,2', 'deletion 3', 'deletion 4', 'deletion 5'],
      ...['some 6', 'more 7,8', 'claim 9', 'e2d 10'],
    ],
  ],
  [
    'the undo of a young or an encrypted object does not replace it',
    [
      [0, create('roles/a/b', { metadata: { uid: 'young' } })],
      ...['roles/a/b', 'secrets/b/b'].map((key): [number, StoredEvent] => [5, del(key)]),
      [9, create('roles/a/b', { metadata: { uid: 'young' } })],
      [9, { ...update('secrets/b/b', encrypted), version: 1 } as StoredEvent],
    ],
    ['unknown 1', 'deletion 2', 'deletion 3', 'e2d 4', 'unknown 5'],
  ],
  [
    'an object is replaced although its dependents were deleted with it',
    [
      [0, del('statefulsets/a/db')],
      [0, claim({ deletionTimestamp: timeOf(0), ownerReferences: [{ kind: 'StatefulSet' }] })],
      [9, create('statefulsets/a/db', by('sync', 9))],
    ],
    ['sync 1,2,3'],
  ],
  [
    'an edit of an encrypted object has its status updates, but a heartbeat does not prolong it',
    [...Array(8).fill(0), 2, 4, 6].map((second) => [second, update('deployments/a/b', encrypted)]),
    ['unknown 1,2,3,4,5,6,7,8,9', 'unknown 10,11'],
  ],
  [
    'an edit during a deletion is an action, unlike the removal of a finalizer or an owner',
    [
      [0, held(by('one', 0), { finalizers: ['a', 'b'], ownerReferences: [{ kind: 'A' }] })],
      [1, held(by('one', 0), { finalizers: ['a'] })],
      [9, held(by('two', 9), { finalizers: ['a'], labels: { a: 'b' } })],
      [99, held(by('three', 99), { finalizers: ['a'], labels: { a: 'c' } })],
      [199, held(by('three', 99), { labels: { a: 'c' } })],
    ],
    ['deletion 1', 'two 3', 'three 4'],
  ],
  [
    'the APIService of a deleted definition is no part of the action',
    [
      mark('apiextensions.k8s.io/customresourcedefinitions/ws.x.io', 0),
      ...['v1.x.io', 'v1.metrics.k8s.io'].map((name) =>
        del(`apiregistration.k8s.io/apiservices/${name}`),
      ),
    ].map(now),
    ['deletion 1,3'],
  ],
  [
    'binding and reclaiming a volume are no actions, but other deletions of one are',
    [
      [0, claim({})],
      [0, update('persistentvolumes/a', { kind: 'PersistentVolume' })],
      [0, update('persistentvolumes/a', volume('Pending', 'Delete'))],
      [0, claim({ annotations: { 'pv.kubernetes.io/bind-completed': 'yes' } })],
      [
        9,
        update(
          'persistentvolumes/a',
          volume('Released', 'Delete', { deletionTimestamp: timeOf(9) }),
        ),
      ],
      [9, del('persistentvolumes/a')],
      [
        9,
        update(
          'persistentvolumes/b',
          volume('Released', 'Retain', { deletionTimestamp: timeOf(9) }),
        ),
      ],
      [
        9,
        update('persistentvolumes/c', volume('Bound', 'Delete', { deletionTimestamp: timeOf(9) })),
      ],
    ],
    ['unknown 1', 'unknown 2', 'deletion 7,8'],
  ],
  [
    'the contents of a namespace are no action of their own',
    [
      [0, mark('namespaces/a', 0)],
      [6, del('secrets/a/b')],
      [6, del('secrets/other/b')],
      [12, del('namespaces/a')],
    ],
    ['deletion 1', 'deletion 3'],
  ],
  [
    'the deletion of a key with a lease joins an action, but starts or prolongs none',
    [
      ...['a', 'b', 'c'].map((name): [number, StoredEvent] => [0, leased(`/p/${name}`)]),
      [5, { kind: 'delete', key: Buffer.from('/p/a') }],
      [9, putOf('/p/plain', '')],
      [9, leased('/p/lock')],
      [9, { kind: 'delete', key: Buffer.from('/p/lock') }],
      [10, { kind: 'delete', key: Buffer.from('/p/b') }],
      [11, { kind: 'delete', key: Buffer.from('/p/c') }],
    ],
    ['/p/ 5,8'],
  ],
  [
    'a write that removes the lease of a busy key is not routine',
    [...Array(6).fill([0, leased('/p/a')]), [1, putOf('/p/a', '')]],
    ['/p/ 7'],
  ],
  [
    'an uninstallation is one action although its hooks take time',
    [
      [0, update(release, encrypted)],
      [20, del('clusterroles/db')],
      [20, del('secrets/apps/db')],
      [30, del('secrets/other/db')],
      [90, del(release)],
    ],
    ['helm 1,2,3,5', 'deletion 4'],
  ],
])('in the list, %s', async (_, events, expected) => {
  const timed = events.map(([second, event]) => [at(second), event] as const);
  expect(await actionsOf(timed)).toEqual(expected);
});

const at = (from: number, to = from) => ({ fromMs: from * 1_000, toMs: to * 1_000 });

async function actionsOf(events: readonly (readonly [WriteTimeRange, StoredEvent])[]) {
  const [classifier, grouper] = [new WriteClassifier('/registry'), new ActionGrouper('/registry')];
  for (const [index, [seen, event]] of events.entries()) {
    const change = { revision: index + 1, seen, leases: [], events: [event] };
    for (const write of await classifier.classify(change)) grouper.add(write, seen);
  }
  return grouper
    .finish()
    .map(
      ({ source, writes }) =>
        `${source.name ?? source.kind} ${writes.map(({ revision }) => revision)}`,
    );
}

test('S39: writes that reached the backup late are not grouped', async () => {
  const events = ['/a', '/b'].map((key) => [at(0, 60), putOf(key, '')] as const);
  expect(await actionsOf(events)).toEqual(['/ 1', '/ 2']);
});

test('S39: heartbeats separate the late writes of Kubernetes, and a delay alone does not', async () => {
  const [one, other] = [update('leases/a/one', encrypted), update('leases/a/other', encrypted)];
  const late = [
    ...[one, other, mark('namespaces/a', 1), del('secrets/a/b'), del('clusterroles/b')],
    ...[one, one, del('secrets/apps/earlier'), del('clusterroles/c')],
    ...[update(release, encrypted), one, one, del('secrets/apps/db'), one, one, del(release)],
  ].map((event) => [at(0, 600), event] as const);
  expect(await actionsOf([[at(0), del('clusterroles/a')], ...late])).toEqual([
    'deletion 1,6',
    'deletion 4',
    'deletion 9',
    'deletion 10',
    'helm 11,14,17',
  ]);
});

test('a transaction is one action in any number of namespaces', async () => {
  const [classifier, grouper] = [new WriteClassifier('/registry'), new ActionGrouper('/registry')];
  const keys = ['roles/a/b', 'roles/c/d'];
  for (const [index, events] of [keys.map(del), keys.map((key) => create(key, {}))].entries()) {
    const change = { revision: index + 1, seen: at(0), leases: [], events };
    for (const write of await classifier.classify(change)) grouper.add(write, at(0));
  }
  expect(grouper.finish()).toMatchObject([
    { source: { kind: 'deletion' }, writes: { length: 2 } },
    { source: { name: 'e2d' }, writes: { length: 2 } },
  ]);
});

test('S39: a missing key is refused if a client has created it since the preview', async () => {
  const { groups, outcome } = await plan({ a: 'old', b: 'old' });
  const etcd = {
    transact: async () => ({ revision: '2' }),
    watch: async () => [{ events: [{ revision: 2, event: putOf('/registry/a', '') }] }],
  };
  const { signal } = new AbortController();
  await refuseCreatedSince(1, groups.flat(), { etcd, signal } as unknown as RestoreContext);
  expect(['a', 'b'].map(outcome)).toEqual(['changed', 'create']);
});

test('S39: a key that was created again and changed is ambiguous', async () => {
  const options = { overwrite: true, chosenPoint: { revision: 1, name: '1' } };
  const { cluster, recheck, outcome } = await plan({ a: 'leaked' }, { a: 'good' }, options);
  expect(outcome('a')).toBe('overwrite');
  cluster.set({ a: 'typo' });
  await recheck();
  expect(outcome('a')).toBe('ambiguous');
});
