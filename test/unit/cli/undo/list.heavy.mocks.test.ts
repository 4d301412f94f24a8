import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test, vi } from 'vitest';
import type { StoredEvent } from '../../../../machines/backup/change-log-segments.ts';
import { E2dError } from '../../../../src/base/errors/e2d-error.ts';
import { fetchSnapshot } from '../../../../src/cluster/backup/snapshots/fetch-snapshot.ts';
import { temporaryDirectory } from '../../../support/temporary-directory.ts';
import { putOf } from '../../cluster/backup/change-log/segments/samples.ts';
import { backupOf, start } from '../snapshot/mocked-backup.ts';
import { del } from '../snapshot/stored-history.ts';

vi.mock('../../../../src/adapters/etcd/data-dir/database-keys.ts');
vi.mock('../../../../src/cluster/backup/snapshots/fetch-snapshot.ts');
vi.mock('../../../../src/cluster/restore-keys/await-backup.ts');
vi.mock('../../../../src/cli/etcd/own-cluster.ts', { spy: true });
vi.mock('../../../../src/cli/snapshot/live-keys.ts', { spy: true });

const change = (key: string, value: string) => putOf(key, value, { version: 2 });
const objectOf = (fields: object) =>
  JSON.stringify({ apiVersion: 'v1', kind: 'Any', metadata: {}, ...fields });
const scaled = (replicas: number) => objectOf({ spec: { replicas } });
const old = (replicas: number) =>
  objectOf({ metadata: { creationTimestamp: '2001-01-01T00:00:00Z' }, spec: { replicas } });
const idsOf = (list: string) => list.match(/^\d+-\d+-\w+/gm) ?? [];
const actionsOf = (list: string) =>
  list
    .trimEnd()
    .split('\n')
    .slice(1)
    .map((line) => line.slice(list.indexOf('ACTION')));
/** Returns `count` changes, by their seconds. */
const every = (seconds: number, from: number, count: number, make: (at: number) => StoredEvent) =>
  Object.fromEntries(Array.from({ length: count }, (_, at) => [from + at * seconds, make(at)]));
/** A name that does not look generated. */
const wordOf = (at: number) =>
  `a${[...`${at}`].map((digit) => 'abcdefghij'[Number(digit)]).join('a')}`;

test('a busy hour fits a screen, and has what stands out', async () => {
  const [beat, web] = ['/registry/configmaps/kube-system/status', '/registry/deployments/shop/web'];
  const changes = {
    ...every(15, 1, 240, (at) => change(beat, objectOf({ data: { time: `${at + 100}` } }))),
    ...every(60, 2, 60, (at) => change(web, scaled(2 + (at % 2)))),
    ...every(20, 3.01, 180, (at) => del(`/app/sessions/${at}`)),
    ...every(30, 5.02, 120, (at) => change(`/app/users/${wordOf(at)}`, 'seen')),
    ...every(30, 7.03, 120, () => change('/db/status', 'a long line of its usual status')),
    100.5: change(web, scaled(0)),
    110.5: del(beat),
    130.5: del('/app/sessions/signing-key'),
    ...every(0.01, 150.5, 36, (at) => del(`/app/sessions/${1_000 + at}`)),
    170.5: change('/db/status', ''),
    190.5: change(`/app/config/${'long'.repeat(50)}`, 'wrong'),
  };
  const before = { [beat]: objectOf({ data: { time: '' } }), [web]: scaled(3) };
  const { undo } = await backupOf([start(0, 123_456_789), before, changes]);
  const { out, err } = await undo('--since', '123456789');
  const lines = (out + err).trimEnd().split('\n');
  expect(lines.length, out).toBeLessThanOrEqual(40);
  expect(out.split('\n').filter(({ length }) => length > 120)).toEqual([]);
  expect(actionsOf(out)).toEqual(
    expect.arrayContaining([
      expect.stringMatching(
        /^23\d times, last: changed configmaps\/status in kube-system: data.time$/,
      ),
      '180 similar, last: deleted /app/sessions/179',
      '120 times, last: changed /db/status',
      'changed deployments/web in shop: replicas 3 → 0',
      'deleted configmaps/status in kube-system',
      'deleted /app/sessions/signing-key',
      '!! deleted 36 keys (/app/sessions/1000, ...) under /app/sessions/',
      'changed /db/status',
      expect.stringMatching(/^changed \/app\/config\/.*….*long$/),
    ]),
  );
  expect(actionsOf(out).at(-1)).toBe(`changed /app/users/${wordOf(119)}`);

  const [, repeats, others, command = ''] =
    /^Not shown: (\d+) repeats and (\d+) other actions\. .* run: e2d undo (.*)$/m.exec(err) ?? [];
  const all = idsOf((await undo(...command.split(' '))).out);
  expect(all).toHaveLength(idsOf(out).length + Number(repeats) + Number(others));
  const { actions } = JSON.parse((await undo('--since', '123456789', '--json')).out);
  expect(actions.map(({ id }: { id: string }) => id)).toEqual(all.toReversed());
});

test('a deletion is not folded with others only because both names have a number', async () => {
  const claim = (at: number) =>
    `/registry/persistentvolumeclaims/${at === 4 ? 'prod' : 'ci'}${at}/a`;
  const changes = {
    ...every(5, 1, 40, (at) => change(`/app/${wordOf(at)}`, 'changed')),
    ...every(20, 300, 12, (at) => del(claim(at))),
  };
  const { undo } = await backupOf([start(0, 10), {}, changes]);
  const { out } = await undo('--since', '10');
  expect(out).toMatch(/11 similar, last: .* in ci11$/m);
  expect(out).toMatch(/ in prod4$/m);
});

test.each([1, 2])(
  'S39: an edit includes a later deletion only with a new generation (%i)',
  async (generation) => {
    const [web, secret] = ['/registry/deployments/a/web', '/registry/secrets/a/token'];
    const owner = { apiVersion: 'apps/v1', kind: 'Deployment', name: 'web', uid: 'w' };
    const webOf = (team: string, generation: number) =>
      objectOf({ ...owner, metadata: { name: 'web', uid: 'w', generation, labels: { team } } });
    const before = {
      [web]: webOf('a', 1),
      [secret]: objectOf({ kind: 'Secret', metadata: { uid: 's', ownerReferences: [owner] } }),
    };
    const changes = { 1: change(web, webOf('b', generation)), 400: del(secret) };
    const { undo, setLive } = await backupOf([start(0, 10), before, changes]);
    setLive('/registry/namespaces/a', objectOf({}));
    setLive(web, webOf('b', generation));
    const [edit = ''] = idsOf((await undo('--since', '10')).out);
    const { out, err } = await undo(edit, '--dry-run');
    expect(out + err).toContain(web);
    for (const text of [secret, 'If that was on purpose'])
      expect((out + err).includes(text), out + err).toBe(generation === 2);
  },
);

test('a line names the changed fields, and shows no text that may be secret', async () => {
  const [secret, web] = ['/registry/secrets/a/pw', '/registry/deployments/a/web'];
  const secretOf = (pw: string) => objectOf({ kind: 'Secret', type: pw, data: { pw } });
  const webOf = (image: string, value: string) =>
    objectOf({ spec: { containers: [{ name: 'web', image, env: [{ name: 'PW', value }] }] } });
  const before = { [secret]: secretOf('hush1'), [web]: webOf('web:1', 'hush1'), '/pw': 'hush1' };
  const changes = {
    10: change(secret, secretOf('hush2')),
    20: change(web, webOf('web:2', 'hush2')),
    30: change('/pw', 'hush2'),
    40: del(web),
    41: putOf(web, webOf('web:3', 'hush2')),
  };
  const { undo } = await backupOf([start(0, 10), before, changes]);
  expect(actionsOf((await undo('--since', '10')).out)).toEqual([
    'changed secrets/pw in a: type, data.pw',
    'changed deployments/web in a: image web:1 → web:2, env[PW].value',
    'changed /pw',
    'replaced deployments/web in a: image web:2 → web:3',
  ]);
  expect((await undo('--since', '10', '--json')).out).not.toContain('hush');

  vi.mocked(fetchSnapshot).mockRejectedValue(
    new E2dError('No space.', { code: 'E2D_KEY_UNKNOWN' }),
  );
  const { out, err } = await undo('--since', '10');
  expect(err).toContain('the list lacks details: No space.');
  expect(idsOf(out)).toHaveLength(4);
});

test('an action that puts the old values back is marked as an undo', async () => {
  const changes = { 1: del('/a'), 5: putOf('/a', 'old'), 10: del('/b'), 15: putOf('/b', 'new') };
  const { undo } = await backupOf([start(0, 10), { '/a': 'old', '/b': 'old' }, changes]);
  const { out } = await undo('--since', '10');
  expect(actionsOf(out)).toEqual([
    ...['deleted /a', `undo of ${idsOf(out)[0]}: created /a`],
    ...['deleted /b', 'created /b'],
  ]);
});

test('an undo of several actions names them all', async () => {
  const [a, b] = ['/registry/roles/a/a', '/registry/roles/b/b'];
  const changes = {
    ...{ 1: change(a, scaled(2)), 5: del(a), 9: del(b) },
    ...{ 20: putOf(a, old(1)), 20.1: putOf(b, old(1)) },
  };
  const before = { [a]: old(1), [b]: old(1) };
  const { undo } = await backupOf([start(0, 10), before, changes]);
  const [last, ...others] = JSON.parse((await undo('--since', '10', '--json')).out).actions;
  expect(last.undoes).toEqual(others.map(({ id }: { id: string }) => id).toReversed());
  expect((await undo('--since', '10')).out).toMatch(/ e2d +undo of 11-11-/);
});

test('a long list keeps the deletion of a namespace, and its lines name whole fields', async () => {
  const marked = objectOf({ metadata: { deletionTimestamp: new Date(2100, 0).toISOString() } });
  const volume = '/registry/persistentvolumes/pvc-8d2f6c1e-53b7-4a0c-9e1d-7f3a5b9c2d40';
  const policy = (persistentVolumeReclaimPolicy: string) =>
    objectOf({ spec: { persistentVolumeReclaimPolicy } });
  const changes = {
    ...{ 1: change('/registry/namespaces/ta', marked), 2: del('/registry/roles/ta/a') },
    ...{ 6: change('/registry/namespaces/tb', marked), 7: del('/registry/roles/tb/a') },
    11: change('/registry/apiextensions.k8s.io/customresourcedefinitions/ws.x.io', marked),
    ...every(0.1, 12, 2, (at) => del(`/registry/x.io/ws/n/${at}`)),
    ...every(5, 20, 40, (at) => del(`/registry/configmaps/${wordOf(at)}/a`)),
    300: change(volume, policy('Retain')),
  };
  const { undo } = await backupOf([start(0, 10), { [volume]: policy('Delete') }, changes]);
  const lines = actionsOf((await undo('--since', '10')).out);
  expect([...lines.slice(0, 3), lines.at(-1)]).toEqual([
    'deleted namespaces/ta and its 1 object',
    'deleted namespaces/tb and its 1 object',
    'deleted customresourcedefinitions.apiextensions.k8s.io/ws.x.io and its 2 objects in n',
    expect.stringMatching(
      /^changed pv\/pvc-.*….*2d40: persistentVolumeReclaimPolicy Delete → Retain$/,
    ),
  ]);
});

test('the deletion of a Job is listed and undone unless Kubernetes cleaned it up', async () => {
  const status = { conditions: [{ type: 'Complete', status: 'True' }] };
  const spec = { ttlSecondsAfterFinished: 1 };
  const owner = { kind: 'CronJob', name: 'a', uid: 'a', controller: true };
  const jobs = {
    '/registry/jobs/a/owned': objectOf({ metadata: { ownerReferences: [owner] } }),
    '/registry/jobs/a/running': objectOf({ spec }),
    '/registry/jobs/b/expired': objectOf({ spec, status }),
  };
  const changes = Object.fromEntries(Object.keys(jobs).map((key, at) => [at + 1, del(key)]));
  const { undo, setLive } = await backupOf([start(0, 10), jobs, changes]);
  setLive('/registry/namespaces/a', objectOf({}));
  const { out } = await undo('--since', '10');
  expect(actionsOf(out)).toEqual(['deleted jobs/running in a']);
  expect(JSON.parse((await undo(...idsOf(out), '--dry-run', '--json')).out).keys).toMatchObject([
    { name: '/registry/jobs/a/running', warnings: [expect.stringContaining('run again')] },
  ]);
});

test('S39: several IDs are undone together, and a write between them stays', async () => {
  const changes = {
    ...{ 1: change('/p/a', 'bad'), 1.1: change('/p/b', 'bad'), 3: change('/p/b', 'good') },
    ...{ 5: change('/p/a', 'worse'), 5.1: change('/p/b', 'worse'), 5.2: del('/p/c') },
  };
  const before = { '/p/a': 'old', '/p/b': 'old', '/p/c': 'old' };
  const { undo, setLive, written } = await backupOf([start(0, 10), before, changes]);
  for (const key of ['/p/a', '/p/b']) setLive(key, 'worse');
  const [first = '', , last = ''] = idsOf((await undo('--since', '10')).out);
  expect(await undo(first, '1-2-abcdef', '--yes')).toMatchObject({ exit: 2 });
  expect(written).toEqual({});
  expect((await undo(last, first, last)).err).toContain(`e2d undo ${last} ${first} --`);
  expect(await undo(last, first, '--yes')).toMatchObject({ exit: 1 });
  expect(written).toEqual({ '/p/a': 'old', '/p/c': 'old' });
});

test('a filtered list describes the selected part, and prints a command for only that', async () => {
  const before = { '/p/a': 'old', '/p/b': 'old' };
  const { undo, written } = await backupOf([
    start(0, 10),
    before,
    { 1: del('/p/a'), 1.1: del('/p/b') },
  ]);
  const { out, err } = await undo('--since', '10', '--key', '/p/b');
  expect(actionsOf(out)).toEqual(['deleted /p/b']);
  const [, flags = ''] = /run: e2d undo ID (.*)$/m.exec(err) ?? [];
  await undo(...idsOf(out), ...flags.split(' '), '--yes');
  expect(written).toEqual({ '/p/b': 'old' });
});

test('the preview of a period names an action that it cuts, or begins just after', async () => {
  const before = { '/p/a': 'old', '/p/b': 'old', '/p/c': 'old', '/p/d': 'old' };
  const changes = { 1: del('/p/a'), 5: del('/p/b'), 5.1: del('/p/c'), 9: del('/p/d') };
  const { undo } = await backupOf([start(0, 10), before, changes]);
  const warningsOf = async (period: string) =>
    (await undo(period, '--prefix', '/p/', '--dry-run')).err;
  expect(await warningsOf('12..14')).toMatch(
    /only a part of the action 12-13-.* period 11\.\.14\./,
  );
  expect(await warningsOf('10..12')).toMatch(
    /only a part of the action 12-13-.* period 10\.\.13\./,
  );
  expect(await warningsOf('11..14')).toMatch(/just after the action 11-11-.* period 10\.\.14\./);
  for (const period of ['10..14', '13..14'])
    expect(await warningsOf(period)).not.toContain('action');
});

test('--keys-from names a line that ends in a space', async () => {
  const { undo } = await backupOf([start(0, 10), { '/a': 'old' }, { 1: del('/a') }]);
  const file = join(temporaryDirectory('keys'), 'keys');
  writeFileSync(file, '/a \n');
  expect((await undo('10..11', '--keys-from', file)).err).toMatch(/"\/a " .* white space/);
});

test('S39: the undo of a replacement leaves the new object its UID', async () => {
  const key = '/registry/deployments/a/web';
  const webOf = (uid: string, replicas: number) =>
    objectOf({ metadata: { name: 'web', namespace: 'a', uid }, spec: { replicas } });
  const changes = { 1: del(key), 2: putOf(key, webOf('new', 0)) };
  const { undo, setLive, written } = await backupOf([
    start(0, 10),
    { [key]: webOf('old', 3) },
    changes,
  ]);
  setLive('/registry/namespaces/a', objectOf({}));
  setLive(key, webOf('new', 0));
  const { exit, out } = await undo(...idsOf((await undo('--since', '10')).out), '--yes');
  expect([exit, written]).toEqual([1, {}]);
  expect(out).toMatch(/kubectl patch .*replicas/s);
});

test('S39: a second undo of a namespace has what was deleted just after the first one', async () => {
  const namespace = '/registry/namespaces/a';
  const keys = ['first', 'late', 'later', 'on-purpose'].map(
    (name) => `/registry/configmaps/a/${name}`,
  );
  const [active, marked] = [objectOf({}), objectOf({ metadata: { deletionTimestamp: 'then' } })];
  const changes = {
    1: change(namespace, marked),
    6: del(keys[0]!),
    20: change(namespace, active),
    28: del(keys[1]!),
    36: del(keys[2]!),
    90: change('/heartbeat', 'a'),
    91: del(keys[3]!),
  };
  const before = Object.fromEntries([namespace, ...keys].map((key) => [key, active]));
  const { undo, setLive } = await backupOf([start(0, 10), before, changes]);
  setLive(namespace, active);
  const { out } = await undo('10..12', '--namespace', 'a', '--dry-run');
  expect(keys.map((key) => out.includes(`${key}\n`))).toEqual([true, true, true, false]);
});

test('the advice to read an old object names a revision from before the action', async () => {
  const key = '/registry/configmaps/a/b';
  const ownerReferences = [{ apiVersion: 'apps/v1', kind: 'Deployment', name: 'web', uid: 'old' }];
  const before = { [key]: objectOf({ metadata: { ownerReferences } }) };
  const { undo, setLive } = await backupOf([start(0, 10), before, { 1: del(key) }]);
  setLive('/registry/namespaces/a', objectOf({}));
  setLive('/registry/deployments/a/web', objectOf({ metadata: { uid: 'new' } }));
  const { out } = await undo('10..11', '--key', key, '--dry-run');
  expect(out).toContain(`get-key ${key} --at 10 --yaml`);
});
