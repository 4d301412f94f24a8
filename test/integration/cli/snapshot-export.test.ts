import { execFileSync, spawnSync } from 'node:child_process';
import { createHash, randomBytes } from 'node:crypto';
import { mkdirSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { BackupProcess } from '../../support/backup-process.ts';
import { callE2d, callE2dJson } from '../../support/call-e2d.ts';
import {
  type EtcdCluster,
  initialClusterOf,
  startEtcdCluster,
  waitUntilEtcdHealthy,
} from '../../support/etcd-launcher.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';

const directory = temporaryDirectory('export');
const file = join(directory, 'exported.db');
const storeFlags = ['--snapshot-backup-url', `file://${directory}/store`];
const quotaBytes = 4 * 2 ** 20;
const jump = 1_000_000_000;
const tool = (name: string) => join(process.env['E2D_ETCD_BIN_DIR'] ?? '', name);
let cluster: EtcdCluster;
let backup: BackupProcess;

function etcdctl(args: readonly string[], input?: string) {
  const flags = ['--endpoints', cluster.member(0).clientUrl, '--command-timeout=60s', '-w', 'json'];
  const { status, stdout } = spawnSync(tool('etcdctl'), [...flags, ...args], {
    encoding: 'utf8',
    ...(input && { input }),
  });
  return status === 0 ? JSON.parse(stdout.startsWith('{') ? stdout : '{}') : null;
}

/** Returns the revision, or undefined if etcd refuses the write. */
const put = (key: string, value: string): number | undefined =>
  etcdctl(['put', key], value)?.header.revision;
const randomValue = (bytes: number) => randomBytes(bytes / 2).toString('hex');
async function get(...args: string[]) {
  const result = await callE2d('snapshot', 'get', ...args, '--output', file, ...storeFlags);
  if (result.exit !== 0) return result;
  const bytes = readFileSync(file);
  expect(result.out).toContain(createHash('sha256').update(bytes).digest('hex'));
  expect(bytes.length % 512, 'the file ends with one SHA-256').toBe(32);
  return result;
}
const startBackup = () =>
  new BackupProcess(['--etcd-endpoints', cluster.member(0).clientUrl, ...storeFlags], {
    E2D_SNAPSHOT_VERIFY_INTERVAL: 'off',
  });

async function restoreWithEtcdutl(): Promise<void> {
  const member = cluster.member(0);
  await member.kill();
  await member.wipe();
  const flags = [
    ...['--data-dir', member.dataDir, '--name', member.name],
    ...['--initial-advertise-peer-urls', member.peerUrl],
    ...['--initial-cluster', initialClusterOf([member])],
  ];
  execFileSync(tool('etcdutl'), ['snapshot', 'restore', file, ...flags], { stdio: 'pipe' });
  member.restart();
  await waitUntilEtcdHealthy(member);
}

beforeAll(async () => {
  mkdirSync(join(directory, 'store'));
  const flags = [`--quota-backend-bytes=${quotaBytes}`, '--heartbeat-interval=20'];
  cluster = await startEtcdCluster(1, [...flags, '--election-timeout=200']);
  backup = startBackup();
});
afterAll(async () => {
  await backup.destroy();
  await cluster.stop();
});

test('S5: exported files accept writes, and each rollback raises the revision', async () => {
  const lineage = await backup.hasStored(1);
  const lease = BigInt(/"ID":(\d+)/.exec(leaseGrant())?.[1] ?? 0).toString(16);
  const early = etcdctl(['put', 'leased', 'kept', '--lease', lease]).header.revision;
  const last = early + 6;
  for (let at = early + 1; at <= last; at += 1) expect(put('large', randomValue(100_000))).toBe(at);
  await backup.hasStored(last);
  expect(await get('--to-revision', '1')).toMatchObject({ exit: 0 });
  expect(await get('--to-revision', String(last))).toMatchObject({ exit: 0, err: '' });
  expect(statSync(file).size, 'only the last value is left').toBeLessThan(200_000);

  const first = await get('--to-revision', String(early), '--bump-revision', String(jump));
  expect(first.out).toContain(
    `bumped to revision ${jump + early}; the highest in the backup store is ${last}`,
  );
  await restoreWithEtcdutl();
  expect(put('after', 'the first rollback')).toBe(jump + early + 1);
  await backup.hasStored(jump + early + 1, { notIn: lineage });
  const point = ['--lineage', lineage, '--to-revision', String(last)];
  const request = [...point, '--bump-revision', String(jump), '--output', file, ...storeFlags];
  expect(await callE2dJson('snapshot', 'get', ...request)).toMatchObject({
    revision: 2 * jump + early + 1,
    highestStoredRevision: jump + early + 1,
  });
  await backup.destroy();
  await restoreWithEtcdutl();
  expect(put('after', 'the second rollback')).toBe(2 * jump + early + 2);
  expect(etcdctl(['get', 'leased']).kvs).toMatchObject([{ mod_revision: early }]);
});

test('S35: an export has the keys that its last revision deleted and put again', async () => {
  const keys = [1, 2, 3, 4, 5].map((at) => `routes/${at}`);
  backup = startBackup();
  await backup.hasStored(keys.map((key) => put(key, 'old')).at(-1) ?? 0);
  const success = [
    { request_delete_range: { key: btoa('routes/'), range_end: 'AA==' } },
    ...keys.map((key) => ({ request_put: { key: btoa(key), value: btoa('new') } })),
  ];
  const body = JSON.stringify({ success });
  await fetch(`${cluster.member(0).clientUrl}/v3/kv/txn`, { method: 'POST', body });
  const { header, kvs } = etcdctl(['get', '--prefix', 'routes/']);
  expect(kvs).toMatchObject(keys.map(() => ({ value: btoa('new'), version: 1 })));
  await backup.hasStored(header.revision);
  await backup.destroy();
  // That directory has no etcd.
  expect(await get('latest', '--etcd-bin-dir', directory)).toMatchObject({ exit: 0 });
  await restoreWithEtcdutl();
  expect(etcdctl(['get', '--prefix', 'routes/']).kvs).toEqual(kvs);
});

test('a snapshot of a full etcd is announced, and a file that is built from it has no alarm', async () => {
  let count = 0;
  while (put(`fill-${count}`, randomValue(400_000)) !== undefined) count += 1;
  const snapshot = async () => {
    const { header } = etcdctl(['get', 'after']);
    backup = startBackup();
    await backup.hasStored(header.revision);
    await backup.destroy();
    const { entries } = await callE2dJson('snapshot', 'list', ...storeFlags);
    return (entries as { id: string }[])[0]?.id ?? '';
  };
  const full = await snapshot();
  const plain = await get(full, '--etcd-bin-dir', directory);
  expect(plain).toMatchObject({ exit: 0, err: expect.stringContaining('NOSPACE alarm') });
  expect((await get(full, '--bump-revision', '1000')).err).toMatch(
    /^Warning: .* may exceed the quota/,
  );

  const { revision } = etcdctl(['del', '--prefix', 'fill-']).header;
  expect(await get(await snapshot(), '--bump-revision', '1000')).toMatchObject({ err: '' });
  await restoreWithEtcdutl();
  expect(put('after', 'the alarm')).toBe(revision + 1_001);
});

/** A lease ID is too large for `JSON.parse`. */
function leaseGrant(): string {
  const flags = ['--endpoints', cluster.member(0).clientUrl, '-w', 'json'];
  return execFileSync(tool('etcdctl'), [...flags, 'lease', 'grant', '3600'], { encoding: 'utf8' });
}
