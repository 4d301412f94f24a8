import { expect, test, vi } from 'vitest';
import { E2dError } from '../../../../src/base/errors/e2d-error.ts';
import { fetchSnapshot } from '../../../../src/cluster/backup/snapshots/fetch-snapshot.ts';
import { putOf } from '../../cluster/backup/change-log/segments/samples.ts';
import { backupOf, start } from './mocked-backup.ts';
import { del, taken } from './stored-history.ts';

vi.mock('../../../../src/adapters/etcd/data-dir/database-keys.ts');
vi.mock('../../../../src/cluster/backup/snapshots/fetch-snapshot.ts');
vi.mock('../../../../src/cluster/restore-keys/await-backup.ts');
vi.mock('../../../../src/cli/etcd/own-cluster.ts', { spy: true });
vi.mock('../../../../src/cli/snapshot/live-keys.ts', { spy: true });

const definitions = '/registry/apiextensions.k8s.io/customresourcedefinitions';
const definitionOf = (kind: string, ...shortNames: string[]) =>
  JSON.stringify({
    apiVersion: 'apiextensions.k8s.io/v1',
    kind: 'CustomResourceDefinition',
    metadata: {},
    spec: { names: { kind, shortNames } },
  });
/** Each value is its own path. */
const objects = (...paths: string[]) =>
  Object.fromEntries(
    ['namespaces/default', 'namespaces/shop', ...paths].map((path) => [`/registry/${path}`, path]),
  );
const cluster = {
  ...objects(
    ...['deployments/shop/web', 'deployments/default/web', 'deployments/default/api'],
    ...['services/specs/shop/web', 'services/endpoints/shop/web', 'ingress/shop/web'],
    ...['minions/web', 'clusterroles/system:node', 'knative.dev/services/shop/fn'],
    ...['a.io/mice/shop/web', 'b.io/mice/shop/web', 'a.io/policies/web'],
  ),
  [`${definitions}/mice.a.io`]: definitionOf('Mouse', 'mo'),
  [`${definitions}/mice.b.io`]: definitionOf('Mouse'),
  [`${definitions}/policies.a.io`]: 'k8s:enc:aescbc:v1:one:secret',
};
const [first, later] = [taken(0, 'oak', 10), taken(100, 'oak', 12)];
const shop = ['--namespace', 'shop'];
const web = '/registry/deployments/shop/web';

test.each([
  ['deploy/web --namespace shop', 'deployments/shop/web'],
  ['Deployment.v1.apps/web --namespace shop --at 10', 'deployments/shop/web'],
  ['deployments.apps/api', 'deployments/default/api'],
  ['service/web --namespace shop', 'services/specs/shop/web'],
  ['ep/web --namespace shop', 'services/endpoints/shop/web'],
  ['ingresses.networking/web --namespace shop', 'ingress/shop/web'],
  ['node/web --namespace shop', 'minions/web'],
  ['clusterrole/system:node', 'clusterroles/system:node'],
  ['mo/web --namespace shop', 'a.io/mice/shop/web'],
  ['Mouse.b.io/web --namespace shop', 'b.io/mice/shop/web'],
  ['policy/web', 'a.io/policies/web'],
])('%s is %s', async (line, path) => {
  const { call } = await backupOf([first, cluster]);
  expect(await call('get-key', ...line.split(' '))).toMatchObject({ exit: 0, out: `${path}\n` });
});

test.each([
  ['mouse/web --namespace shop', 'is ambiguous', 'b.io/mice/shop/web'],
  ['deploy/web', 'is ambiguous', 'deployments/shop/web'],
  ['svc/web', 'needs --namespace', 'services/specs/shop/web'],
  ['deploy/wbe --namespace shop', 'Cannot find', 'deployments/shop/web'],
  ['deplyoment/api', 'Cannot find', 'deployments/default/api'],
  ['deployment.batch/api', 'Cannot find', 'deployments/default/api'],
  ['deploy/api --namespace shop', 'Cannot find', 'deployments/default/api'],
  ['service/fn --namespace shop', 'Cannot find', 'knative.dev/services/shop/fn'],
])('%s is refused, with a candidate that works', async (line, problem, path) => {
  const { call, written } = await backupOf([first, cluster, { 1: del(web) }]);
  const refused = await call('log', ...line.split(' '));
  expect(refused).toEqual({ exit: 2, out: '', err: expect.stringContaining(problem) });
  // A command line that could also mean a literal key keeps the exit code of a missing key.
  const err = expect.stringContaining(refused.err.slice('e2d: '.length).replace(/.*\n$/, ''));
  const exit = line.includes('--namespace') ? 2 : 1;
  expect(await call('get-key', ...line.split(' '))).toEqual({ exit, out: '', err });
  expect(await call('restore-keys', ...line.split(' '), '--yes')).toEqual({
    exit: 1,
    out: '',
    err,
  });
  expect(written).toEqual({});
  const candidate = refused.err.split('\n').find((one) => one.includes(path)) ?? '';
  const words = candidate.trim().split(/ +/).slice(0, -1);
  expect((await call('get-key', ...words)).out).toBe(`${path}\n`);
});

test.each([
  [[], 'no deletion of the selected keys'],
  [['--at', '10'], 'None of the selected keys existed'],
  [[web], 'not-found'],
])('a missing key that resembles an object fails like any other, with %j', async (more, text) => {
  const { call, written } = await backupOf([first, cluster, { 1: del(web) }]);
  const { exit, out, err } = await call('restore-keys', 'node/gone', ...more, '--yes', '--json');
  expect([exit, out + err]).toEqual([1, expect.stringContaining(text)]);
  expect(web in written).toBe(text === 'not-found');
});

test("kubectl's -n is answered with --namespace", async () => {
  const { call } = await backupOf([first, cluster]);
  const refusal = { exit: 2, err: expect.stringContaining('pass --namespace.') };
  for (const command of ['log', 'get-key', 'restore-keys'])
    expect(await call(command, 'deploy/web', '-n', 'shop')).toMatchObject(refusal);
  expect((await call('get-key', web, '-n', '3')).exit).toBe(0);
});

test('a name narrows --namespace, also in the suggested command', async () => {
  const changes = { 1: del('/registry/ingress/shop/web'), 2: del(web) };
  const { call, written } = await backupOf([first, cluster, changes]);
  expect((await call('log', 'deploy/web', ...shop)).out.match(/\/\S+/g)).toEqual([web]);
  const { err } = await call('restore-keys', 'deploy/web', ...shop);
  expect(err).toContain(`e2d snapshot restore-keys ${web} `);
  expect(err).not.toContain('--namespace');
  await call('restore-keys', 'deploy/web', ...shop, '--yes');
  expect(Object.keys(written)).toEqual([web]);
  expect((await call('get-key', 'node/web', '--put')).exit).toBe(0);
  expect(written['/registry/minions/web']).toBe('minions/web');
});

test('finds an object and its definition that were deleted before the newest snapshot', async () => {
  const changes = { 1: del('/registry/a.io/mice/shop/web'), 2: del(`${definitions}/mice.a.io`) };
  const { call } = await backupOf(
    [first, cluster, changes],
    [later, objects('b.io/mice/shop/web')],
  );
  expect((await call('get-key', 'mo/web', ...shop)).out).toBe('a.io/mice/shop/web\n');
  expect((await call('get-key', 'mice/web', ...shop)).err).toContain('is ambiguous');
});

test('finds an object that vanished in a gap', async () => {
  const inside = await backupOf([first, cluster], [later, objects()]);
  expect((await inside.call('get-key', 'mo/web', ...shop)).out).toBe('a.io/mice/shop/web\n');
  const { call } = await backupOf([start(0, 10), cluster], [start(100, 20), objects()]);
  const { err } = await call('log', 'deploy/web', ...shop, '--since', '10');
  expect(err).toContain(`e2d snapshot diff 10 20 --key ${web} `);
});

test('a literal key keeps its meaning, even after its deletion', async () => {
  const changes = { 1: putOf('node/web', 'literal'), 2: del('node/web') };
  const { call, written } = await backupOf([first, cluster, changes], [later, cluster]);
  expect(await call('get-key', 'node/web')).toEqual({ exit: 0, out: 'literal\n', err: '' });
  await call('restore-keys', 'node/web', ...shop, '--yes');
  expect(written).toMatchObject({ 'node/web': 'literal', [web]: 'deployments/shop/web' });
  expect((await call('get-key', 'app/missing')).exit).toBe(1);
  expect((await call('log', '--key', 'deploy/missing')).exit).toBe(0);
  expect((await call('get-key', web, ...shop)).exit).toBe(2);
  expect((await call('log', 'deployment', 'web', ...shop)).exit).toBe(2);
});

test('without Kubernetes data under the prefix, a name is only a key', async () => {
  const { call } = await backupOf([first, { '/openshift.io/routes/shop/web': 'route' }]);
  expect((await call('get-key', 'deployment/web')).exit).toBe(1);
  expect((await call('get-key', 'route/web', ...shop)).err).toContain('--kubernetes-prefix');
  const prefix = ['--kubernetes-prefix', '/kubernetes.io'];
  expect((await call('get-key', 'route/web', ...shop, ...prefix)).out).toBe('route\n');
});

test('an unreadable snapshot is reported, unless the change log has the name', async () => {
  const { call } = await backupOf([first, cluster, { 1: putOf(web, 'new'), 2: putOf('a/b', 'c') }]);
  vi.mocked(fetchSnapshot).mockRejectedValue(
    new E2dError('Truncated.', { code: 'E2D_SNAPSHOT_CORRUPT' }),
  );
  expect(await call('get-key', 'a/b')).toEqual({ exit: 0, out: 'c\n', err: '' });
  expect(await call('get-key', 'deploy/web', ...shop)).toMatchObject({
    out: 'new\n',
    err: expect.stringContaining('Only a part of the backup was searched'),
  });
  expect((await call('get-key', 'svc/web', ...shop)).err).toContain('Truncated');
});
