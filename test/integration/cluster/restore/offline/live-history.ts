import { spawnSync } from 'node:child_process';
import { copyFile, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, onTestFinished } from 'vitest';
import type { StoredRevision } from '../../../../../machines/backup/change-log-segments.ts';
import type { EtcdBinaries } from '../../../../../src/adapters/etcd/binaries/etcd-binaries.ts';
import type { KeyspaceHash } from '../../../../../src/adapters/etcd/client/endpoint.ts';
import { readHashKv } from '../../../../../src/adapters/etcd/client/hash-kv.ts';
import type { ReplayRequest } from '../../../../../src/cluster/restore/offline/replay.ts';
import { replayChanges } from '../../../../../src/cluster/restore/offline/replay-changes.ts';
import { makeScratchDirectory } from '../../../../../src/cluster/restore/offline/scratch-directory.ts';
import {
  restoreScratch,
  type ScratchEtcd,
  startScratchEtcd,
} from '../../../../../src/cluster/restore/offline/scratch-etcd.ts';
import { snapshotTool } from '../../../../../src/cluster/restore/offline/snapshot-tool.ts';
import {
  type EtcdProcess,
  initialClusterOf,
  startEtcdCluster,
  waitUntilEtcdHealthy,
} from '../../../../support/etcd-launcher.ts';
import { RandomHistory } from '../../../../support/random-history.ts';
import { temporaryDirectory } from '../../../../support/temporary-directory.ts';
import { binaries as usual } from './snapshots.ts';

const { signal } = new AbortController();

export const base64 = (text: string) => Buffer.from(text).toString('base64');

export const methods = ['builder', 'API'] as const;
export type Method = (typeof methods)[number];

interface LiveOptions {
  readonly seed?: number;
  /** Runs before the snapshot is taken. It enables authentication if `login` is given. */
  readonly before: (history: RandomHistory) => Promise<unknown>;
  readonly login?: string;
  readonly binaries?: EtcdBinaries;
  /** Restores etcd with this bump just before the snapshot. */
  readonly bumpRevision?: number;
  /** An overloaded machine cannot renew leases of a second or two, as the API method has to. */
  readonly shortestTtl?: number;
}

type ReplayOverrides = Partial<Omit<ReplayRequest, 'changes'> & { method: Method }>;

/** Starts etcd, takes a snapshot and records what is written after it. Ends with the test. */
export async function liveHistory(method: Method, options: LiveOptions) {
  const { seed = 1, before, login, binaries = usual } = options;
  const { shortestTtl = method === 'API' ? 600 : 1 } = options;
  const cluster = await startEtcdCluster(1, ['--max-txn-ops=20000', '--max-request-bytes=9000000']);
  onTestFinished(() => cluster.stop());
  const directory = temporaryDirectory('replay');
  const { clientUrl } = cluster.member(0);
  const history = new RandomHistory(clientUrl, seed, shortestTtl);
  await before(history);
  const snapshot = join(directory, 'snapshot.db');
  const user = login === undefined ? [] : [`--user=${login}`];
  const save = [`--endpoints=${clientUrl}`, ...user, 'snapshot', 'save', snapshot];
  const saveSnapshot = () =>
    expect(spawnSync(binaries.etcdctl, save, { env: { ETCDCTL_API: '3' } }).status).toBe(0);
  saveSnapshot();
  if (options.bumpRevision !== undefined) {
    await restoreInPlace(cluster.member(0), snapshot, binaries, options.bumpRevision);
    saveSnapshot();
  }
  if (login === undefined) await history.follow((await history.revision()) + 1);
  const file = join(directory, 'replayed.db');

  async function replay(
    changes: Iterable<StoredRevision> | AsyncIterable<StoredRevision>,
    more: ReplayOverrides = {},
  ): Promise<number> {
    await copyFile(snapshot, file);
    async function* changeStream() {
      for await (const change of changes) yield [change];
    }
    const parts = { file, workDir: directory, binaries: async () => binaries, signal };
    const request = { ...parts, integrity: 'trailer', changes: changeStream(), ...more } as const;
    const usesApi = (more.method ?? method) === 'API';
    return replayChanges(
      { ...request, etcdVersion: binaries.version },
      usesApi ? async () => false : undefined,
    );
  }

  /** Serves the result of the last replay. */
  async function serve<T>(inspect: (etcd: ScratchEtcd) => Promise<T>): Promise<T> {
    const parts = { binaries, directory: await makeScratchDirectory(directory), signal };
    await restoreScratch({ ...parts, file, integrity: 'known' });
    const etcd = await startScratchEtcd(parts);
    try {
      return await inspect(etcd);
    } finally {
      await etcd.stop();
      await rm(parts.directory, { recursive: true, force: true });
    }
  }

  /** Replays up to the revision of a live hash, and returns the hash of the result. */
  async function hashLike({ revision, compactRevision }: KeyspaceHash, more: ReplayOverrides = {}) {
    const changes = history.changes.filter((change) => change.revision <= revision);
    expect(await replay(changes, more)).toBe(revision);
    return serve(async (etcd) => {
      if (compactRevision > 0) await etcd.compact(compactRevision);
      return hashAt(etcd, revision);
    });
  }

  return { history, directory, snapshot, file, replay, serve, hashLike };
}

async function restoreInPlace(
  member: EtcdProcess,
  file: string,
  binaries: EtcdBinaries,
  bumpRevision: number,
): Promise<void> {
  const { name, peerUrl, dataDir } = member;
  await member.kill();
  await rm(dataDir, { recursive: true });
  await snapshotTool(binaries).restore({
    ...{ file, dataDir, name, peerUrl, signal, bumpRevision },
    ...{ initialCluster: initialClusterOf([member]), token: 'bumped', integrity: 'trailer' },
  });
  member.restart();
  await waitUntilEtcdHealthy(member);
}

export function hashAt({ url, writeToken: token }: ScratchEtcd, revision: number) {
  return readHashKv(url, undefined, { revision, token });
}

export async function enableAuthentication(history: RandomHistory): Promise<void> {
  await history.call('auth/user/add', { name: 'root', password: 'secret' });
  await history.call('auth/role/add', { name: 'root' });
  await history.call('auth/user/grant', { user: 'root', role: 'root' });
  await history.call('auth/enable', {});
}

/** Writes the revisions in which etcd lets one transaction both put and delete a key. */
export async function touchKeysTwice(history: RandomHistory): Promise<void> {
  const put = (key: string) => ({ request_put: { key: base64(key), value: base64('x') } });
  const from = (key: string) => ({ request_delete_range: { key: base64(key), range_end: 'AA==' } });
  const fill = [put('zx'), put('zy'), put('zz')];
  const transactions = [
    ...[fill, [from('zx'), put('zy')]],
    ...[fill.slice(0, 1), [put('zz'), from('zy')]],
    ...[fill, [from('zy'), put('zz'), put('zy'), from('zz')]],
  ];
  for (const success of transactions) await history.call('kv/txn', { success });
}

export function changeAt(
  revision: number,
  events: StoredRevision['events'],
  leases: StoredRevision['leases'] = [],
): StoredRevision {
  return { revision, seen: { fromMs: 0, toMs: 0 }, leases, events };
}

export function putOf(name: string, more: { version?: number; leaseId?: string } = {}) {
  const key = Buffer.from(name);
  return { kind: 'put', key, value: key, createRevision: 1, version: 1, ...more } as const;
}

export const deletionOf = (name: string) => ({ kind: 'delete', key: Buffer.from(name) }) as const;

export const bounds = { timeoutMs: 60_000 };

export async function grantedSeconds({ connection }: ScratchEtcd, ID: string): Promise<number> {
  const { grantedTTL } = await connection.local(
    ({ leaseClient }, call) => leaseClient.leaseTimeToLive({ ID }, call),
    bounds,
  );
  return Number(grantedTTL);
}
