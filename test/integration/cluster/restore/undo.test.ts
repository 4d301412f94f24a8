import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { Etcd3 } from 'etcd3';
import * as fc from 'fast-check';
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from 'vitest';
import { RawKeys } from '../../../../src/adapters/etcd/client/raw-keys.ts';
import { BackupProcess } from '../../../support/backup-process.ts';
import { callE2d } from '../../../support/call-e2d.ts';
import { startEtcdCluster } from '../../../support/etcd-launcher.ts';
import { fileTestStore } from '../../../support/shelf.ts';
import { listedActions } from '../../../support/undo.ts';

const { shelf, remove } = fileTestStore();
/** Longer than the pause that separates two bursts. */
const betweenBurstsMs = 1_500;
let cluster: Awaited<ReturnType<typeof startEtcdCluster>>;
let backup: BackupProcess;
let etcd: Etcd3;

beforeAll(async () => {
  cluster = await startEtcdCluster(1);
  const { clientUrl } = cluster.member(0);
  etcd = new Etcd3({ hosts: clientUrl });
  const flags = ['--etcd-endpoints', clientUrl, '--snapshot-verify-interval', 'off'];
  backup = new BackupProcess([...flags, ...shelf.access]);
  await backup.hasStored(1);
});

afterAll(async () => {
  etcd.close();
  await backup.destroy();
  await cluster.stop();
  remove();
});

/** No command gets the address of etcd or of the backup store. */
const local = () => ['--state-dir', backup.stateDir];
const undo = (...args: readonly string[]) => callE2d('undo', ...args, ...local());
const put = async (key: string, value: string) =>
  Number((await etcd.put(key).value(value).exec()).header.revision);
const del = async (key: string) => Number((await etcd.delete().key(key).exec()).header.revision);
const valuesOf = (prefix: string) => etcd.getAll().prefix(prefix).strings();
const range = (from: number, to: number) => Array.from({ length: to - from }, (_, at) => from + at);

/** Actions are grouped by when the backup saw them, so the pause begins once it has caught up. */
async function endBurst() {
  await backup.hasStored(Number((await etcd.get('/').exec()).header.revision));
  await sleep(betweenBurstsMs);
}

async function newestAction(prefix: string, revision: number) {
  await backup.hasStored(revision);
  const [action] = await listedActions('--prefix', prefix, ...local());
  if (action === undefined) throw new Error(`No action is listed for ${prefix}.`);
  return action;
}

test('S39: undoes a burst among ordinary writes, and keeps the later updates', async () => {
  const keyOf = (at: number) => `/shop/items/${at}`;
  const write = (puts: readonly (readonly [string, string])[]) =>
    etcd.kv.txn({
      compare: [],
      success: puts.map(([key, value]) => ({
        request_put: { key: Buffer.from(key), value: Buffer.from(value) },
      })),
      failure: [],
    });
  const ordinary = async () => {
    for (const round of range(0, 90))
      await write(range(0, 100).map((at) => [`/shop/counters/${at}`, `${round}`]));
  };
  for (const start of [0, 100, 200, 300])
    await write(range(start, start + 100).map((at) => [keyOf(at), 'good']));
  const expected = await valuesOf('/shop/items/');
  await ordinary();
  await endBurst();
  await Promise.all(range(0, 40).map((at) => (at < 26 ? put(keyOf(at), 'bad') : del(keyOf(at)))));
  await ordinary();
  await endBurst();
  const later = [...range(0, 5), 30, ...range(100, 111)].map(keyOf);
  const { header } = await write(later.map((key) => [key, 'later']));
  for (const key of later) expected[key] = 'later';

  await backup.hasStored(Number(header.revision));
  const { out } = await undo();
  const [, id = ''] =
    /^(\S+) .* !! deleted 14 keys .* changed 26 keys under \/shop\/items\/$/m.exec(out) ?? [];
  expect(id, out).not.toBe('');
  expect(out.split('\n').length, out).toBeLessThan(10);
  const result = await undo(id, '--yes');
  expect(result).toMatchObject({ exit: 1, out: 'Undid 34 keys, skipped 0, and refused 6.\n' });
  expect(result.err).toMatch(
    new RegExp(`/shop/items/30  \\(written at \\S+, revision ${header.revision}\\)`),
  );
  expect(await valuesOf('/shop/items/')).toEqual(expected);
});

test('an undo asks first, can be repeated after an interruption, and can be undone', async () => {
  const keys = range(0, 200).map((at) => `/many/${at}`);
  await Promise.all(keys.map((key) => put(key, 'good')));
  await endBurst();
  const { header } = await etcd.delete().prefix('/many/').exec();
  const { id } = await newestAction('/many/', Number(header.revision));
  expect((await undo(id)).err).toMatch(new RegExp(`then run: e2d undo ${id} .*--yes`));
  const mistyped = id.replace(/.$/, (digit) => (digit === '0' ? '1' : '0'));
  expect(await undo(mistyped, '--yes')).toMatchObject({
    exit: 2,
    err: expect.stringContaining('no action'),
  });
  expect(await valuesOf('/many/')).toEqual({});

  await endBurst();
  const { putAll } = RawKeys.prototype;
  const spy = vi.spyOn(RawKeys.prototype, 'putAll');
  onTestFinished(() => spy.mockRestore());
  spy.mockImplementationOnce(putAll).mockRejectedValueOnce(new Error('connection lost'));
  expect((await undo(id, '--yes')).err).toMatch(/To write the remaining keys.* --yes/);
  // Without a new preview, this command would discard what clients write meanwhile.
  spy.mockRejectedValueOnce(new Error('connection lost'));
  const { err } = await undo(id, '--overwrite', '--yes');
  expect(err).toMatch(/To write the remaining keys.* --overwrite/);
  expect(err).not.toContain('--yes');
  spy.mockImplementationOnce(async function (this: RawKeys, puts) {
    await put(puts[0]?.key ?? '', 'of a client');
    return putAll.call(this, puts);
  });
  expect(await undo(id, '--yes')).toMatchObject({
    exit: 1,
    out: 'Undid 71 keys, skipped 128, and refused 1.\n',
  });
  expect(Object.values(await valuesOf('/many/')).sort()).toEqual([
    ...Array(199).fill('good'),
    'of a client',
  ]);

  const period = [`${header.revision}..now`, '--prefix', '/many/', '--yes'];
  expect((await undo(...period)).err).toMatch(/200 keys: created by this action/);
  expect(await undo(...period, '--delete-created')).toMatchObject({ exit: 0 });
  expect(await valuesOf('/many/')).toEqual({});
});

test('S39: a created key that a client has registered again is not deleted', async () => {
  const created = await put('/services/a', 'address');
  const { ID: lease } = await etcd.leaseClient.leaseGrant({ TTL: 600 });
  const [key, value] = [Buffer.from('/services/a'), Buffer.from('address')];
  await etcd.kv.put({ key, value, lease });
  const period = [`${created - 1}..${created}`, '--prefix', '/services/'];
  expect(await undo(...period, '--delete-created', '--yes')).toMatchObject({
    exit: 1,
  });
  const named = [...period, '--key', '/services/a', '--delete-created', '--yes'];
  expect(await undo(...named)).toMatchObject({ exit: 1 });
  expect(await valuesOf('/services/')).toEqual({ '/services/a': 'address' });
});

test('an undo takes back the removal of a lease, and the addition of one', async () => {
  const { ID: lease } = await etcd.leaseClient.leaseGrant({ TTL: 600 });
  const putLeased = (key: string) =>
    etcd.kv.put({ key: Buffer.from(key), value: Buffer.from('same'), lease });
  await putLeased('/leases/a');
  const from = await put('/leases/b', 'same');
  await putLeased('/leases/b');
  const to = await put('/leases/a', 'same');
  const { err } = await undo(`${from}..${to}`, '--key', '/leases/a', '--key', '/leases/b', '--yes');
  const leases = async () =>
    (await etcd.getAll().prefix('/leases/').exec()).kvs.map((pair) => pair.lease);
  expect(await leases()).toEqual([lease, '0']);

  const [, wayBack = ''] = /^To take back this undo: e2d (.*)$/m.exec(err) ?? [];
  expect(wayBack).not.toMatch(/--yes|--etcd-endpoints/);
  expect(await callE2d(...wayBack.split(' '), '--yes')).toMatchObject({ exit: 0 });
  expect(await leases()).toEqual(['0', lease]);

  await etcd.leaseClient.leaseRevoke({ ID: lease });
  await del('/leases/a');
  const expired = ['--key', '/leases/a', '--include-expired', '--overwrite', '--dry-run'];
  expect((await undo(`${from}..${to}`, ...expired)).out).toContain('so it never expires');
});

test('S39: the settings return, and a lock stays with its new holder unless it is named', async () => {
  const lock = async (holder: string) => {
    const { ID: lease } = await etcd.leaseClient.leaseGrant({ TTL: 600 });
    const [key, value] = [Buffer.from('/db/leader'), Buffer.from(holder)];
    return Number((await etcd.kv.put({ key, value, lease })).header.revision);
  };
  await put('/db/config', 'tuned');
  const from = await lock('old');
  await etcd.delete().prefix('/db/').exec();
  const to = await lock('new');
  await put('/db/config', 'default');
  const flags = ['--prefix', '/db/', '--overwrite', '--yes'];
  const first = await undo(`${from}..${from + 1}`, ...flags);
  expect(first.err).toMatch(/may be a lock\n {2}\/db\/leader\n.*reload it now/s);
  await undo(`${from}..${to}`, ...flags, '--delete-created', '--include-expired', '--force');
  await undo(`${from + 1}..${to}`, ...flags, '--delete-created');
  await callE2d('snapshot', 'restore-keys', '--at', `${from}`, ...flags, ...local());
  expect(await valuesOf('/db/')).toEqual({ '/db/config': 'tuned', '/db/leader': 'new' });
  await undo(`${from}..${to}`, ...flags, '--key', '/db/leader');
  expect(await valuesOf('/db/')).toEqual({ '/db/config': 'tuned', '/db/leader': 'old' });
});

test('S39: a plain key has no status to ignore', async () => {
  const job = (count: number, status: string) =>
    JSON.stringify({ apiVersion: 'v1', kind: 'Job', metadata: {}, spec: { count }, status });
  await put('/jobs/a', job(1, 'open'));
  const mistake = await put('/jobs/a', job(2, 'open'));
  await put('/jobs/a', job(2, 'paid'));
  await undo(`${mistake - 1}..${mistake}`, '--prefix', '/jobs/', '--yes');
  expect(await valuesOf('/jobs/')).toEqual({ '/jobs/a': job(2, 'paid') });
});

test('an action has all writes of its transaction, also those that look routine', async () => {
  const { ID: lease } = await etcd.leaseClient.leaseGrant({ TTL: 600 });
  await put('/whole/plain', 'a');
  await etcd.kv.put({ key: Buffer.from('/whole/leased'), value: Buffer.from('b'), lease });
  await endBurst();
  const { header } = await etcd.delete().prefix('/whole/').exec();
  await undo((await newestAction('/whole/', Number(header.revision))).id, '--yes');
  expect(await valuesOf('/whole/')).toEqual({ '/whole/plain': 'a', '/whole/leased': 'b' });
});

test('log and diff show changes of text and JSON, and restore-keys quotes a line of diff', async () => {
  const first = await put('/text/a', '{"limit":1,"name":"a"}');
  const second = await put('/text/a', '{"limit":2,"name":"a"}');
  await put('/text/a', 'plain');
  const last = await del('/text/a');
  await backup.hasStored(last);
  const snapshot = (...args: readonly string[]) => callE2d('snapshot', ...args, ...local());
  const log = await snapshot(
    'log',
    '--key',
    '/text/a',
    '--since',
    `${first}`,
    '--until',
    `${second}`,
    '--yaml',
  );
  expect(log.out).toMatch(/- +"limit": 1,\n +\+ +"limit": 2,\n/);
  expect(log.out).not.toContain('plain');
  expect((await snapshot('diff', `${second}`, `${last - 1}`, '--yaml')).out).toContain('+ plain');

  const file = join(backup.stateDir, 'keys');
  writeFileSync(file, (await snapshot('diff', `${second}`, `${last}`)).out);
  expect((await snapshot('restore-keys', '--keys-from', file, '--yes')).err).toContain(
    'The line "- /text/a"',
  );
  const endpoints = ['--etcd-endpoints', cluster.member(0).clientUrl];
  vi.stubEnv('E2D_STATE_DIR', backup.stateDir);
  onTestFinished(() => void vi.unstubAllEnvs());
  expect(await callE2d('snapshot', 'restore-keys', '/text/a', '--yes', ...endpoints)).toMatchObject(
    { exit: 0 },
  );
  expect(await valuesOf('/text/')).toEqual({ '/text/a': 'plain' });
});

test.each([
  [['--yes'], 'needs an ID'],
  [['10m..5m'], 'Select keys with --key'],
  [['10m..soon', '--prefix', '/'], 'Each end'],
  [['12-13'], 'is not an ID'],
  [['12-13-abcdef', '--since', '1h'], 'only for the list'],
])('refuses %j', async (args, text) => {
  expect(await undo(...args)).toMatchObject({ exit: 2, err: expect.stringContaining(text) });
});

test('S39: random undos of plain keys agree with a model', async () => {
  const seed = Number(process.env['TEST_PROPERTY_SEED'] ?? 1);
  const step = fc.tuple(fc.nat(7), fc.constantFrom('a', 'b', 'c', undefined));
  const steps = (minLength: number) => fc.array(step, { minLength, maxLength: 10, size: 'max' });
  const scenario = fc.tuple(steps(4), steps(3), steps(0), fc.boolean(), fc.boolean());
  const runs: (() => Promise<void>)[] = [];
  let revision = await put('/model', '');
  for (const [index, drawn] of (await fc.sample(scenario, { seed, numRuns: 12 })).entries()) {
    const [earlier, mistake, later, overwrites, deletesCreated] = drawn;
    const prefix = `/model/${index}/`;
    const state: Record<string, string | undefined> = {};
    /** Returns the keys whose values it changed. */
    const apply = async (writes: typeof earlier) => {
      const changed = new Set<string>();
      for (const [at, value] of writes) {
        const key = prefix + at;
        if (value === state[key]) continue;
        revision = await (value === undefined ? del(key) : put(key, value));
        state[key] = value;
        changed.add(key);
      }
      return changed;
    };
    await apply(earlier);
    const [before, from] = [{ ...state }, revision];
    const mistaken = await apply(mistake);
    const [left, to] = [{ ...state }, revision];
    const changedAgain = await apply(later);
    let hasConflict = false;
    for (const key of mistaken) {
      const isCreated = before[key] === undefined;
      if (state[key] === before[key] || (isCreated && (!deletesCreated || !left[key]))) continue;
      if (changedAgain.has(key) && (isCreated || !overwrites)) hasConflict = true;
      else state[key] = before[key];
    }
    const isEmpty = [...mistaken].every((key) => !before[key] && !left[key]);
    const flags = [`--overwrite=${overwrites}`, `--delete-created=${deletesCreated}`, '--yes'];
    runs.push(async () => {
      const { exit, err } = await undo(
        `${from}..${to}`,
        '--prefix',
        prefix,
        ...flags,
        '--wait',
        '1ms',
      );
      const what = `seed ${seed}, ${JSON.stringify(drawn)}: ${err}`;
      expect(await valuesOf(prefix), what).toEqual(state);
      expect(exit, what).toBe(isEmpty ? 2 : hasConflict ? 1 : 0);
    });
  }
  await backup.hasStored(revision);
  for (const run of runs) await run();
});
