import { describe, expect, test } from 'vitest';
import { patchOf } from '../../../../src/cluster/restore-keys/existing-objects.ts';
import type { RestoreOptions } from '../../../../src/cluster/restore-keys/key-plan.ts';
import {
  encode,
  encrypted,
  type MemoryKeys,
  type Objects,
  outcomeOf,
  ownedBy,
  plan,
  storedOf,
} from './memory-plan.ts';

type Value = Objects[string];

interface More extends Partial<RestoreOptions> {
  readonly stored?: Objects;
  readonly live?: Objects;
}

/** Plans the undo of an action that changed a key from `before` to `after`. */
async function undo(
  key: string,
  [before, after, now = after]: readonly [Value, Value, Value?],
  { stored, live, ...options }: More = {},
) {
  const outcomes = new Map([[`/registry/${key}`, await outcomeOf(key, before, after)]]);
  const result = await plan(
    { [key]: before, ...stored },
    { [key]: now, 'namespaces/shop': {}, ...live },
    { outcomes, ...options },
  );
  const planned = result.find(key)!;
  const message = 'message' in planned.verdict ? planned.verdict.message : '';
  return { ...result, reason: result.outcome(key), message, patch: () => patchOf(planned) };
}

const liveObject = (cluster: MemoryKeys, key: string) =>
  JSON.parse(String(cluster.values.get(`/registry/${key}`)?.value));
const operationsOf = (command = '') => JSON.parse(/'(\[.*\])'/.exec(command)?.[1] ?? 'null');

const web = 'deployments/shop/web';
const deployment = (image: string, replicas = 1, metadata = {}) => ({
  apiVersion: 'apps/v1',
  metadata: { name: 'web', namespace: 'shop', ...metadata },
  spec: { replicas, containers: [{ name: 'proxy' }, { name: 'web', image }] },
});

describe('S39: the undo of an edit', () => {
  test('keeps the live status, also one from after the preview, and raises the generation', async () => {
    const old = { ...deployment('good', 1, { generation: 1 }), status: { primary: 'a' } };
    const bad = deployment('bad', 1, { generation: 2 });
    const { cluster, write } = await undo(web, [old, bad]);
    cluster.set({ [web]: { ...bad, status: { primary: 'b' } } });
    await write();
    expect(liveObject(cluster, web)).toMatchObject({
      ...deployment('good', 1, { generation: 3 }),
      status: { primary: 'b' },
    });
  });

  test('keeps any other change from after the preview', async () => {
    const { cluster, write, recheck, outcome } = await undo(web, [
      deployment('good'),
      deployment('bad'),
    ]);
    cluster.set({ [web]: deployment('bad', 4) });
    await write();
    await recheck();
    expect([outcome(web), cluster.transactions]).toEqual(['changed', []]);
  });

  test('reverts only its own fields, with a patch', async () => {
    const { cluster, write, patch } = await undo(web, [
      deployment('good'),
      deployment('bad'),
      deployment('bad', 4),
    ]);
    await write();
    expect(cluster.transactions).toEqual([]);
    expect(patch()).toMatch(
      /^kubectl patch deployments.v1.apps\/web --namespace shop --type json /,
    );
    expect(operationsOf(patch())).toEqual([
      { op: 'test', path: '/metadata/uid', value: web },
      { op: 'test', path: '/spec/containers/1/name', value: 'web' },
      { op: 'test', path: '/spec/containers/1/image', value: 'bad' },
      { op: 'replace', path: '/spec/containers/1/image', value: 'good' },
    ]);
  });

  test('keeps a change that lies between two of its own', async () => {
    const versions = [
      deployment('good'),
      deployment('bad'),
      deployment('bad', 4),
      deployment('worse', 4),
    ];
    const [a, b, c, d] = await Promise.all(
      versions.map((one) => storedOf(encode({ [web]: one })[0]![1])),
    );
    const edits = [
      { before: a!, after: b },
      { before: c!, after: d },
    ];
    const laterChange = { kind: 'put', revision: 3, time: '', likelyWriter: null } as const;
    const outcomes = new Map([
      [
        `/registry/${web}`,
        { ...(await outcomeOf(web, versions[0]!, versions[3]!)), edits, laterChange },
      ],
    ]);
    const { patch } = await undo(web, [versions[0]!, versions[3]!], { outcomes });
    expect(operationsOf(patch()).filter(({ op }: { op: string }) => op !== 'test')).toEqual([
      { op: 'replace', path: '/spec/containers/1/image', value: 'good' },
    ]);
  });

  test('names a field that was changed again', async () => {
    const result = await undo(web, [deployment('good'), deployment('bad'), deployment('other')]);
    expect([result.reason, result.patch()]).toEqual(['conflict', undefined]);
    expect(result.message).toContain(
      'changed spec.containers[web].image. Correct it with kubectl.',
    );
  });

  test('does not give an object back to an owner that is gone', async () => {
    const ownerReferences = [{ apiVersion: 'apps/v1', kind: 'Deployment', name: 'web', uid: web }];
    const versions = [{ metadata: { ownerReferences } }, {}] as const;
    expect(await undo('configmaps/shop/a', versions)).toMatchObject({
      reason: 'owner-missing',
      message: expect.stringContaining('would delete it. Restore that owner first'),
    });
    expect((await undo('configmaps/shop/a', versions, { live: { [web]: {} } })).reason).toBe(
      'overwrite',
    );
  });

  test('S20: shows the patch of a Secret only on request, and never as an argument of kubectl', async () => {
    const secret = (a: string, b = '') => ({
      kind: 'Secret',
      metadata: { name: 'a' },
      data: { a, b },
    });
    const versions = [secret('b2xk'), secret('bmV3'), secret('bmV3', 'eA==')] as const;
    const hidden = await undo('secrets/shop/a', versions);
    expect(hidden.message).toContain('--show-secrets');
    expect(JSON.stringify([hidden.patch(), hidden.find('secrets/shop/a')?.verdict])).not.toMatch(
      /b2xk|bmV3/,
    );
    const shown = await undo('secrets/shop/a', versions, { showsSecrets: true });
    expect(shown.patch()).toMatch(
      /^printf %s '.*b2xk.*' \| kubectl patch secrets.v1.\/a --type json --patch-file \/dev\/stdin$/,
    );
  });
});

test('S39: a cancelled deletion keeps an edit from meanwhile, unless it is overwritten', async () => {
  const [old, marked] = [deployment('good'), deployment('good', 4, { deletionTimestamp: 'then' })];
  const withEdits = await storedOf(encode({ [web]: deployment('good', 4) })[0]![1]);
  const outcome = { ...(await outcomeOf(web, old, marked)), withEdits };
  const outcomes = new Map([[`/registry/${web}`, outcome]]);
  for (const overwrite of [false, true]) {
    const { cluster, write } = await undo(web, [old, marked], { outcomes, overwrite });
    await write();
    expect(liveObject(cluster, web).spec.replicas).toBe(overwrite ? 1 : 4);
  }
});

describe('S39: an object that was replaced', () => {
  const versions = [deployment('good'), deployment('bad', 1, { uid: 'new' })] as const;
  const stored = { 'replicasets/shop/old': ownedBy(web) };

  test('gets a patch, and keeps its UID even with --overwrite', async () => {
    expect(operationsOf((await undo(web, versions)).patch())[0].value).toBe('new');
    const { cluster, write } = await undo(web, versions, { overwrite: true });
    await write();
    expect(liveObject(cluster, web)).toMatchObject(deployment('good', 1, { uid: 'new' }));
  });

  test('does not get its old ReplicaSets back', async () => {
    const { outcome } = await plan({ [web]: versions[0], ...stored }, { [web]: versions[1] });
    expect(outcome('replicasets/shop/old')).toBe('recreated');
  });

  test('gets no patch for an immutable field, even with --force', async () => {
    const other = { ...versions[1], spec: { selector: { app: 'other' } } };
    const result = await undo(web, [versions[0], other], { force: true });
    expect([result.reason, result.patch()]).toEqual(['irreversible', undefined]);
  });
});

const set = (replicas: number, whenScaled = 'Delete', labels = {}) => ({
  metadata: { name: 'db', labels },
  spec: {
    replicas,
    volumeClaimTemplates: [{ metadata: { name: 'data' } }],
    persistentVolumeClaimRetentionPolicy: { whenScaled },
  },
});
const [db, claim] = ['statefulsets/shop/db', 'persistentvolumeclaims/shop/data-db-0'];
const definitionKey = 'apiextensions.k8s.io/customresourcedefinitions/as.example.com';
const definition = (storage: string, names: readonly string[], storedVersions = names) => ({
  spec: { versions: names.map((name) => ({ name, storage: name === storage })) },
  status: { storedVersions },
});
const sized = (storage: string) => ({ spec: { resources: { requests: { storage } } } });
const bound = (uid: string) => ({ spec: { claimRef: { uid } }, status: { phase: 'Bound' } });

test.each<[string, string, Value, Value]>([
  ['stored in version v2', definitionKey, definition('v1', ['v1']), definition('v2', ['v1', 'v2'])],
  [
    'migrated away',
    definitionKey,
    definition('v1', ['v1', 'v2']),
    definition('v2', ['v1', 'v2'], ['v2']),
  ],
  ['would shrink', claim, sized('1G'), sized('1000Mi')],
  ['would lose it', 'persistentvolumes/v', bound('a'), bound('b')],
  ['claims such as data-db-1', db, set(1), set(2)],
  ['spec.podCIDR', 'minions/a', { spec: {} }, { spec: { podCIDR: '10.0.0.0/24' } }],
  ['immutable', 'configmaps/shop/a', {}, { immutable: true }],
])('S39: a harmful write is refused unless forced: %s', async (text, key, before, after) => {
  expect(await undo(key, [before, after])).toMatchObject({
    reason: 'irreversible',
    message: expect.stringContaining(text),
  });
  expect((await plan({ [key]: before }, { [key]: after }, { overwrite: true })).outcome(key)).toBe(
    'irreversible',
  );
  expect((await undo(key, [before, after], { force: true })).reason).toBe('overwrite');
});

test('S39: an object is refused in a version that its definition lacks', async () => {
  const key = 'example.com/as/shop/a';
  const live = { [definitionKey]: definition('v2', ['v2']) };
  for (const [version, expected] of [
    ['v1', 'version-missing'],
    ['v2', 'create'],
  ])
    expect(
      (await plan({ [key]: { apiVersion: `example.com/${version}` } }, live)).outcome(key),
    ).toBe(expected);
});

describe('S39: a StatefulSet whose claims were deleted', () => {
  const condemned = {
    metadata: { ownerReferences: [{ kind: 'Pod', name: 'db-0', uid: 'pods/shop/db-0' }] },
  };

  test('is refused without them', async () => {
    for (const live of [{}, { [claim]: condemned }])
      expect((await undo(db, [set(1), set(0)], { live })).reason).toBe('dependent-missing');
    expect((await undo(db, [set(1), set(0)], { force: true })).reason).toBe('overwrite');
    expect((await undo(db, [set(1), set(0)], { live: { [claim]: {} } })).reason).toBe('overwrite');
  });

  test('is refused if an encrypted one was written after the edit', async () => {
    for (const [storedAt, reason] of [
      [1, 'dependent-missing'],
      [2, 'overwrite'],
    ] as const) {
      const outcome = { ...(await outcomeOf(db, set(1), set(0))), storedAt };
      const more = {
        outcomes: new Map([[`/registry/${db}`, outcome]]),
        live: { [claim]: encrypted },
      };
      expect((await undo(db, [set(1), set(0)], more)).reason).toBe(reason);
    }
  });

  test('follows them, although it owns them, and is not written if they are not', async () => {
    const stored = { [claim]: ownedBy(db) };
    const first = await undo(db, [set(1), set(0)], { stored });
    await first.write();
    expect(first.cluster.transactions).toEqual([[claim, db]]);
    const second = await undo(db, [set(1), set(0)], { stored });
    second.cluster.set({ [claim]: { metadata: { uid: 'new' } } });
    await second.write();
    expect(second.cluster.transactions).toEqual([]);
  });

  test('gets its patch only after them', async () => {
    const versions = [set(1), set(0), set(0, 'Delete', { team: 'a' })] as const;
    const { patch, write } = await undo(db, versions, { stored: { [claim]: {} } });
    expect(patch()).toBeUndefined();
    await write();
    expect(patch()).toContain('/spec/replicas');
  });

  test('does not leave them to Kubernetes, like their pod', async () => {
    const { outcome } = await plan({ [claim]: condemned, 'pods/shop/db-0': ownedBy(db) });
    expect(outcome(claim)).toBe('owner-missing');
  });
});

describe('S39: an object whose owner is not back yet', () => {
  const key = 'configmaps/shop/a';
  const owned = { metadata: { name: 'a', ...ownedBy(web).metadata } };
  const more = { stored: { [web]: {} } };

  test('gets its patch only after that owner', async () => {
    const now = { metadata: { name: 'a', labels: { a: 'b' } } };
    const { patch, write } = await undo(key, [owned, { metadata: { name: 'a' } }, now], more);
    expect(patch()).toBeUndefined();
    await write();
    expect(patch()).toContain('/metadata/ownerReferences');
  });

  test('is not written if the write of that owner fails', async () => {
    const { cluster, write, outcome } = await undo(key, [owned, {}], more);
    cluster.set({ [web]: { metadata: { uid: 'new' } } });
    await write();
    expect([outcome(key), cluster.transactions]).toEqual(['changed', []]);
  });
});

describe('S39: a StatefulSet that was deleted', () => {
  const [second, volume] = ['persistentvolumeclaims/shop/data-db-1', 'persistentvolumes/v'];
  const stored = {
    [db]: set(2),
    [claim]: { ...ownedBy(db), spec: { volumeName: 'v' } },
    [second]: ownedBy(db),
  };

  test('stays away if a claim is refused, and so do the claims that it owns', async () => {
    const { outcome } = await plan(stored, { [volume]: bound('other') });
    expect([claim, db, second].map(outcome)).toEqual([
      'volume-in-use',
      ...Array(2).fill('dependent-missing'),
    ]);
  });

  test('returns together with its claims', async () => {
    const { cluster, write } = await plan(stored, { 'namespaces/shop': {} });
    await write();
    expect(cluster.transactions).toEqual([[db, claim, second]]);
  });

  test.each([2, 150])(
    'is not written if a client takes the name of one of %i claims',
    async (count) => {
      const names = Array.from({ length: count }, (_, at) => claim.replace(/0$/, `${at}`));
      const claims = Object.fromEntries(names.map((name) => [name, ownedBy(db)]));
      const { cluster, write, outcome } = await plan({
        [db]: set(count),
        ...claims,
        'secrets/shop/a': {},
      });
      cluster.set({ [second]: { metadata: { uid: 'new' } } });
      await write();
      expect([db, claim, second].map(outcome)).toEqual(Array(3).fill('changed'));
      expect(cluster.transactions.flat()).toEqual(['namespaces/shop', 'secrets/shop/a']);
    },
  );

  test('is written together with its encrypted claims, which would come last', async () => {
    const jobs = Object.fromEntries(
      Array.from({ length: 200 }, (_, at) => [`jobs/shop/${at}`, {}]),
    );
    const live = { 'secrets/other/a': encrypted };
    const { cluster, write } = await plan({ [db]: set(1), [claim]: encrypted, ...jobs }, live);
    await write();
    expect(cluster.transactions.find((keys) => keys.includes(db))).toContain(claim);
  });

  test('needs the claims of the pods that it had, also if it is selected alone', async () => {
    const alone = { [db]: { ...set(2), status: { replicas: 1 } } };
    expect((await plan(alone)).outcome(db)).toBe('dependent-missing');
    expect((await plan(alone, {}, { force: true })).outcome(db)).toBe('create');
    expect((await plan(alone, { [claim]: {} })).outcome(db)).toBe('create');
  });
});

describe('S39: an encrypted StatefulSet', () => {
  test('is overwritten only with --force, because its replicas may change', async () => {
    const versions = [`${encrypted}2`, `${encrypted}3`] as const;
    expect((await undo(db, versions)).reason).toBe('dependent-missing');
    expect((await undo(db, versions, { force: true })).reason).toBe('overwrite');
  });

  test('returns only if the claims with its name do', async () => {
    const stored = { [db]: encrypted, [claim]: { spec: { volumeName: 'v' } } };
    const live = { 'secrets/other/a': encrypted };
    expect((await plan(stored, live)).outcome(db)).toBe('create');
    const taken = { ...live, 'persistentvolumes/v': bound('other') };
    expect((await plan(stored, taken)).outcome(db)).toBe('dependent-missing');
  });
});

describe('S39: an object whose owner is encrypted', () => {
  const key = 'configmaps/shop/a';
  const ownerReferences = [{ apiVersion: 'apps/v1', kind: 'Deployment', name: 'web', uid: 'w' }];
  const stored = { [web]: encrypted, [key]: { metadata: { ownerReferences } } };
  const live = { 'secrets/other/a': encrypted };

  test('is not written if the write of that owner fails', async () => {
    const { cluster, write, outcome } = await plan(stored, live);
    expect(outcome(key)).toBe('create');
    cluster.set({ [web]: `${encrypted}new` });
    await write();
    expect([outcome(key), cluster.transactions.flat()]).toEqual(['changed', ['namespaces/shop']]);
  });

  test('is refused if that owner was created again', async () => {
    const versions = [encrypted, '', `${encrypted}new`] as const;
    expect((await undo(web, versions, { stored, live })).outcome(key)).toBe('owner-missing');
  });
});

test('S39: an encrypted claim replaces a new one only with --force, and names its pods', async () => {
  const live = { [claim]: `${encrypted}new`, 'pods/shop/db-0': encrypted };
  const { outcome } = await plan({ [claim]: encrypted }, live, { overwrite: true });
  expect(outcome(claim)).toBe('volume-in-use');
  const { find } = await plan({ [claim]: encrypted }, live, { overwrite: true, force: true });
  expect(find(claim)?.warnings.join()).toContain('delete them: every pod that mounts it');
});

describe('S37: the advice', () => {
  test('for a conflict is to overwrite only that key', async () => {
    const narrow = 'select only this key with --key, and pass --overwrite';
    const conflicts = [
      await undo('configmaps/shop/a', ['old', 'bad', 'later']),
      await undo(web, [deployment('good'), deployment('bad'), deployment('other')]),
    ];
    for (const { message } of conflicts) expect(message).toContain(narrow);
    expect(conflicts[1]?.message).toContain('also discards later changes to any dependents');
    expect(conflicts[0]?.message, 'it is no object').not.toContain('dependents');
  });

  test('to pass --force says that it applies to the other keys too', async () => {
    expect((await undo(db, [set(1), set(0)])).message).toMatch(/--force, .* all other keys/);
  });

  test('is not to create a Service that exists', async () => {
    const [key, ports] = ['services/specs/shop/a', [{ port: 80, nodePort: 30_000 }]];
    const live = { 'services/specs/shop/b': { spec: { ports } } };
    const { message } = await undo(key, [{ spec: { ports } }, { spec: {} }], { live });
    expect(message).toContain('or correct this one');
  });

  test('is not --overwrite for a claim whose owner was replaced too', async () => {
    const ownerReferences = [{ apiVersion: 'apps/v1', kind: 'StatefulSet', name: 'db', uid: db }];
    const old = { metadata: { ownerReferences }, spec: { volumeName: 'v' } };
    const other = { metadata: { uid: 'new' } };
    const { message } = await undo(claim, [old, {}, other], { live: { [db]: other } });
    expect(message).toMatch(/was replaced .* delete the new claim and its pod/);
  });

  test('does not call the data of a retained volume destroyed', async () => {
    const volume = (persistentVolumeReclaimPolicy: string, phase = 'Bound') => ({
      spec: {
        persistentVolumeReclaimPolicy,
        claimRef: { uid: claim, namespace: 'shop', name: 'data-db-0' },
      },
      status: { phase },
    });
    const versions = [volume('Delete'), volume('Retain'), volume('Retain', 'Released')] as const;
    const stored = { [claim]: { spec: { volumeName: 'v' } } };
    const { message, find } = await undo('persistentvolumes/v', versions, { stored });
    expect(message).toContain('when it is bound again');
    expect(find(claim)?.warnings).toEqual([expect.stringContaining('will be bound again')]);
  });

  test('is to delete an object only if that is harmless, and to overwrite only its key', async () => {
    const node = await undo('minions/a', [{ spec: {} }, { spec: { providerID: 'a' } }]);
    expect([node.reason, node.message.includes('delete')]).toEqual(['irreversible', false]);
    expect((await undo('configmaps/shop/a', [{}, { immutable: true }])).message).toMatch(
      /delete this one .* "--key \/registry\/configmaps\/shop\/a --overwrite"/,
    );
    const other = { metadata: { uid: 'new' } };
    expect(
      (await undo(claim, [{}, { metadata: { deletionTimestamp: 'then' } }, other])).message,
    ).toContain(`--key /registry/${claim} --overwrite`);
  });

  test('binds a new claim to the old volume, and reads other objects at the restore point', async () => {
    const ownerReferences = [{ apiVersion: 'apps/v1', kind: 'StatefulSet', name: 'db', uid: db }];
    const owned = { metadata: { ownerReferences } };
    const stored = { [claim]: { ...owned, spec: { volumeName: 'v' } }, 'secrets/shop/a': owned };
    const live = { [db]: { ...set(0), metadata: { name: 'db', uid: 'new' } } };
    const { find } = await plan(stored, live, { at: '41' });
    expect(JSON.stringify(find(claim)?.verdict)).toContain('remove its spec.claimRef.uid');
    expect(JSON.stringify(find('secrets/shop/a')?.verdict)).toContain(
      'get-key /registry/secrets/shop/a --at 41 --yaml',
    );
  });
});

test('a ReplicaSet that was deleted twice is left to its controller, unlike a Secret', async () => {
  const keys = ['replicasets/shop/old', 'secrets/shop/token'];
  const laterChange = { kind: 'delete', revision: 9, time: '', likelyWriter: null } as const;
  const deleted = {
    digest: null,
    isMarked: false,
    isCreated: false,
    isDependent: true,
    laterChange,
  };
  const { outcome } = await plan(
    Object.fromEntries(keys.map((key) => [key, ownedBy(web)])),
    { [web]: deployment('good'), 'namespaces/shop': {} },
    { outcomes: new Map(keys.map((key) => [`/registry/${key}`, deleted])) },
  );
  expect(keys.map(outcome)).toEqual(['recreated', 'conflict']);
});

test('the APIService of a definition is left to the API server', async () => {
  const [own, other] = ['v1.a.io', 'v1.b.io'].map(
    (name) => `apiregistration.k8s.io/apiservices/${name}`,
  );
  const labels = { 'kube-aggregator.kubernetes.io/automanaged': 'true' };
  const { outcome } = await plan({ [own!]: { metadata: { labels } }, [other!]: {} });
  expect([own!, other!].map(outcome)).toEqual(['recreated', 'create']);
});

test('S39: an encrypted StatefulSet stays away if its deleted claim is not selected', async () => {
  const set = 'statefulsets/shop/db';
  const deletedClaims = ['/registry/persistentvolumeclaims/shop/data-db-0'];
  const deleted = { ...(await outcomeOf(set, encrypted, encrypted)), digest: null, deletedClaims };
  const outcomes = new Map([[`/registry/${set}`, deleted]]);
  const live = { 'statefulsets/other/db': encrypted };
  expect((await plan({ [set]: encrypted }, live, { outcomes })).outcome(set)).toBe(
    'dependent-missing',
  );
});
