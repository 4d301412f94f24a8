import { expect, test, vi } from 'vitest';
import type { SnapshotRecord } from '../../../../machines/backup/snapshot-record.ts';
import { pasteSuggested } from '../../../support/paste.ts';
import { putOf } from '../../cluster/backup/change-log/segments/samples.ts';
import { backupOf, start } from './mocked-backup.ts';
import { del, second, taken } from './stored-history.ts';

vi.mock('../../../../src/adapters/etcd/data-dir/database-keys.ts');
vi.mock('../../../../src/cluster/backup/snapshots/fetch-snapshot.ts');
vi.mock('../../../../src/cluster/restore-keys/await-backup.ts');
vi.mock('../../../../src/cli/etcd/own-cluster.ts', { spy: true });
vi.mock('../../../../src/cli/snapshot/live-keys.ts', { spy: true });

const rewritten = { 1: putOf('/a', 'old'), 2: del('/a'), 3: putOf('/a', 'current') };
const [oak, restoredFromOak] = [taken(0, 'oak', 10), { lineage: 'oak', revision: 10 }];
const restored = { parent: { ...restoredFromOak, snapshotId: oak.id, replaces: 'oak' } };

test.each<[string, SnapshotRecord, SnapshotRecord]>([
  ['between two lineages', start(0, 10), start(100, 20)],
  ['of a managed cluster', oak, taken(100, 'oak', 20)],
  ['of a restore', oak, taken(100, 'elm', 1_000_000_010, restored)],
])('S26: a key that vanished in a gap %s gets its last known value', async (_, first, next) => {
  const { call, written } = await backupOf([first, {}, rewritten], [next, {}]);
  expect((await call('get-key', '/a')).out).toBe('current\n');
  const { err } = await call('restore-keys', '/a');
  expect(err).toContain('The deletion fell into a gap in the backup, after revision 13');
  expect(await pasteSuggested(err)).toMatchObject({ exit: 0 });
  expect(written).toEqual({ '/a': 'current' });
});

test('finds a deletion in an earlier lineage, and says what the later gap may hide', async () => {
  const { call, written } = await backupOf(
    [start(0, 10), { '/a': 'a', '/b': 'b' }, { 1: del('/a') }],
    [start(100, 20), { '/b': 'newer' }],
  );
  const { err } = await call('restore-keys', '/a', '--yes');
  expect(err).toContain('The change log lacks revisions 12 to 20, after this deletion.');
  expect(written).toEqual({ '/a': 'a' });
  expect((await call('restore-keys', '/typo')).err).toContain('Check the key names.');
});

test('names the point before a gap in which a deletion may have begun', async () => {
  const { call } = await backupOf(
    [start(0, 10), { '/a': 'a', '/b': 'b' }],
    [start(100, 11), { '/b': 'b' }, { 101: del('/b') }],
  );
  const { err } = await call('restore-keys', '--prefix', '/', '--dry-run');
  expect(err).toMatch(/may have begun before the gap.* --at 10\.$/m);
});

test('a gap starts at the end of a log that continued after a requested snapshot', async () => {
  const first = start(0, 10);
  const { external } = first;
  const saved = taken(2, 'l0', 11, { parent: null, hashKv: null, external, trigger: 'request' });
  const { call } = await backupOf(
    [first, {}, { 1: putOf('/a', 'a'), 5: putOf('/b', 'b') }],
    [saved, { '/a': 'a' }],
    [start(100, 11), { '/a': 'a' }, { 101: del('/a') }],
  );
  const { err } = await call('restore-keys', '--prefix', '/', '--dry-run');
  expect(err).toMatch(/may have begun before the gap.* --at \S+@12\.$/m);
  expect((await call('log', '--since', '12')).out).toMatch(/^Gap from \S+:05Z/m);
});

test('S26: a revision that a rollback repeated needs a choice only if its data differs', async () => {
  const { call } = await backupOf(
    [start(0, 10), {}, { 1: putOf('/a', 'same'), 2: putOf('/a', 'discarded') }],
    [start(100, 11), { '/a': 'same' }, { 101: putOf('/a', 'kept') }],
  );
  const valueAt = async (...flags: string[]) => (await call('get-key', '/a', ...flags)).out;
  expect(await valueAt('--at', '11')).toBe('same\n');
  const { exit, err } = await call('get-key', '/a', '--at', '12');
  expect({ exit, err }).toEqual({ exit: 2, err: expect.stringContaining('different data') });
  const choices = [...err.matchAll(/--at (\S+@12)/g)].map(([, name = '']) => name);
  expect(await valueAt('--at', choices[0] ?? '')).toBe('kept\n');
  expect(await valueAt('--at', choices[1] ?? '')).toBe('discarded\n');
  expect(await valueAt('--at', '12', '--lineage', 'l0')).toBe('discarded\n');
  expect((await call('diff', ...choices)).out).toBe('~ /a\n');
  const loggedSince = async (point = '') =>
    (await call('log', '--since', point)).out.match(/\d+(?= {2}put)|^Gap/gm);
  expect(await loggedSince('11')).toEqual(['12', 'Gap', '12']);
  expect(await loggedSince('12')).toEqual(['Gap', '12']);
  expect(await loggedSince(choices[0])).toBeNull();
  expect((await call('log', '--since', 'typo@12')).err).toContain('not in the history');
});

test('log and --ranges show a gap, and the suggested diff shows what it hides', async () => {
  const { call } = await backupOf(
    [start(0, 10), {}, rewritten],
    [start(50, 13), { '/a': 'current' }],
    [start(100, 20), {}],
  );
  const { out, err } = await call('log', '--since', new Date(second(0)).toISOString());
  const gap = [expect.stringMatching(/after revision 13 are not .* continues from revision 20/)];
  expect(out.match(/^Gap .*/gm)).toEqual(gap);
  expect((await call('list', '--ranges')).out.match(/^(Gap|Revisions) .*/gm)).toEqual(gap);
  expect((await pasteSuggested(err)).out).toBe('- /a\n');
  expect((await call('log', '--since', '15')).out.trimEnd().split('\n')).toEqual(gap);
  const inGap = await call('get-key', '/a', '--at', '15');
  expect(inGap.err).toContain('it is in a gap of the backup, between revisions 13 and 20.');
});

test('a range does not start at a time for which another copy has an earlier revision', async () => {
  const later = { 7: putOf('/b', '1'), 8: putOf('/c', '1') };
  const { call } = await backupOf(
    [start(0, 10), {}, { 2: putOf('/a', 'old'), 5.2: putOf('/a', 'new') }],
    [
      taken(6, 'l0', 12, { external: start(0, 10).external }),
      { '/a': 'new' },
      { ...later, 20: del('/b') },
    ],
    [start(5, 12), { '/a': 'new' }, later],
  );
  const { ranges } = JSON.parse((await call('list', '--ranges', '--json')).out);
  const { from } = ranges.find(({ lineage }) => lineage === 'l5');
  expect((await call('get-key', '/a', '--at', from)).out).toBe('new\n');
});

test.each(['/a\xff\x00', '/line\nbreak', '-flag', '/space ', 'escaped:/a', '/50%25\\x41 $x'])(
  'the key %j, its time and its revision can be passed as the log shows them',
  async (key) => {
    const event = { ...putOf('', 'value'), key: Buffer.from(key, 'latin1') };
    const { call, written } = await backupOf([start(0, 10), {}, { 5: event }], [start(99, 20), {}]);
    const { out } = await call('log', '--since', new Date(second(0)).toISOString());
    const [time = '', revision = '', , name = ''] = out.split(/ {2,}/);
    expect((await call('get-key', name, '--at', time)).out).toBe('value\n');
    expect((await call('diff', '10', revision, '--prefix', name)).out).toBe(`+ ${name}\n`);
    await pasteSuggested((await call('restore-keys', name)).err);
    expect(written).toEqual({ [key]: 'value' });
  },
);

test('diff, get-key and restore-keys read ID@latest as the end of that history', async () => {
  const [old, next] = [start(0, 10), start(100, 10)];
  const { call, written } = await backupOf(
    [old, {}, { 1: putOf('/a', 'a'), 2: putOf('/b', 'b') }],
    [next, {}, { 101: putOf('/a', 'other') }],
  );
  const end = `${old.id}@latest`;
  expect((await call('diff', end, `${next.id}@latest`)).out).toBe('~ /a\n- /b\n');
  expect((await call('diff', `${old.id}@11`, end)).out).toBe('+ /b\n');
  expect((await call('diff', 'typo@latest', end)).err).toContain('"typo" was not found');
  expect(await call('diff', 'typo', end)).toMatchObject({ exit: 2 });
  expect((await call('get-key', '/a', '--at', end)).out).toBe('a\n');
  await pasteSuggested((await call('restore-keys', '--prefix', '/', '--at', end)).err);
  expect(written).toEqual({ '/a': 'a', '/b': 'b' });
});
