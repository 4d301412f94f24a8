import { expect, test, vi } from 'vitest';
import { putOf } from '../../cluster/backup/change-log/segments/samples.ts';
import { backupOf, start } from './mocked-backup.ts';
import { del } from './stored-history.ts';

vi.mock('../../../../src/adapters/etcd/data-dir/database-keys.ts');
vi.mock('../../../../src/cluster/backup/snapshots/fetch-snapshot.ts');
vi.mock('../../../../src/cluster/restore-keys/await-backup.ts');
vi.mock('../../../../src/cli/etcd/own-cluster.ts', { spy: true });
vi.mock('../../../../src/cli/snapshot/live-keys.ts', { spy: true });

const [shop, prices] = ['/registry/namespaces/shop', '/registry/configmaps/shop/prices'];
const object = (kind: string, metadata = {}) =>
  JSON.stringify({ apiVersion: 'v1', kind, metadata });
const before = { [shop]: object('Namespace'), [prices]: object('ConfigMap') };
const marked = object('Namespace', { deletionTimestamp: 'then' });
const mark = putOf(shop, marked, { version: 2 });
const rest = { 102: del(prices), 103: del(shop) };

/** The second lineage of `e2d backup` begins at the revision that marks the namespace. */
async function previewAfter(changesOfFirst: object, markRevision = 11) {
  const { call } = await backupOf(
    [start(0, 10), before, changesOfFirst],
    [start(101, markRevision), { ...before, [shop]: marked }, rest, markRevision],
  );
  return call('restore-keys', '--namespace', 'shop', '--dry-run', '--json');
}

test.each([
  ['had stopped', { 100: mark }],
  ['kept running', { 100: mark, 102: del(prices) }],
])('a deletion can begin in the lineage of a writer that %s', async (_, changes) => {
  const { exit, out, err } = await previewAfter(changes);
  expect(exit, err).toBe(0);
  const keys = [shop, prices].map((name) => ({ name, action: 'create' }));
  expect(JSON.parse(out)).toMatchObject({ revision: 10, lineage: 'l0', keys });
});

test.each([
  ['ends before it', { 99: putOf('/other', 'x') }],
  ['marked the namespace in another revision', { 99: mark, 100: putOf('/other', 'x') }],
])('S26: the start of a deletion is unknown if the earlier lineage %s', async (_, changes) => {
  const { exit, out, err } = await previewAfter(changes, 12);
  expect(exit).toBe(1);
  expect(out + err).toContain('does not have the revision that marked it');
});

test('S26: a namespace that was recreated in a discarded history is not restored', async () => {
  const recreated = putOf(shop, object('Namespace', { uid: 'another' }));
  const discarded = { 96: putOf('/other', 'x'), 97: mark, 98: del(shop), 99: recreated };
  const { call } = await backupOf(
    [start(0, 10), before, discarded],
    [start(101, 20), { ...before, [shop]: marked }, rest, 12],
  );
  const { exit, err } = await call('restore-keys', '--namespace', 'shop', '--dry-run');
  expect(exit).toBe(1);
  expect(err).toContain('does not have the revision that marked it');
});

test('S26: several keys do not take their start from before a gap', async () => {
  const [a, b] = ['/registry/configmaps/shop/a', '/registry/configmaps/shop/b'];
  const markOf = (key: string) => putOf(key, marked, { version: 2 });
  const plain = object('ConfigMap');
  const { call } = await backupOf(
    [start(0, 10), { [a]: plain, [b]: plain }, { 1: markOf(b), 2: del(b), 99: markOf(a) }],
    [start(101, 20), { [a]: marked, [b]: plain }, { 102: del(b), 103: del(a) }, 13],
  );
  const { exit, err } = await call('restore-keys', a, b, '--dry-run');
  expect(exit).toBe(1);
  expect(err).toContain('does not have the revision that marked it');
});
