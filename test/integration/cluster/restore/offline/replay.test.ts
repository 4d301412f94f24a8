import { readdirSync } from 'node:fs';
import { stat } from 'node:fs/promises';
import { setTimeout as pause } from 'node:timers/promises';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import type { StoredRevision } from '../../../../../machines/backup/change-log-segments.ts';
import { EtcdError } from '../../../../../src/adapters/etcd/client/etcd-error.ts';
import { readDatabaseLeases } from '../../../../../src/adapters/etcd/data-dir/database-leases.ts';
import { E2dError } from '../../../../../src/base/errors/e2d-error.ts';
import { BrokenChangeLogError } from '../../../../../src/cluster/backup/change-log/segments/change-log-errors.ts';
import { newestStorageVersion } from '../../../../../src/cluster/restore/builder/stored-form.ts';
import { prepareExport } from '../../../../../src/cluster/restore/offline/prepare-export.ts';
import { snapshotTool } from '../../../../../src/cluster/restore/offline/snapshot-tool.ts';
import { TransactionClient } from '../../../../../src/cluster/restore/offline/transaction-client.ts';
import { editDatabase } from '../../../../support/edit-database.ts';
import type { RandomHistory } from '../../../../support/random-history.ts';
import { randomRuns } from '../../../../support/samples.ts';
import {
  base64,
  bounds,
  changeAt,
  deletionOf,
  enableAuthentication,
  grantedSeconds,
  hashAt,
  liveHistory,
  methods,
  putOf,
  touchKeysTwice,
} from './live-history.ts';
import { binaries } from './snapshots.ts';

/** Leaves etcd at revision 2. */
const putOne = (history: RandomHistory) =>
  history.call('kv/put', { key: base64('a'), value: base64('b') });

const putAt = (revision: number) => changeAt(revision, [putOf(`new-${revision}`)]);

describe.each(methods)('replay through the %s', (method) => {
  const seeds = Array.from(
    { length: randomRuns(method === 'builder' ? 4 : 2) },
    (_, at) => 100 + at,
  );

  test.each(seeds)('a random history has the hashes of the live etcd (seed %i)', async (seed) => {
    const { history, hashLike } = await liveHistory(method, { seed, before: (h) => h.steps(100) });
    for (let part = 0; part < (method === 'builder' ? 4 : 2); part += 1) {
      await history.steps(150);
      await history.note();
    }
    await history.close();
    for (const hash of history.hashes) expect(await hashLike(hash)).toEqual(hash);
  });

  test('large transactions and values, replayed in several portions, have the live hashes', async () => {
    const { history, hashLike } = await liveHistory(method, { before: (h) => h.steps(5) });
    const puts = Array.from({ length: 10_000 }, (_, index) => ({
      request_put: { key: base64(`/many/${index}`), value: base64(`value ${index}`) },
    }));
    await history.call('kv/txn', { success: puts });
    await history.call('kv/put', { key: base64('large'), value: base64('x'.repeat(1_500_000)) });
    await history.steps(20);
    await history.call('kv/deleterange', { key: base64('/many/'), range_end: base64('/many/9') });
    await touchKeysTwice(history);
    await history.note();
    await history.close();
    const batchBytes = method === 'builder' ? 1 : 100_000;
    for (const hash of history.hashes) expect(await hashLike(hash, { batchBytes })).toEqual(hash);
  });

  test('a revision can have more deletions than a function can have arguments', async () => {
    const { replay, serve } = await liveHistory(method, { before: putOne });
    const names = Array.from({ length: 150_000 }, (_, index) => `/many/${1e6 + index}`);
    const puts = Array.from({ length: 15 }, (_, part) => {
      const some = names.slice(part * 10_000, (part + 1) * 10_000);
      return changeAt(
        3 + part,
        some.map((name) => putOf(name)),
      );
    });
    expect(await replay([...puts, changeAt(18, names.map(deletionOf)), putAt(19)])).toBe(19);
    expect(await serve((etcd) => etcd.countKeys())).toBe(2);
  });

  test('overwritten values take no space, and leases keep their TTL', async () => {
    const { history, hashLike, file } = await liveHistory(method, { before: (h) => h.steps(5) });
    const lease = await history.grant(700);
    await history.call('kv/put', { key: base64('leased'), value: base64('x'), lease });
    const value = base64('x'.repeat(1_000_000));
    for (let times = 0; times < 50; times += 1) {
      await history.call('kv/put', { key: base64('same'), value });
    }
    const last = await history.revision();
    await history.call('kv/compaction', { revision: String(last), physical: true });
    // etcd answers with a cached hash for the compacted revision itself.
    await history.call('kv/put', { key: base64('last'), value });
    await history.note();
    await history.close();
    const replayOptions = { batchBytes: 4_000_000, forgetBefore: () => Number.POSITIVE_INFINITY };
    for (const hash of history.hashes) expect(await hashLike(hash, replayOptions)).toEqual(hash);
    expect((await readDatabaseLeases(file)).get(lease)).toBe(700);
    expect((await stat(file)).size).toBeLessThan(30_000_000);
  });

  test('authentication and alarms do not block it, and users stay as they were', async () => {
    const before = async (history: RandomHistory) => {
      await putOne(history);
      await history.call('auth/user/add', { name: 'app', password: 'word' });
      const { header } = await history.call('maintenance/status', {});
      const { member_id: memberID } = header as { member_id: string };
      await history.call('maintenance/alarm', { action: 'ACTIVATE', memberID, alarm: 'NOSPACE' });
      await enableAuthentication(history);
    };
    const { replay, serve, directory } = await liveHistory(method, {
      before,
      login: 'root:secret',
    });
    async function* changes() {
      const copies = readdirSync(directory, { recursive: true, encoding: 'utf8' }).filter((name) =>
        /(^replayed\.db|\/db|\/rewritten)$/.test(name),
      );
      expect(copies, 'the database is on disk twice during the replay').toHaveLength(1);
      yield putAt(3);
      yield changeAt(4, [putOf('held', { leaseId: '77' })], [{ id: '77', grantedSeconds: 900 }]);
    }
    expect(await replay(changes(), { forgetBefore: () => 2 })).toBe(4);
    await serve(async (etcd) => {
      const { connection } = etcd;
      const { users } = await connection.quorum(({ auth }, call) => auth.userList(call), bounds);
      expect({ users, isOn: etcd.hasUsers }).toEqual({ users: ['app', 'root'], isOn: true });
      const login = { name: 'app', password: 'word' };
      await connection.quorum(({ auth }, call) => auth.authenticate(login, call), bounds);
      expect(await etcd.countKeys()).toBe(3);
      expect(await grantedSeconds(etcd, '77')).toBe(900);
    });
  });

  test('a snapshot whose last deletion was compacted keeps its revision', async () => {
    const before = async (history: RandomHistory) => {
      await putOne(history);
      await history.call('kv/deleterange', { key: base64('a') });
      await history.call('kv/compaction', { revision: '3', physical: true });
    };
    const { replay } = await liveHistory(method, { before });
    expect(await replay([changeAt(3, [deletionOf('a')]), putAt(4)])).toBe(4);
  });

  test('a failure names the last revision that restores', async () => {
    const { replay } = await liveHistory(method, { before: putOne });
    async function* failing(error: Error) {
      yield putAt(3);
      throw error;
    }
    const broken: readonly (readonly StoredRevision[] | AsyncIterable<StoredRevision>)[] = [
      [putAt(3), changeAt(4, [putOf('a', { version: 7 })]), putAt(5)],
      [putAt(3), changeAt(4, [deletionOf('missing')]), putAt(5)],
      [putAt(3), putAt(5)],
      [putAt(3), changeAt(4, [putOf('b', { leaseId: 'no number' })])],
      failing(new RangeError('Maximum call stack size exceeded')),
    ];
    for (const changes of broken) {
      const error = await replay(changes).catch((thrown: unknown) => thrown);
      expect(error).toBeInstanceOf(BrokenChangeLogError);
      expect(error).toMatchObject({ lastGoodRevision: 3 });
    }
    const outage = new E2dError('No answer.', { code: 'E2D_STORE_UNREACHABLE' });
    await expect(replay(failing(outage))).rejects.toBe(outage);
  });

  test('leases with keys and an unknown TTL are reported once', async () => {
    let old = '';
    const before = async (history: RandomHistory) => {
      await putOne(history);
      old = await history.grant(800);
    };
    const { replay, file } = await liveHistory(method, { before });
    const leased = (revision: number, id: string) =>
      changeAt(revision, [putOf(`key-${id}`, { leaseId: id })], [{ id, grantedSeconds: null }]);
    const changes = [leased(3, old), leased(4, '255'), leased(5, '9')];
    const warnings: string[] = [];
    const onWarning = (message: string) => warnings.push(message);
    await replay([...changes, changeAt(6, [deletionOf('key-9')])], { onWarning });
    expect(warnings).toEqual([expect.stringMatching(/1 lease .*\(00000000000000ff\).* 60 s/)]);
    const leases = await readDatabaseLeases(file);
    expect([leases.get(old), leases.get('255')]).toEqual([800, 60]);
  });
});

test('a snapshot that ends with a revision bump takes a value of several MB', async ({ skip }) => {
  if (!(await snapshotTool(binaries).canBump({ signal: new AbortController().signal }))) skip();
  const before = (history: RandomHistory) => history.steps(30);
  const options = { before, bumpRevision: 10 ** 9, shortestTtl: 600 };
  const { history, replay, serve } = await liveHistory('builder', options);
  await history.call('kv/put', { key: base64('large'), value: base64('x'.repeat(5_000_000)) });
  await touchKeysTwice(history);
  const revision = await history.note();
  await history.close();
  expect(revision).toBeGreaterThan(10 ** 9);
  expect(await replay(history.changes, { forgetBefore: () => Infinity })).toBe(revision);
  expect([await serve((etcd) => hashAt(etcd, revision))]).toEqual(history.hashes);
});

describe('a replay in batches', () => {
  const megabyteAt = (revision: number, version = revision - 2) =>
    changeAt(revision, [
      { ...putOf('large', { version }), value: Buffer.alloc(2 ** 20, revision) },
    ]);
  const megabytes = (count: number) => Array.from({ length: count }, (_, at) => megabyteAt(3 + at));

  test('compacts at the start of the last batch', async () => {
    const { replay, serve } = await liveHistory('builder', { before: putOne });
    const options = { batchBytes: 12 * 2 ** 20, forgetBefore: () => Infinity };
    expect(await replay(megabytes(30), options)).toBe(32);
    expect(await serve((etcd) => hashAt(etcd, 32))).toMatchObject({ compactRevision: 26 });
  });

  test('reports a mismatch, although a later revision cannot be read', async () => {
    const { replay } = await liveHistory('builder', { before: putOne });
    async function* failing() {
      yield* [megabyteAt(3), megabyteAt(4, 7), ...megabytes(9).slice(2)];
      throw new RangeError('A later revision is broken.');
    }
    await expect(replay(failing())).rejects.toMatchObject({ lastGoodRevision: 3 });
  });
});

test('a crash of etcd during the replay is not blamed on the snapshot', async () => {
  const { replay } = await liveHistory('API', { before: putOne });
  const crash = new E2dError('panic: bad entry', { code: 'E2D_SNAPSHOT_CORRUPT' });
  const spy = vi.spyOn(TransactionClient.prototype, 'send').mockRejectedValue(crash);
  onTestFinished(() => spy.mockRestore());
  await expect(replay([putAt(3)])).rejects.toMatchObject({
    code: 'E2D_CHAIN_BROKEN',
    lastGoodRevision: 2,
    message: expect.stringContaining('bad entry'),
  });
});

test('only an unknown storage version needs etcd for a replay and an export', async () => {
  const { replay, serve, snapshot, file, directory } = await liveHistory('builder', {
    before: putOne,
  });
  const setVersion = (database: string, version: string) => {
    const meta = [{ key: Buffer.from('storageVersion'), value: Buffer.from(version) }];
    return editDatabase(database, { puts: { meta } });
  };
  // Only e2d may see the edited version, because etcd 3.6 and later refuse it.
  const resetVersion = () => setVersion(file, binaries.version.replace(/\d+$/, '0'));
  const locate = vi.fn(() => resetVersion().then(() => binaries));
  const request = {
    file,
    workDir: directory,
    binaries: locate,
    signal: new AbortController().signal,
  };
  for (const [version, uses] of [
    [newestStorageVersion, 0],
    ['9.0.0', 2],
  ] as const) {
    await setVersion(snapshot, version);
    expect(await replay([putAt(3)], { binaries: locate, integrity: 'pages' })).toBe(3);
    await setVersion(file, version);
    await prepareExport({ ...request, bumpTo: 1_000 });
    expect(locate).toHaveBeenCalledTimes(uses);
    await resetVersion();
    expect(await serve(async (etcd) => [etcd.revision, await etcd.countKeys()])).toEqual([
      1_000, 2,
    ]);
  }
});

test('a transaction that times out in the API is checked, and not sent again', async () => {
  const { replay } = await liveHistory('API', { before: putOne });
  const { send } = TransactionClient.prototype;
  const spy = vi.spyOn(TransactionClient.prototype, 'send');
  onTestFinished(() => spy.mockRestore());
  async function timeOut(this: TransactionClient, message: Buffer): Promise<never> {
    await send.call(this, message);
    throw new EtcdError('deadline', 'etcdserver: request timed out');
  }
  spy.mockImplementationOnce(timeOut);
  expect(await replay([putAt(3), putAt(4)])).toBe(4);
  spy.mockImplementationOnce(timeOut);
  const mismatch = changeAt(3, [putOf('a', { version: 7 })]);
  await expect(replay([mismatch])).rejects.toMatchObject({ lastGoodRevision: 2 });
});

describe('leases during a replay through the API', () => {
  const leasedAt = (revision: number, id: string, grantedSeconds: number) =>
    changeAt(revision, [putOf(`key-${id}`, { leaseId: id })], [{ id, grantedSeconds }]);

  test('they outlive their TTL, and one that expired without keys is granted again', async () => {
    const { replay, file } = await liveHistory('API', { before: putOne });
    async function* slowly() {
      yield leasedAt(3, '1', 15);
      yield leasedAt(4, '2', 15);
      yield changeAt(5, [deletionOf('key-2')]);
      await pause(17_000);
      yield changeAt(6, [putOf('again', { leaseId: '2' })]);
    }
    expect(await replay(slowly())).toBe(6);
    expect(Object.fromEntries(await readDatabaseLeases(file))).toEqual({ 1: 15, 2: 15 });
  });

  test('the replay is refused if one expires with its keys', async () => {
    const { replay } = await liveHistory('API', { before: putOne });
    async function* stalling() {
      yield leasedAt(3, '1', 2);
      // This blocks the renewals, as an overloaded machine would.
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 3_000);
      yield putAt(4);
    }
    await expect(replay(stalling())).rejects.toMatchObject({ code: 'E2D_CHAIN_BROKEN' });
  });
});
