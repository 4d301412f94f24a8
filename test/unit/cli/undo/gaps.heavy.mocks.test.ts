import { expect, test, vi } from 'vitest';
import { E2dError } from '../../../../src/base/errors/e2d-error.ts';
import { confirm } from '../../../../src/cli/output/confirm.ts';
import { catchUpWithCluster } from '../../../../src/cluster/restore-keys/await-backup.ts';
import { putOf } from '../../cluster/backup/change-log/segments/samples.ts';
import { backupOf, start } from '../snapshot/mocked-backup.ts';
import { del, taken } from '../snapshot/stored-history.ts';

vi.mock('../../../../src/adapters/etcd/data-dir/database-keys.ts');
vi.mock('../../../../src/cluster/backup/snapshots/fetch-snapshot.ts');
vi.mock('../../../../src/cluster/restore-keys/await-backup.ts');
vi.mock('../../../../src/cli/etcd/own-cluster.ts', { spy: true });
vi.mock('../../../../src/cli/output/confirm.ts', { spy: true });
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
  expect((await undo('10..16', '--prefix', '/', '--yes')).err).toMatch(
    /Cannot undo that period.*restore-keys" with --at 11\./s,
  );
  expect(written).toEqual({});
  expect((await undo(idOf(out, '/a'), '--yes')).err).toContain('cannot see the writes in that gap');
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

const change = (key: string, value: string, fields = {}) =>
  putOf(key, value, { version: 2, ...fields });
const newestId = (list: string) => list.match(/^\d+-\d+-\w+/gm)?.at(-1) ?? '';

test('S39: a key with a lease that a mistake has replaced does not count as created', async () => {
  const changes = {
    1: putOf('/p/a', 'good', { leaseId: '7' }),
    10: del('/p/a'),
    10.5: putOf('/p/a', 'bad'),
  };
  const { undo, written, setLive } = await backupOf([start(0, 10), {}, changes]);
  setLive('/p/a', 'bad');
  const { out } = await undo('--since', '10');
  expect(out).toContain('changed /p/a');
  await undo(newestId(out), '--delete-created', '--yes');
  expect(written).toEqual({ '/p/a': 'good' });
});

test('S39: a key that a routine write creates again during an action is named once', async () => {
  const changes = {
    10: del('/p/leased'),
    10.2: putOf('/p/leased', 'new', { leaseId: '7' }),
    10.4: del('/p/a'),
  };
  const before = { '/p/a': 'good', '/p/leased': 'good' };
  const { undo, written, setLive } = await backupOf([start(0, 10), before, changes]);
  setLive('/p/leased', 'new', { leaseId: '7' });
  const id = newestId((await undo('--since', '10')).out);
  const { exit, err } = await undo(id, '--yes');
  expect(err).toMatch(/^not undone +1 key: .* 10\.\.13 .*\n {2}\/p\/leased\n/m);
  expect([exit, written]).toEqual([0, { '/p/a': 'good' }]);
  expect((await undo(id, '--overwrite', '--yes')).err).not.toContain('not undone');
  expect(written).toEqual({ '/p/a': 'good' });
  await undo(id, '--overwrite', '--key', '/p/leased', '--yes');
  expect(written).toEqual(before);
});

test('says that the backup ends before a period', async () => {
  const { undo } = await backupOf([start(0, 10), { '/a': 'old' }, { 1: del('/a') }]);
  vi.mocked(catchUpWithCluster).mockRejectedValue(
    new E2dError('Behind.', { code: 'E2D_DELETION_UNKNOWN' }),
  );
  const errorOf = async (period: string) => (await undo(period, '--key', '/b')).err;
  expect(await errorOf('14..16')).toMatch(/ends at revision 11\. .*start it again/s);
  expect(await errorOf('10..11')).not.toContain('start it again');
});

test('with --overwrite, does not say that all changed keys were left', async () => {
  const changes = { 1: putOf('/a', 'bad'), 2: change('/a', 'later') };
  const { undo, setLive } = await backupOf([start(0, 10), {}, changes]);
  setLive('/a', 'later');
  const { err } = await undo('10..11', '--key', '/a', '--overwrite', '--delete-created', '--yes');
  expect(err).toMatch(/changed since, so it is kept\..*Follow the advice above for each key\.\n$/s);
});

test.each([5, 100])(
  'S39: a lock that is released at second %d, during an action, stays so',
  async (at) => {
    const changes = {
      1: putOf('/p/lock', 'held', { leaseId: '7' }),
      [at]: del('/p/a'),
      [at + 0.5]: del('/p/lock'),
    };
    const { undo, written } = await backupOf([start(0, 10), { '/p/a': 'good' }, changes]);
    const id = newestId((await undo('--since', '10')).out);
    expect((await undo(id, '--yes')).err).toMatch(/^not undone +1 key: .*\n {2}\/p\/lock\n/m);
    expect(written).toEqual({ '/p/a': 'good' });
    await undo(id, '--key', '/p/lock', '--yes');
    expect(written).toEqual({ '/p/a': 'good', '/p/lock': 'held' });
  },
);

test('S39: names the busy and leased keys that an ID leaves out, and a period with them', async () => {
  const busy = Object.fromEntries([1, 2, 3, 4, 5].map((at) => [at, change('/p/busy', 'good')]));
  const changes = {
    ...busy,
    8: change('/p/earlier', 'good', { leaseId: '7' }),
    10: change('/p/busy', 'bad'),
    10.2: change('/other/a', 'good', { leaseId: '7' }),
    10.5: del('/p/a'),
    11: change('/p/leased', 'bad', { leaseId: '7' }),
    13: change('/p/later', 'good', { leaseId: '7' }),
  };
  const before = { '/p/a': 'good', '/p/leased': 'good' };
  const { undo, written, setLive } = await backupOf([start(0, 10), before, changes]);
  setLive('/p/busy', 'bad');
  setLive('/p/leased', 'bad', { leaseId: '7' });
  const id = newestId((await undo('--since', '10')).out);
  const { err } = await undo(id, '--yes');
  expect(err).toMatch(/^not undone +2 keys: .* 16\.\.20 .*\n {2}\/p\/busy\n {2}\/p\/leased\n/m);
  expect(written).toEqual({ '/p/a': 'good' });
  expect(JSON.parse((await undo(id, '--dry-run', '--json')).out).routineWrites).toMatchObject({
    period: '16..20',
    keys: [{ name: '/p/busy' }, { name: '/p/leased' }],
  });
  await undo('16..20', '--prefix', '/p/', '--yes');
  expect(written).toEqual({ '/p/a': 'good', '/p/busy': 'good' });
  await undo('16..20', '--key', '/p/leased', '--yes');
  expect(written).toEqual({ ...before, '/p/busy': 'good' });
});

test('S39: writes from a stop of the backup have no time, and are not grouped', async () => {
  const late = (key: string) => ({ ...del(key), sinceSecond: 1 });
  const changes = { 60: late('/a'), 60.1: late('/b'), 60.2: del('/c'), 60.3: del('/d') };
  const before = { '/a': 'a', '/b': 'b', '/c': 'c', '/d': 'd' };
  const { undo, written } = await backupOf([start(0, 10), before, changes]);
  const { out, err } = await undo('--since', '10');
  expect(out).toMatch(/^11-11-\w+ +unknown .*\n12-12-\w+ +unknown .*\n13-14-\w+ +[\d:]+ .*\n$/m);
  expect(err).toContain('their time is unknown');
  expect((await undo(idOf(out, '/b'), '--yes')).err).toContain('only a part of the mistake');
  expect(written).toEqual({ '/b': 'b' });
});

test('S39: warns of a discarded change that the backup does not have yet', async () => {
  const { undo, setLive } = await backupOf([start(0, 10), { '/a': 'old' }, { 1: del('/a') }]);
  const preview = async () => (await undo('10..11', '--key', '/a', '--overwrite', '--dry-run')).out;
  expect(await preview()).not.toContain('will be discarded');
  setLive('/a', 'newer');
  expect(await preview()).toContain('will be discarded');
});

test('S39: a key that a client creates and deletes after the preview stays deleted', async () => {
  const before = { '/a': 'old', '/b': 'old' };
  const changes = { 1: del('/a'), 2: del('/b') };
  const { undo, written, liveEvents } = await backupOf([start(0, 10), before, changes]);
  vi.mocked(confirm).mockImplementationOnce(async () => {
    liveEvents.push(putOf('/a', 'new', { version: 1 }), del('/a'));
  });
  const result = await undo('10..12', '--prefix', '/', '--overwrite');
  expect(result).toMatchObject({ exit: 1, out: 'Undid 1 key, skipped 0, and refused 1.\n' });
  // S37: no command is offered that would discard the client's write.
  expect(result.err).toContain('Another run with --overwrite would discard them');
  expect(result.err).not.toMatch(/e2d undo .*--overwrite/);
  expect(written).toEqual({ '/b': 'old' });
});

test('S39: restore-keys writes the others if a key is ambiguous, and pins no command', async () => {
  const changes = { 1: del('/s'), 2: del('/a'), 3: putOf('/s', 'good'), 4: change('/s', 'typo') };
  const before = { '/a': 'a', '/s': 'leaked' };
  const { call, written, setLive } = await backupOf([start(0, 10), before, changes]);
  setLive('/s', 'typo', { createRevision: '13', modRevision: '14' });
  for (const flags of [[], ['--yes', '--force'], ['--yes', '--key', '/missing']]) {
    const { exit, err } = await call('restore-keys', '--prefix', '/', '--overwrite', ...flags);
    expect(exit).not.toBe(0);
    expect(err).toContain('Cannot tell which value you want');
    expect(err).not.toMatch(/e2d snapshot restore-keys.* --at/);
  }
  expect(written).toEqual({ '/a': 'a' });
});

test('a Helm release comes back with its own Jobs, Pods and objects elsewhere, and no others', async () => {
  const objectOf = (release?: string) => {
    const annotations = release && {
      'meta.helm.sh/release-namespace': 'apps',
      'meta.helm.sh/release-name': release,
    };
    return JSON.stringify({ apiVersion: 'v1', kind: 'Any', metadata: { annotations } });
  };
  const record = '/registry/secrets/apps/sh.helm.release.v1.db.v1';
  const [job, pod] = ['/registry/jobs/apps/job', '/registry/pods/apps/pod'];
  const [hook, other] = ['/registry/jobs/apps/hook', '/registry/jobs/apps/other'];
  const [later, role] = ['/registry/jobs/apps/later', '/registry/roles/other/role'];
  const before = {
    ...{ [record]: objectOf(), [hook]: objectOf(), [other]: objectOf('web') },
    ...{ [job]: objectOf('db'), [pod]: objectOf('db'), [later]: objectOf('db') },
    [role]: objectOf('db'),
  };
  const deletions = [hook, job, pod, other, role, record, later].map((key, at) => [
    at + 2,
    del(key),
  ]);
  const changes = { 1: change(record, objectOf()), ...Object.fromEntries(deletions) };
  const { undo, setLive } = await backupOf([start(0, 10), before, changes]);
  setLive('/registry/namespaces/apps', objectOf());
  setLive('/registry/namespaces/other', objectOf());
  const [id = ''] = /^\S+(?= .* helm )/m.exec((await undo('--since', '10')).out) ?? [];
  const { out } = await undo(id, '--dry-run', '--json');
  expect(JSON.parse(out).keys).toMatchObject(
    [role, record, job, pod].map((name) => ({ name, action: 'create' })),
  );
});

test('S28: says how to continue without a volume that Kubernetes has destroyed', async () => {
  const key = '/registry/persistentvolumes/v';
  const spec = { claimRef: { uid: 'a' }, persistentVolumeReclaimPolicy: 'Delete' };
  const volume = JSON.stringify({ apiVersion: 'v1', kind: 'PersistentVolume', metadata: {}, spec });
  const { undo } = await backupOf([start(0, 10), { [key]: volume }, { 1: del(key) }]);
  expect((await undo('10..11', '--key', key, '--yes')).err).toContain('create a new claim');
});
