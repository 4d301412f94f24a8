import { open, readFile, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { beforeEach, describe, expect, onTestFinished, test, vi } from 'vitest';
import { openFileStore } from '../../../../src/adapters/object-stores/directory/store.ts';
import { requirePlan } from '../../../../src/cluster/backup/change-log/follow-plan.ts';
import { BackupReader } from '../../../../src/cluster/backup/listing/backup-reader.ts';
import { Catalogue } from '../../../../src/cluster/backup/listing/read-catalogue.ts';
import { previewPlan } from '../../../../src/cluster/recovery/restore-point.ts';
import { callE2d } from '../../../support/call-e2d.ts';
import { storedValue } from '../../../support/kubernetes/stored-values.ts';
import { savedForms } from '../../../support/saved-text.ts';
import { putOf } from '../../cluster/backup/change-log/segments/samples.ts';
import { del, type StoredHistory, second, storeOf, taken } from './stored-history.ts';

const { signal } = new AbortController();
const jump = 1_000_000_000;
const at = (count: number) => new Date(second(count)).toISOString();

const first = taken(0, 'oak', 10);
const beforeRollback = taken(20, 'oak', 13);
/** The cluster rolled back from oak to revision 12 as elm, then undid that as fir. */
const elm = { parent: { lineage: 'oak', snapshotId: first.id, revision: 12, replaces: 'oak' } };
const fir = {
  parent: { lineage: 'oak', snapshotId: beforeRollback.id, revision: 13, replaces: 'elm' },
};
const undone: readonly StoredHistory[] = [
  [first, { 11: putOf('a', 'of oak'), 12: putOf('b', 'of oak'), 13: del('a') }],
  [beforeRollback, {}],
  [taken(30, 'elm', jump + 14, elm), { 34: putOf('a', 'of elm'), 35: del('b') }],
  [taken(40, 'elm', jump + 16, elm), {}],
  [taken(50, 'fir', 2 * jump + 15, fir), { 55: putOf('c', 'of fir') }],
];

let directory: string;
beforeEach(async () => {
  directory = await storeOf(...undone);
  return () => rm(directory, { recursive: true });
});

const runSnapshot = (...args: readonly string[]) =>
  callE2d('snapshot', ...args, '--snapshot-backup-url', `file://${directory}`);

test('an unknown lineage is not reported as a snapshot', async () => {
  const { exit, err } = await runSnapshot('get-key', 'a', '--at', at(12), '--lineage', 'oa');
  expect([exit, err]).toEqual([2, 'e2d: Lineage "oa" was not found.\nDid you mean oak?\n']);
});

describe('a time refers to the cluster’s state at that time, even after a rollback', () => {
  test.each([
    [12, 'of oak'],
    [36, 'of elm'],
  ])('after %i seconds', async (count, value) => {
    const result = await runSnapshot('get-key', 'a', '--at', at(count));
    expect(result).toEqual({ exit: 0, out: `${value}\n`, err: '' });
  });

  test('and is refused before the backup starts, with that time and a command', async () => {
    const output = join(directory, 'out.db');
    const { exit, err } = await runSnapshot('get', '--to-time', at(-60), '--output', output);
    expect(exit).toBe(2);
    expect(err).toContain(
      `The oldest snapshot of this lineage is from ${at(0).replace('.000', '')}`,
    );
    expect(err).toContain(
      `Run:\n  e2d snapshot get ${first.id} --output ${output} --snapshot-backup-url file://${directory}\n`,
    );
  });

  test('and is refused after the last upload, with the advice to retry', async () => {
    const { err } = await runSnapshot('get-key', 'a', '--at', at(70));
    expect(err).toContain('the backup is running, retry in a minute.');
  });

  test('and is refused during a rollback, naming both states', async () => {
    const { exit, err } = await runSnapshot('get-key', 'a', '--at', at(45));
    expect(exit).toBe(1);
    expect(err).toContain(`revision ${jump + 16} and revision ${2 * jump + 15}`);
  });

  test('and is refused after a total loss, until the first snapshot of the new lineage', async () => {
    const parent = { lineage: 'oak', snapshotId: first.id, revision: 11 };
    const successor = taken(90, 'elm', jump + 12, { parent, trigger: 'after-restore' });
    const lost = await storeOf([first, { 11: putOf('a', 'of oak') }], [successor, {}]);
    onTestFinished(() => rm(lost, { recursive: true }));
    const url = `file://${lost}`;
    const call = ['get-key', 'a', '--at', at(60), '--snapshot-backup-url', url];
    const refusal = { exit: 1, out: '', err: expect.stringContaining('--at 11 or') };
    expect(await callE2d('snapshot', ...call)).toEqual(refusal);
  });

  test('and an unreachable point gets a remedy with this command’s flag', async () => {
    const { err } = await runSnapshot('get-key', 'a', '--at', '5000');
    expect(err).toContain('Use --at 13 or');
    expect(err).toContain('Cannot read the data at revision 5000: ');
    expect(err).toContain('A restore between them made the revision number jump.');
  });

  test('and the revision of a deletion gets a remedy with the revision before it', async () => {
    const { err } = await runSnapshot('get-key', 'a', '--at', '13');
    expect(err).toContain('If revision 13 deleted the key, use --at 12.');
    expect(err).toMatch(/"e2d snapshot log .*--since 7d --key a\b/);
  });
});

test('the log continues across rollbacks', async () => {
  const { exit, out, err } = await runSnapshot('log', '--since', at(12));
  expect({ exit, err }).toEqual({ exit: 0, err: '' });
  const lines = out.split('\n').map((line) => line.replace(/^\S+ +/, ''));
  expect(lines).toEqual([
    '13  delete  a',
    'the cluster was recovered, restored or reverted to revision 12; the log continues ' +
      `from revision ${jump + 14} of lineage elm`,
    expect.stringContaining('put     a'),
    `${jump + 16}  delete  b`,
    'the cluster was recovered, restored or reverted to revision 13; the log continues ' +
      `from revision ${2 * jump + 15} of lineage fir`,
    expect.stringContaining('put     c'),
    '',
  ]);
  expect(await runSnapshot('log', '--since', '12')).toEqual({ exit, out, err });
  expect((await runSnapshot('log', '--since', '0')).out).toBe('');
  expect(await runSnapshot('log')).toMatchObject({
    out: expect.stringMatching(/^\S+ +\d+ +put +c .*\n$/),
    err: expect.stringMatching(/^Changes since the newest snapshot .* Use --since/),
  });
  const early = await runSnapshot('log', '--since', at(-100));
  expect(early.err).toContain('(revision 10). Earlier changes are not available');
  expect(early.out.split('\n')).toHaveLength(9);
});

test('diff compares two points in chronological order', async () => {
  const err = 'Changes from revision 12 to revision 13 (+ created, - deleted, ~ changed):\n';
  const result = { exit: 0, out: '- a\n', err };
  const swapped = {
    ...result,
    err: `The later point was given first, so they were swapped.\n${err}`,
  };
  expect(await runSnapshot('diff', '12', '13')).toEqual(result);
  expect(await runSnapshot('diff', '13', '12')).toEqual(swapped);
  expect(await runSnapshot('diff', at(16), at(12))).toEqual(swapped);
  expect((await runSnapshot('diff', '15s')).err).toContain('takes POINT POINT, but got 1');
});

test('log and diff show only the selected keys', async () => {
  const keys = [
    '/registry/namespaces/shop',
    '/registry/services/specs/shop/web',
    '/registry/example.com/widgets/shop/one',
    '/registry/example.com/gadgets/shop',
    '/registry/secrets/other/shop',
    '/registry/secrets/shop-2/one',
    'a,b',
  ];
  const events = [...keys.map((key) => putOf(key, '')), del('a,b')];
  const store = await storeOf([first, { ...events }]);
  onTestFinished(() => rm(store, { recursive: true }));
  const call = (...args: readonly string[]) =>
    callE2d('snapshot', ...args, '--snapshot-backup-url', `file://${store}`);
  const diff = async (...flags: readonly string[]) =>
    (await call('diff', '10', '17', ...flags)).out.match(/(?<=^\+ ).*/gm);
  expect(await diff('--namespace', 'shop')).toEqual(keys.slice(0, 3).sort());
  expect(await diff('--namespace', 'shop', '--kubernetes-prefix', '/other')).toBeNull();
  const mixed = ['--prefix', '/registry/secrets/o', '--prefix', '/registry/secrets/s'];
  expect(await diff(...mixed, '--key', 'a,b')).toEqual(keys.slice(4));
  const list = join(store, 'list');
  await writeFile(list, '\n');
  expect((await call('log', '--keys-from', list)).err).toContain('found no keys');
  for (const [form, save] of Object.entries(savedForms)) {
    await writeFile(list, save('a,b\n\n/registry\n'));
    expect(await diff('--keys-from', list), form).toEqual(['a,b']);
  }
  expect((await call('log', '--namespace', 'shop')).out.match(/ put /g)).toHaveLength(3);
  expect((await call('log', '--deletions')).out).toMatch(/^\S+ {2}18 {2}delete {2}a,b\n$/);
});

test('get-key and diff show Kubernetes objects as YAML, without the data of Secrets', async () => {
  const secret = (password: string) =>
    JSON.stringify({ apiVersion: 'v1', kind: 'Secret', metadata: {}, data: { password } });
  const events = [
    putOf('db', secret('b2xk')),
    { ...putOf('web', ''), value: storedValue('core.v1.Service') },
    { ...putOf('db', secret('bmV3')), version: 2 },
  ];
  const store = await storeOf([first, { ...events }]);
  onTestFinished(() => rm(store, { recursive: true }));
  const call = (...args: readonly string[]) =>
    callE2d('snapshot', ...args, '--snapshot-backup-url', `file://${store}`);
  expect((await call('get-key', 'web', '--yaml')).out).toMatch(/^apiVersion: v1\nkind: Service\n/);
  expect((await call('get-key', 'db')).out).toBe(`${secret('bmV3')}\n`);
  const file = join(store, 'db.yaml');
  const handle = await open(store);
  const sync = vi.spyOn(Object.getPrototypeOf(handle), 'sync');
  onTestFinished(() => sync.mockRestore());
  await handle.close();
  await call('get-key', 'db', '--yaml', '--output', file);
  expect(sync, 'the file and its directory are flushed').toHaveBeenCalledTimes(2);
  expect(await readFile(file, 'utf8')).toContain('password: <hidden>');
  const diff = async (...flags: readonly string[]) =>
    (await call('diff', '11', '13', ...flags)).out;
  expect(await diff()).toBe('~ db\n+ web\n');
  const hidden = await diff('--yaml');
  expect(hidden).toContain('    -   password: <hidden>\n    +   password: <hidden, changed>\n');
  expect(hidden).toContain('+ web\n    + apiVersion: v1\n');
  expect(await diff('--yaml', '--show-secrets')).toMatch(/- +password: b2xk\n +\+ +password: bmV3/);
  for (const flags of [['--show-secrets'], ['--yaml', '--put']]) {
    expect(await call('get-key', 'db', ...flags)).toMatchObject({ exit: 2, out: '' });
  }
});

test('in a shared store, a cluster is selected by its lineage or by a snapshot', async () => {
  const ash = taken(60, 'ash', 7);
  const shared = await storeOf(...undone, [ash, { 61: putOf('a', 'of ash') }]);
  onTestFinished(() => rm(shared, { recursive: true }));
  const read = (...flags: readonly string[]) =>
    callE2d('snapshot', 'log', ...flags, '--snapshot-backup-url', `file://${shared}`);
  expect((await read()).err).toContain('--lineage');
  expect((await read('--lineage', 'fir')).out).toContain('put     c');
  expect((await read('--lineage', ash.id)).out).toContain('put     a');
});

test('a restore point shows when its last change was seen', async () => {
  const { objects } = openFileStore(directory);
  const catalogue = new Catalogue({ objects, single: async () => null });
  const backup = await BackupReader.open({ catalogue, keys: [] }, { signal });
  const seeker = { lineages: ['fir'], etcdVersion: '3.6.14' };
  const plan = await requirePlan(backup, { request: { kind: 'revision', revision: 11 }, seeker });
  expect(await previewPlan(plan, backup)).toMatchObject({
    shown: { id: `${first.id}@11` },
    changedAtMs: second(11),
  });
});

test('the ranges show every lineage, the latest first', async () => {
  const { ranges } = JSON.parse((await runSnapshot('list', '--ranges', '--json')).out);
  const iso = (count: number) => at(count).replace('.000', '');
  expect(ranges.map(({ lineage, from, to }) => [lineage, from, to])).toEqual([
    ['fir', iso(50), iso(55)],
    ['elm', iso(30), iso(40)],
    ['oak', iso(0), iso(20)],
  ]);
  expect((await runSnapshot('list', '--ranges')).out).toMatch(/ 10 to 13 +oak$/m);
});
