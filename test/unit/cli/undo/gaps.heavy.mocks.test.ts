import { expect, test, vi } from 'vitest';
import { putOf } from '../../cluster/backup/change-log/segments/samples.ts';
import { backupOf, start } from '../snapshot/mocked-backup.ts';
import { del, taken } from '../snapshot/stored-history.ts';

vi.mock('../../../../src/adapters/etcd/data-dir/database-keys.ts');
vi.mock('../../../../src/cluster/backup/snapshots/fetch-snapshot.ts');
vi.mock('../../../../src/cluster/restore-keys/await-backup.ts');
vi.mock('../../../../src/cli/etcd/own-cluster.ts', { spy: true });
vi.mock('../../../../src/cli/snapshot/live-keys.ts', { spy: true });

const idOf = (list: string, key: string) =>
  new RegExp(`^(\\S+) .* deleted ${key}$`, 'm').exec(list)?.[1] ?? '';

test('S26: lists across a gap and names it, and undoes an action but no period across it', async () => {
  const { undo, written } = await backupOf(
    [start(0, 10), { '/a': 'old', '/b': 'old' }, { 1: del('/a') }],
    [start(100, 15), { '/b': 'new' }, { 101: del('/b') }],
  );
  const { out, err } = await undo('--since', '10');
  expect(err).toContain('The change log lacks revisions 12 to 15.');
  expect((await undo('--since', '15')).out).toContain(idOf(out, '/b'));
  expect((await undo('10..16', '--prefix', '/', '--yes')).err).toContain('Cannot undo that period');
  expect(written).toEqual({});
  expect((await undo(idOf(out, '/a'), '--yes')).err).toContain('only if the live value shows it');
  expect(await undo(idOf(out, '/b'), '--yes')).toMatchObject({ exit: 0 });
  expect(written).toEqual({ '/a': 'old', '/b': 'new' });
});

test('S39: a value that was replaced and deleted again is a conflict', async () => {
  const changes = { 1: del('/a'), 10: putOf('/a', 'good'), 20: putOf('/b', ''), 30: del('/a') };
  const { undo, written } = await backupOf([start(0, 10), { '/a': 'leaked' }, changes]);
  const id = idOf((await undo('--since', '10', '--until', '11')).out, '/a');
  const { exit, out } = await undo(id, '--yes', '--json');
  expect([exit, written]).toEqual([1, {}]);
  expect(JSON.parse(out).keys).toMatchObject([
    { reason: 'conflict', laterChange: { kind: 'delete', revision: 14 } },
  ]);
});

test('an ID from before a rollback is refused', async () => {
  const first = [taken(0, 'oak', 10), { '/a': 'old' }, { 1: del('/a') }] as const;
  const id = idOf((await (await backupOf(first)).undo('--since', '10')).out, '/a');
  const parent = { lineage: 'oak', snapshotId: first[0].id, revision: 10, replaces: 'oak' };
  const { undo } = await backupOf(first, [
    taken(30, 'elm', 10, { parent }),
    { '/b': 'old' },
    { 31: del('/b') },
  ]);
  expect(await undo(id, '--yes')).toMatchObject({
    exit: 2,
    err: expect.stringContaining(`no action ${id}`),
  });
});
