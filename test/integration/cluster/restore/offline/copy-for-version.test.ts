import { existsSync } from 'node:fs';
import { copyFile, mkdir, readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { locateEtcd } from '../../../../../src/adapters/etcd/binaries/locate.ts';
import { readDatabaseLeases } from '../../../../../src/adapters/etcd/data-dir/database-leases.ts';
import { copyForVersion } from '../../../../../src/cluster/restore/offline/copy-for-version.ts';
import { copyKeys } from '../../../../../src/cluster/restore/offline/copy-keys.ts';
import { makeScratchDirectory } from '../../../../../src/cluster/restore/offline/scratch-directory.ts';
import {
  restoreScratch,
  type ScratchEtcd,
  scratchDatabase,
  startScratchEtcd,
} from '../../../../../src/cluster/restore/offline/scratch-etcd.ts';
import { snapshotTool } from '../../../../../src/cluster/restore/offline/snapshot-tool.ts';
import { refuseWritesAfterCopy } from '../../../../../src/cluster/restore/version-copy.ts';
import { waitUntil } from '../../../../support/wait-until.ts';
import { binaries, keyCount, type Snapshot, takeSnapshot } from './snapshots.ts';

const { signal } = new AbortController();
let snapshot: Snapshot;

beforeAll(async () => {
  snapshot = await takeSnapshot({ leased: ['key-2', 'key-3'] });
});
afterAll(() => snapshot.clear());

function locate(version: string) {
  const { E2D_ETCD_BIN_DIR: _, ...env } = process.env;
  return locateEtcd({ version, env, signal, onProgress: () => undefined });
}

test('a restore with a revision bump is refused on etcd 3.4, which cannot bump', async () => {
  const dataDir = join(snapshot.dir, 'bumped');
  const restoring = snapshotTool(await locate('3.4.23')).restore({
    file: snapshot.file,
    dataDir,
    name: 'a',
    peerUrl: 'http://127.0.0.1:2380',
    initialCluster: 'a=http://127.0.0.1:2380',
    token: 'a-token',
    integrity: 'trailer',
    bumpRevision: 1_000,
    signal,
  });
  await expect(restoring).rejects.toMatchObject({ code: 'E2D_RESTORE_FAILED' });
  expect(existsSync(dataDir)).toBe(false);
});

test.for([binaries.version, '3.4.23'])(
  'S5: etcd %s gets all keys and leases, at a revision above every one seen before',
  async (version) => {
    const to = version === binaries.version ? binaries : await locate(version);
    const seenRevision = 1_000_000_050;
    const request = { file: snapshot.file, from: binaries, to, seenRevision, signal };
    const found = await copyForVersion({ ...request, workDir: snapshot.dir }, async (copy) => {
      const directory = await makeScratchDirectory(snapshot.dir);
      const parts = { binaries: to, directory, signal };
      await restoreScratch({ ...parts, file: copy.file, integrity: 'pages' });
      const etcd = await startScratchEtcd(parts);
      const { kvs } = await etcd.connection.local(({ kv }, call) =>
        kv.range({ key: Buffer.of(0), range_end: Buffer.of(0) }, call),
      );
      await etcd.stop();
      return { revision: copy.revision, served: etcd.revision, kvs };
    });
    expect(found.revision).toBeGreaterThan(2_000_000_000);
    expect(found.served).toBe(found.revision);
    const pairs = new Map(found.kvs.map((pair) => [String(pair.key), pair]));
    expect(pairs.size).toBe(keyCount);
    expect(String(pairs.get('key-1')?.value)).toBe('again');
    const leased = [...pairs].filter(([, { lease }]) => lease !== '0').map(([key]) => key);
    expect(leased).toEqual(['key-2', 'key-3']);
    const left = (await readdir(snapshot.dir)).filter((name) => name.startsWith('scratch-'));
    expect(left, 'only what this test has made').toHaveLength(1);
    snapshot.tidy();
  },
);

test('S2: no lease expires during the copy, however long it takes', async () => {
  const leaseSeconds = 4;
  const short = await takeSnapshot({ leased: ['key-2'], leaseSeconds });
  onTestFinished(() => short.clear());
  const serve = async (isRestored: boolean) => {
    const directory = await makeScratchDirectory(short.dir);
    const parts = { binaries, directory, signal };
    if (isRestored) await restoreScratch({ ...parts, file: short.file, integrity: 'trailer' });
    const database = scratchDatabase(directory);
    const leases = isRestored ? await readDatabaseLeases(database) : new Map<string, number>();
    return { leases, etcd: await startScratchEtcd(parts) };
  };
  const [{ etcd: from, leases }, { etcd: to }] = [await serve(true), await serve(false)];
  expect([...leases.values()]).toEqual([leaseSeconds]);
  const leasesIn = async (etcd: ScratchEtcd) => {
    const response = await etcd.connection.local((one, call) => one.leaseClient.leaseLeases(call));
    return response.leases.map(({ ID }) => ID);
  };
  let controlLeaseId: string | null = null;
  /**
   * Stalls the copy after the lease is granted, until a control lease that is not renewed has
   * expired.
   */
  const local: ScratchEtcd['connection']['local'] = async (rpc, bounds) => {
    if (controlLeaseId === null && (await leasesIn(to)).length > 0) {
      const request = { TTL: leaseSeconds };
      const granted = await to.connection.quorum((one, call) =>
        one.leaseClient.leaseGrant(request, call),
      );
      controlLeaseId = granted.ID;
      await waitUntil(async () => !(await leasesIn(to)).includes(granted.ID), {
        what: 'the unrenewed lease has expired',
        withinMs: 20_000,
      });
    }
    return from.connection.local(rpc, bounds);
  };
  const slow = { ...from, connection: { local } as ScratchEtcd['connection'] };
  const { revision } = short.hashKv;
  expect(await copyKeys({ from: slow, to, revision, leases }, { signal })).toBe(keyCount);
  expect(await leasesIn(from), 'the holder could not renew it there').toEqual([]);
  const { kvs } = await to.connection.local(({ kv }, call) =>
    kv.range({ key: Buffer.from('key-2') }, call),
  );
  expect(kvs.map(({ value, lease }) => [String(value), lease])).toEqual([
    ['for now', [...leases.keys()][0]],
  ]);
  await Promise.all([from.stop(), to.stop()]);
});

test('S2: data that has a later write than the copy is not replaced by it', async () => {
  const dataDir = join(snapshot.dir, 'written-on');
  await mkdir(join(dataDir, 'member', 'snap'), { recursive: true });
  await copyFile(snapshot.file, join(dataDir, 'member', 'snap', 'db'));
  const { revision } = snapshot.hashKv;
  const planOf = (ofRevision: number) => ({
    id: 'p1',
    coordinator: 'a',
    members: [],
    snapshot: { id: 's1', sha256: '', revision: 1, copy: { etcdVersion: '3.4.23', ofRevision } },
  });
  await refuseWritesAfterCopy(planOf(revision), dataDir);
  const refused = refuseWritesAfterCopy(planOf(revision - 1), dataDir);
  await expect(refused).rejects.toMatchObject({ code: 'E2D_DATA_AT_STAKE' });
});
