import { spawnSync } from 'node:child_process';
import { existsSync, readdirSync, rmSync } from 'node:fs';
import { copyFile, open, readFile, truncate, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { EtcdBinaries } from '../../../../../src/adapters/etcd/binaries/etcd-binaries.ts';
import { parseEtcdVersion } from '../../../../../src/adapters/etcd/binaries/etcd-version.ts';
import type { KeyspaceHash } from '../../../../../src/adapters/etcd/client/endpoint.ts';
import { processesIn, signal } from '../../../../../src/tools/playground/processes.ts';
import { EtcdGateway } from '../../../../support/etcd-gateway.ts';
import { startEtcdCluster } from '../../../../support/etcd-launcher.ts';
import { temporaryDirectory } from '../../../../support/temporary-directory.ts';

/** The etcd binaries that the tests use. */
export const binaries: EtcdBinaries = (() => {
  const dir = process.env['E2D_ETCD_BIN_DIR'];
  if (dir === undefined) throw new Error('E2D_ETCD_BIN_DIR must name a directory with etcd in it');
  const [etcd, etcdctl, etcdutl] = ['etcd', 'etcdctl', 'etcdutl'].map((name) => join(dir, name));
  if (etcd === undefined || etcdctl === undefined || etcdutl === undefined) throw new Error(dir);
  const { stdout } = spawnSync(etcd, ['--version'], { encoding: 'utf8' });
  const version = parseEtcdVersion(/^etcd Version: (\S+)/m.exec(stdout)?.[1] ?? '');
  if (version === null) throw new Error(`no version in ${stdout}`);
  return {
    dir,
    etcd,
    etcdctl,
    version,
    source: null,
    warnings: [],
    etcdutl: existsSync(etcdutl) ? etcdutl : null,
    origin: 'bin-dir',
  };
})();

export const keyCount = 40;

/** A snapshot of a single-member cluster, and the hash that the cluster reported at the time. */
export class Snapshot {
  readonly dir = temporaryDirectory('offline');
  readonly file = join(this.dir, 'snapshot.db');
  hashKv: KeyspaceHash = { revision: 0, compactRevision: 0, hash: 0 };

  /** Returns the path of a modified copy. */
  async copy(name: string, alter: (path: string, bytes: number) => Promise<void>): Promise<string> {
    const path = join(this.dir, name);
    await copyFile(this.file, path);
    await alter(path, (await readFile(path)).length);
    return path;
  }

  /** Removes the scratch directories that a test created next to the snapshot. */
  tidy(): void {
    const left = readdirSync(this.dir).filter((name) => name.startsWith('scratch-'));
    for (const name of left) rmSync(join(this.dir, name), { recursive: true });
  }

  clear(): void {
    for (const pid of processesIn(this.dir, 'etcd')) signal(pid, 'SIGKILL');
    rmSync(this.dir, { recursive: true, force: true });
  }
}

/** `users` enables password authentication. `leased` lists the keys to attach to a lease. */
export async function takeSnapshot({
  users = false,
  leased = [] as readonly string[],
  leaseSeconds = 600,
  puts = [] as readonly (readonly [key: string, value: string])[],
} = {}): Promise<Snapshot> {
  const cluster = await startEtcdCluster(1);
  const snapshot = new Snapshot();
  try {
    const { clientUrl } = cluster.member(0);
    const gateway = new EtcdGateway(new URL(clientUrl).host, 30_000);
    for (let key = 0; key < keyCount; key += 1) await gateway.put(`key-${key}`, 'v'.repeat(2_000));
    for (const [key, value] of puts) await gateway.put(key, value);
    gateway.close();
    etcdctl(clientUrl, ['put', 'key-1', 'again']);
    const lease =
      leased.length === 0 ? '' : etcdctl(clientUrl, ['lease', 'grant', `${leaseSeconds}`]);
    const [, leaseId = ''] = lease.split(' ');
    for (const key of leased) etcdctl(clientUrl, ['put', key, 'for now', `--lease=${leaseId}`]);
    etcdctl(clientUrl, ['compact', '10']);
    const login = users ? enableAuth(clientUrl) : [];
    snapshot.hashKv = hashOf(clientUrl, login);
    etcdctl(clientUrl, [...login, 'snapshot', 'save', snapshot.file]);
    return snapshot;
  } finally {
    await cluster.stop();
  }
}

function enableAuth(clientUrl: string): readonly string[] {
  etcdctl(clientUrl, ['user', 'add', 'root:secret']);
  etcdctl(clientUrl, ['user', 'grant-role', 'root', 'root']);
  etcdctl(clientUrl, ['auth', 'enable']);
  return ['--user=root:secret'];
}

function hashOf(clientUrl: string, login: readonly string[]): KeyspaceHash {
  const [response] = JSON.parse(etcdctl(clientUrl, [...login, 'endpoint', 'hashkv', '-w', 'json']));
  const { hash, compact_revision: compactRevision, header } = response.HashKV;
  return { revision: header.revision, compactRevision, hash };
}

function etcdctl(clientUrl: string, args: readonly string[]): string {
  const result = spawnSync(binaries.etcdctl, [`--endpoints=${clientUrl}`, ...args], {
    encoding: 'utf8',
    env: { ETCDCTL_API: '3' },
  });
  if (result.status !== 0) throw new Error(result.stderr);
  return result.stdout;
}

/** etcd appends the SHA-256 of the database to a snapshot. */
const trailerBytes = 32;
const pageBytes = 4096;

/** Overwrites many pages, because some of them are unused. The two meta pages stay intact. */
export async function flipPages(path: string, bytes: number): Promise<void> {
  const garbage = Buffer.alloc(Math.floor(bytes / 2 / pageBytes) * pageBytes, 0xa5);
  const file = await open(path, 'r+');
  await file.write(garbage, 0, garbage.length, 3 * pageBytes);
  await file.close();
}

export async function cutInHalf(path: string, bytes: number): Promise<void> {
  await truncate(path, Math.floor(bytes / 2 / pageBytes) * pageBytes);
}

export async function cutTrailer(path: string, bytes: number): Promise<void> {
  await truncate(path, bytes - trailerBytes);
}

export async function fillWithText(path: string): Promise<void> {
  await writeFile(path, 'not a database\n'.repeat(10_000));
}
