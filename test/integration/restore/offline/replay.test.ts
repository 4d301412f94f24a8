import { spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { copyFile, mkdtemp, rm, stat } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, expect, test } from 'vitest';
import type { StoredRevision } from '../../../../machines/snapshots/chain.ts';
import {
  type ReplayRequest,
  replayChanges,
} from '../../../../src/node/restore/offline/replay-changes.ts';
import {
  type ScratchEtcd,
  startScratchEtcd,
} from '../../../../src/node/restore/offline/scratch-etcd.ts';
import { makeScratchFolder } from '../../../../src/node/restore/offline/scratch-folder.ts';
import { snapshotTool } from '../../../../src/node/restore/offline/snapshot-tool.ts';
import { type EtcdCluster, startEtcdCluster } from '../../../support/etcd-launcher.ts';
import { RandomHistory } from '../../../support/random-history.ts';
import { randomRuns } from '../../../support/samples.ts';
import { binaries } from './snapshots.ts';

const { signal } = new AbortController();
const ends: (() => Promise<void>)[] = [];
afterEach(async () => {
  for (const end of ends.splice(0).reverse()) await end();
});

const base64 = (text: string) => Buffer.from(text).toString('base64');

interface Live {
  readonly cluster: EtcdCluster;
  readonly history: RandomHistory;
  readonly folder: string;
  readonly snapshot: string;
}

async function live(
  seed: number,
  before: (history: RandomHistory) => Promise<unknown>,
  login: readonly string[] = [],
): Promise<Live> {
  const cluster = await startEtcdCluster(1, ['--max-txn-ops=20000', '--max-request-bytes=9000000']);
  ends.push(() => cluster.stop());
  const folder = await mkdtemp(join(tmpdir(), 'e2d-replay-'));
  ends.push(() => rm(folder, { recursive: true, force: true }));
  const { clientUrl } = cluster.member(0);
  const history = new RandomHistory(clientUrl, seed);
  await before(history);
  const snapshot = join(folder, 'snapshot.db');
  const saved = spawnSync(
    binaries.etcdctl,
    [`--endpoints=${clientUrl}`, ...login, 'snapshot', 'save', snapshot],
    { env: { ETCDCTL_API: '3' } },
  );
  expect(saved.status).toBe(0);
  if (login.length === 0) await history.follow((await history.revision()) + 1);
  return { cluster, history, folder, snapshot };
}

async function* upTo(changes: readonly StoredRevision[], revision: number) {
  for (const change of changes) if (change.revision <= revision) yield change;
}

interface Replaying extends Pick<ReplayRequest, 'portionBytes' | 'forgetBefore'> {
  /** Looks at the etcd that serves it. */
  readonly look?: (etcd: ScratchEtcd) => Promise<void>;
}

/** Restores to a revision, and asks an etcd that serves it for the hash that the live one gave. */
async function hashOf(
  { folder, snapshot, history }: Live,
  { revision, compactRevision }: { revision: number; compactRevision: number },
  { look, ...replaying }: Replaying = {},
) {
  const file = join(folder, 'replayed.db');
  await copyFile(snapshot, file);
  const changes = upTo(history.changes, revision);
  const parts = { binaries, signal };
  const reached = await replayChanges({
    ...{ file, integrity: 'trailer', changes, workDir: folder, ...parts },
    ...replaying,
  });
  expect(reached).toBe(revision);
  const scratch = await makeScratchFolder(folder);
  const dataDir = join(scratch, 'data');
  const [name, peerUrl] = ['a', 'http://127.0.0.1:2380'];
  await snapshotTool(binaries).restore({
    ...{ file, dataDir, name, peerUrl, initialCluster: `${name}=${peerUrl}`, token: 't' },
    ...{ integrity: 'known', bumpRevision: null, signal },
  });
  const etcd = await startScratchEtcd({ ...parts, folder: scratch, dataDir, name });
  try {
    await look?.(etcd);
    if (compactRevision > 0) await etcd.compact(compactRevision);
    return await etcd.hashKv(revision);
  } finally {
    await etcd.stop();
    await rm(scratch, { recursive: true, force: true });
  }
}

test.each(Array.from({ length: randomRuns(4) }, (_, index) => 100 + index))(
  'a random history comes out with the hashes of the live etcd (seed %i)',
  async (seed) => {
    const running = await live(seed, (history) => history.steps(100));
    const { history } = running;
    for (let part = 0; part < 4; part += 1) {
      await history.steps(150);
      await history.note();
    }
    await history.close();
    for (const hash of history.hashes) expect(await hashOf(running, hash)).toEqual(hash);
  },
);

test('so do transactions and values of any size, in several portions', async () => {
  const running = await live(1, (history) => history.steps(5));
  const { history } = running;
  const puts = Array.from({ length: 10_000 }, (_, index) => ({
    request_put: { key: base64(`/many/${index}`), value: base64(`value ${index}`) },
  }));
  await history.call('kv/txn', { success: puts });
  await history.call('kv/put', { key: base64('large'), value: base64('x'.repeat(1_500_000)) });
  await history.steps(20);
  await history.call('kv/deleterange', { key: base64('/many/'), range_end: base64('/many/9') });
  // etcd lets one transaction touch a key twice only by a range without an end.
  const all = { request_delete_range: { key: base64('zz'), range_end: 'AA==' } };
  const put = { request_put: { key: base64('zz'), value: base64('x') } };
  for (const success of [[put], [all, put], [put, all]]) await history.call('kv/txn', { success });
  await history.note();
  await history.close();
  for (const hash of history.hashes) {
    expect(await hashOf(running, hash, { portionBytes: 1 })).toEqual(hash);
  }
});

test('what was written over takes no room, and leases keep their time', async () => {
  const running = await live(4, (history) => history.steps(5));
  const { history, folder } = running;
  const lease = await history.grant(7);
  await history.call('kv/put', { key: base64('leased'), value: base64('x'), lease });
  const value = base64('x'.repeat(1_000_000));
  for (let times = 0; times < 50; times += 1)
    await history.call('kv/put', { key: base64('same'), value });
  const last = await history.revision();
  await history.call('kv/compaction', { revision: String(last), physical: true });
  // etcd keeps the hash of the compacted revision itself from before.
  await history.call('kv/put', { key: base64('last'), value });
  await history.note();
  await history.close();
  const seconds: string[] = [];
  const look = async ({ connection }: ScratchEtcd) => {
    const asked = { ID: lease };
    const told = connection.local(({ leaseClient }, to) => leaseClient.leaseTimeToLive(asked, to));
    seconds.push((await told).grantedTTL);
  };
  const forgetBefore = () => Number.POSITIVE_INFINITY;
  for (const hash of history.hashes) {
    const replaying = { portionBytes: 4_000_000, forgetBefore, look };
    expect(await hashOf(running, hash, replaying)).toEqual(hash);
  }
  expect(seconds).toEqual(['7']);
  expect((await stat(join(folder, 'replayed.db'))).size).toBeLessThan(30_000_000);
});

const putAt = (revision: number, version = 1): StoredRevision => {
  const key = Buffer.from(`new-${version === 1 ? revision : 0}`);
  const put = { kind: 'put', key, value: key, createRevision: revision, version } as const;
  return { revision, seen: { fromMs: 0, toMs: 0 }, leases: [], events: [put] };
};

async function replay({ snapshot, folder }: Live, changes: readonly StoredRevision[]) {
  const file = join(folder, 'replayed.db');
  await copyFile(snapshot, file);
  async function* given() {
    expect(existsSync(file), 'the database is held twice while changes are made').toBe(false);
    yield* changes;
  }
  return replayChanges({
    ...{ file, integrity: 'trailer', changes: given() },
    ...{ workDir: folder, binaries, signal },
  });
}

test('neither users nor an alarm of the snapshot keep changes out', async () => {
  const before = async (history: RandomHistory) => {
    await history.call('kv/put', { key: base64('a'), value: base64('b') });
    const { header } = await history.call('maintenance/status', {});
    const { member_id: memberID } = header as { member_id: string };
    await history.call('auth/user/add', { name: 'root', password: 'secret' });
    await history.call('auth/role/add', { name: 'root' });
    await history.call('auth/user/grant', { user: 'root', role: 'root' });
    await history.call('maintenance/alarm', { action: 'ACTIVATE', memberID, alarm: 'NOSPACE' });
    await history.call('auth/enable', {});
  };
  const running = await live(2, before, ['--user=root:secret']);
  expect(await replay(running, [putAt(3), putAt(4)])).toBe(4);
});

test('changes that do not fit are refused', async () => {
  const running = await live(3, (history) =>
    history.call('kv/put', { key: base64('a'), value: base64('b') }),
  );
  const refused = { code: 'E2D_CHAIN_BROKEN' };
  await expect(replay(running, [putAt(3), putAt(4, 7), putAt(5)])).rejects.toMatchObject(refused);
  await expect(replay(running, [putAt(3), putAt(5)])).rejects.toMatchObject(refused);
});
