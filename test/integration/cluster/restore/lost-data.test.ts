import { execFileSync } from 'node:child_process';
import { cp, readFile, rename, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect, onTestFinished, test } from 'vitest';
import { BackupProcess } from '../../../support/backup-process.ts';
import { callE2d, callE2dJson } from '../../../support/call-e2d.ts';
import { TestCluster } from '../../../support/cluster.ts';
import { damageValue } from '../../../support/damage-value.ts';
import { EtcdGateway } from '../../../support/etcd-gateway.ts';
import {
  type EtcdProcess,
  initialClusterOf,
  startEtcdCluster,
  waitUntilEtcdHealthy,
} from '../../../support/etcd-launcher.ts';
import { freePort } from '../../../support/free-port.ts';
import { startHeartbeatReceiver } from '../../../support/heartbeat-receiver.ts';
import { etcdToolPath, putKey } from '../../../support/keyspace.ts';
import { fileTestStore } from '../../../support/shelf.ts';
import { temporaryDirectory } from '../../../support/temporary-directory.ts';

/** Returns the last revision. */
async function write(member: EtcdProcess, count: number, value: string): Promise<number> {
  const gateway = new EtcdGateway(new URL(member.clientUrl).host);
  let revision = 0;
  for (let at = 0; at < count; at += 1) revision = await putKey(gateway, `/k${at}`, value);
  gateway.close();
  return revision;
}

async function restart(member: EtcdProcess, meanwhile: () => unknown): Promise<void> {
  await member.kill();
  await meanwhile();
  member.restart();
  await waitUntilEtcdHealthy(member);
}

function etcdutlRestore(file: string, member: EtcdProcess): void {
  const { name, peerUrl, dataDir } = member;
  const flags = ['--name', name, '--initial-advertise-peer-urls', peerUrl, '--data-dir', dataDir];
  const args = ['snapshot', 'restore', file, '--initial-cluster', initialClusterOf([member])];
  execFileSync(etcdToolPath('etcdutl'), [...args, ...flags], { stdio: 'pipe' });
}

async function setUp(size = 1) {
  const [etcd, { shelf, remove }] = [await startEtcdCluster(size), fileTestStore()];
  const directory = temporaryDirectory('lost');
  onTestFinished(() => etcd.stop().finally(remove));
  const snapshot = (...args: string[]) =>
    callE2d('snapshot', ...args, ...shelf.access, '--data-dir', directory);
  const file = join(directory, 'export.db');
  return {
    etcd,
    shelf,
    directory,
    file,
    snapshot,
    get: (...args: string[]) => snapshot('get', ...args, '--output', file),
    start(member: EtcdProcess, ...flags: string[]) {
      const source = ['--etcd-endpoints', member.clientUrl, '--snapshot-verify-interval', 'off'];
      const backup = new BackupProcess([...source, ...shelf.access, ...flags]);
      onTestFinished(() => backup.destroy());
      return backup;
    },
  };
}

const lossOf = async (backup: BackupProcess) => (await backup.report()).snapshots?.health?.dataLoss;

async function check(backup: BackupProcess) {
  return callE2d('status', '--check', '--state-dir', backup.stateDir);
}

const turnsGreen = (backup: BackupProcess) =>
  backup.until('status passes', async () => (await check(backup)).exit === 0);

test('S40: a wiped etcd is reported everywhere, also after a second loss, until it is restored', async () => {
  const { etcd, shelf, directory, file, snapshot, get, start } = await setUp();
  const member = etcd.member(0);
  const receiver = await startHeartbeatReceiver();
  onTestFinished(() => receiver.close());
  const http = `127.0.0.1:${await freePort('127.0.0.1')}`;
  const backup = start(member, '--http-addr', http, '--heartbeat-url', receiver.url);
  // The snapshot is empty, so only the change log has the keys.
  await backup.hasStored(1);
  const original = await backup.hasStored(await write(member, 60, 'original'));

  await restart(member, () => member.wipe());
  const first = await backup.hasStored(1, { notIn: original });
  const heartbeats = receiver.requests.length;
  const loss = await lossOf(backup);
  expect(loss).toMatchObject({ lineage: first, keys: 0, lost: [{ lineage: original, keys: 60 }] });
  const point = loss?.lost[0]?.restorePoint ?? '';
  const advice = new RegExp(
    `lost its data.* 60 keys at .* 0 keys at .*restore ${point} --unmanaged.*--accept ${first}`,
    's',
  );
  const unwrapped = (text: string) => text.replace(/\s+/g, ' ');
  const status = await check(backup);
  expect([status.exit, unwrapped(status.out)]).toEqual([1, expect.stringMatching(advice)]);
  const age = await snapshot('verify', '--max-age', '1h');
  expect([age.exit, unwrapped(age.out)]).toEqual([1, expect.stringMatching(advice)]);
  for (const args of [['list'], ['list', '--ranges'], ['verify']])
    expect(unwrapped((await snapshot(...args)).err), args.join(' ')).toMatch(advice);
  const route = await fetch(`http://${http}/backupz`);
  expect([route.status, await route.text()]).toEqual([503, expect.stringMatching(advice)]);
  const metrics = await (await fetch(`http://${http}/metrics`)).text();
  expect(metrics).toMatch(/^e2d_backup_source_lost_data\S* 1$/m);
  for (const flags of [[], ['--as-stored']]) {
    const { exit, err } = await get('latest', ...flags);
    expect([exit, unwrapped(err)]).toEqual([
      1,
      expect.stringMatching(/The lost one had 60 keys at .* The new one had 0 keys at /),
    ]);
  }
  const copy = new TestCluster({ size: 1, flags: ['--restore-from', shelf.access[1] ?? ''] });
  onTestFinished(() => copy.destroy());
  copy.node(0).start();
  const { sentence } = await backup.until('--restore-from asks', async () => {
    const { needsOperator, waitingFor } = await copy.node(0).report();
    return needsOperator && waitingFor;
  });
  expect(sentence).toMatch(/The lost one had 60 keys at .* The new one had 0 keys at /);
  await copy.destroy();
  await backup.until('the heartbeat stops', async () => backup.log.includes('Not calling'));
  expect(receiver.requests).toHaveLength(heartbeats);

  await backup.hasStored(await write(member, 3, 'installed'));
  await restart(member, () => member.wipe());
  const second = await backup.hasStored(1, { notIn: first });
  expect((await lossOf(backup))?.lost.map(({ keys }) => keys)).toEqual([60, 3]);
  const tested = await callE2dJson(
    ...['snapshot', 'verify', '--restore', '--lineage', second, '--data-dir', directory],
    ...shelf.access,
  );
  expect(tested).toMatchObject({ verdicts: [{ sound: true }] });
  const keepNothing = ['all', 'hourly', 'daily'].flatMap((tier) => [
    `--snapshot-keep-${tier}`,
    '0s',
  ]);
  const pruned = await snapshot('prune', '--force', '--lineage', second, ...keepNothing);
  expect(pruned.exit, pruned.err).toBe(0);

  // Without a bump, the restored cluster has the same ID, and passes for the empty one's future.
  const exported = await get(point);
  expect(exported.out, exported.err).toContain('60 keys');
  await restart(member, () => member.wipe().then(() => etcdutlRestore(file, member)));
  await backup.hasStored(61, { notIn: second });
  await turnsGreen(backup);
  expect(await snapshot('verify', '--max-age', '1h')).toMatchObject({ exit: 0 });
  expect((await get('latest')).out).toContain('60 keys');
});

test('S40: a revert and a restore at a new address need no operator, but a new installation does', async () => {
  const { etcd, file, snapshot, get, start } = await setUp();
  const member = etcd.member(0);
  await write(member, 20, 'first');
  await write(member, 20, 'second');
  const image = `${member.dataDir}.image`;
  await restart(member, () => cp(member.dataDir, image, { recursive: true }));
  let backup = start(member);
  await backup.hasStored(1);
  await backup.hasStored(await write(member, 20, 'third'));
  await backup.destroy();

  // The machine is reverted with its e2d, and every key is written again before e2d starts.
  await restart(member, () =>
    member.wipe().then(() => cp(image, member.dataDir, { recursive: true })),
  );
  const revision = await write(member, 30, 'after the revert');
  backup = start(member);
  await backup.hasStored(revision);
  await turnsGreen(backup);
  expect(backup.log).toContain('The cluster was restored or reverted');
  expect((await snapshot('list', '--ranges')).out).toContain('was restored, reverted or replaced');
  await backup.destroy();
  await member.kill();

  const restored = await etcd.addBlank();
  expect(await get('latest', '--bump-revision', '1000000000')).toMatchObject({ exit: 0 });
  etcdutlRestore(file, restored);
  restored.start('new', initialClusterOf([restored]));
  backup = start(restored);
  await backup.hasStored(1_000_000_000);
  await turnsGreen(backup);
  const { out } = await snapshot('verify', '--max-age', '1h', '--json');
  expect(JSON.parse(out).backup).toMatchObject({ healthy: true, clusters: [{}] });
  await backup.destroy();
  await restored.kill();

  const installed = await etcd.addBlank();
  installed.start('new', initialClusterOf([installed]));
  await waitUntilEtcdHealthy(installed);
  await write(installed, 2, 'after the revert');
  backup = start(installed);
  const lineage = await backup.hasStored(3);
  expect(await lossOf(backup)).toMatchObject({ keys: 2, lost: [{ keys: 30 }] });
  for (const _ of ['first', 'repeated'])
    expect(await snapshot('verify', '--accept', lineage)).toMatchObject({ exit: 0 });
  await turnsGreen(backup);
  expect(await snapshot('verify', '--max-age', '1h')).toMatchObject({ exit: 0 });
  expect((await get('latest')).out).toContain('2 keys');
});

test('S38: a lost disk that returns ends the loss, but is disputed if it is damaged', async () => {
  const { etcd, get, start } = await setUp();
  const member = etcd.member(0);
  await write(member, 21, 'fragile');
  const revision = await write(member, 20, 'original');
  execFileSync(etcdToolPath('etcdctl'), [
    '--endpoints',
    member.clientUrl,
    'compact',
    `${revision}`,
  ]);
  const backup = start(member);
  const disk = `${member.dataDir}.unmounted`;
  const loseAndReturn = async (meanwhile: () => unknown) => {
    const original = await backup.hasStored(revision);
    await restart(member, () => rename(member.dataDir, disk));
    const empty = await backup.hasStored(1, { notIn: original });
    expect(await lossOf(backup)).toMatchObject({ lost: [{ keys: 21 }] });
    await meanwhile();
    await restart(member, () => member.wipe().then(() => rename(disk, member.dataDir)));
    await backup.hasStored(revision, { notIn: empty });
  };

  await loseAndReturn(() => undefined);
  await turnsGreen(backup);
  expect((await get('latest')).out).toContain('21 keys');

  await loseAndReturn(() => damageValue(disk, 'fragile', 'damaged'));
  await backup.until('status shows a dispute', async () =>
    (await check(backup)).out.includes('disputed'),
  );
  expect(await lossOf(backup)).toBeUndefined();
  expect(await get('latest')).toMatchObject({ exit: 1, err: expect.stringContaining('S38') });
});

test('S40: a loss stays across a restart, but one that an earlier release saw does not count', async () => {
  const { etcd, shelf, start } = await setUp();
  const member = etcd.member(0);
  let backup = start(member);
  const original = await backup.hasStored(await write(member, 5, 'original'));
  await restart(member, () => member.wipe());
  const lineage = await backup.hasStored(1, { notIn: original });
  await backup.destroy();
  await member.kill();
  backup = start(member);
  expect(await backup.until('the loss is reported', () => lossOf(backup))).toMatchObject({
    lineage,
  });
  await backup.destroy();

  const store = fileURLToPath(shelf.access[1] ?? '');
  for (const { id } of await shelf.snapshots()) {
    const path = join(store, id, 'e2d.json');
    const { dataLoss: _, ...record } = JSON.parse(await readFile(path, 'utf8'));
    await writeFile(path, JSON.stringify(record));
  }
  await restart(member, () => undefined);
  await turnsGreen(start(member));
});

test('S40: a second cluster in the backup store is no loss once the first is backed up again', async () => {
  const { etcd, start } = await setUp();
  const [first, second] = [etcd.member(0), await etcd.addBlank()];
  second.start('new', initialClusterOf([second]));
  const running = start(first);
  await running.hasStored(await write(first, 5, 'first'));
  const backup = start(second);
  await backup.hasStored(1);
  await backup.until('the loss is no longer reported', async () => {
    await write(first, 1, 'later');
    return (await lossOf(backup)) === undefined;
  });
  expect(backup.log).toMatch(
    /has lost its data.*is not lost, because it is still being backed up/s,
  );
});

test('S40: e2d stays with the old members if one is wiped, and with the last of them', async () => {
  const { etcd, start } = await setUp(3);
  const [wiped, other] = [etcd.member(0), etcd.member(1)];
  const backup = start(wiped);
  const lineage = await backup.hasStored(await write(other, 5, 'original'));
  await wiped.kill();
  await wiped.wipe();
  backup.signal('SIGSTOP');
  // The first node of kubeadm lists only itself.
  wiped.start('new', initialClusterOf([wiped]));
  await Promise.all([wiped, other].map((member) => waitUntilEtcdHealthy(member)));
  backup.signal('SIGCONT');
  expect(await backup.hasStored(await write(other, 5, 'later'))).toBe(lineage);
  const warning = await backup.until('status names the member', async () =>
    (await backup.report()).warnings.find((one) => one.includes('S40')),
  );
  expect(warning).toMatch(/^member m0 .* remove the member, and add it again/);

  await Promise.all(etcd.members.map((member) => member.kill()));
  other.start('new', initialClusterOf([other]), ['--force-new-cluster']);
  await waitUntilEtcdHealthy(other);
  await backup.hasStored(await write(other, 5, 'alone'));
  await turnsGreen(backup);
  expect(backup.log).not.toContain('etcd has lost its data');
});
