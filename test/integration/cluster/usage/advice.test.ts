import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { writeFile } from 'node:fs/promises';
import { type AddressInfo, connect, createServer } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import { createEndpointPool } from '../../../../src/adapters/etcd/client/endpoint-pool.ts';
import { unknownReach } from '../../../../src/cli/usage/advice-commands.ts';
import { renderUsage } from '../../../../src/cli/usage/render.ts';
import { analyzeDatabase } from '../../../../src/cluster/usage/analyze.ts';
import { awkwardTexts, controlCharacter, wordsInShell } from '../../../support/awkward-text.ts';
import { BackupProcess } from '../../../support/backup-process.ts';
import { callE2d } from '../../../support/call-e2d.ts';
import { TestCluster } from '../../../support/cluster.ts';
import { longDeadline, stableLeader, startEtcdCluster } from '../../../support/etcd-launcher.ts';
import { fragment } from '../../../support/fragment.ts';
import { etcdToolPath } from '../../../support/keyspace.ts';
import { fileTestStore } from '../../../support/shelf.ts';
import { expectFreed, paste, usageOf } from '../../../support/usage.ts';
import { SmallEtcd } from './small-etcd.ts';

const objectBy = (manager: string, bytes: number) => {
  const metadata = { managedFields: [{ manager, time: '2026-01-01T00:00:00Z' }] };
  return JSON.stringify({ metadata, data: 'x'.repeat(bytes) });
};
const awkward = `/vault/${Object.values(awkwardTexts).join('').replaceAll('/', '')}/`;
const [cleanUp, enlarge] = ['compact', 'raise-quota'];
const incidents = [
  {
    cause: { kind: 'old-revisions', name: '/apisix/routes/' },
    ...{ action: cleanUp, fix: '--auto-compaction-retention', batch: 50, value: 'x'.repeat(1_000) },
    keyOf: (index: number) => `/apisix/routes/${index % 50}`,
  },
  {
    cause: { kind: 'rewritten-key', name: '/registry/pods/shop/db', likelyWriter: 'operator' },
    ...{ action: cleanUp, fix: 'make operator', batch: 1, value: objectBy('operator', 20_000) },
    keyOf: () => '/registry/pods/shop/db',
  },
  {
    cause: { kind: 'live-data', name: 'reports.kyverno.io', likelyWriter: 'kyverno' },
    ...{ action: enlarge, fix: 'upgrade kyverno', batch: 50, value: objectBy('kyverno', 1_000) },
    keyOf: (index: number) => `/registry/kyverno.io/reports/team-${index % 200}/${index}`,
  },
  {
    cause: { kind: 'helm-history' },
    ...{ action: enlarge, fix: '--history-max', batch: 5, value: objectBy('Helm', 10_000) },
    keyOf: (index: number) => `/registry/secrets/shop/sh.helm.release.v1.web.v${index}`,
  },
  {
    cause: { kind: 'leases' },
    ...{ action: enlarge, fix: 'share leases', batch: 100, value: 'x'.repeat(1_000) },
    keyOf: (index: number) => `/teleport/sessions/${index}`,
  },
  {
    cause: { kind: 'live-data', name: expect.stringContaining('/vault/') },
    ...{ action: enlarge, fix: 'own tools', batch: 50, value: 'x'.repeat(1_000) },
    keyOf: (index: number) => `${awkward}${index}`,
  },
];

test.each(incidents)('S37: advice for $cause.kind ($fix) loses no key', async (incident) => {
  const { cause, keyOf, batch, value } = incident;
  const etcd = await SmallEtcd.start();
  if (keyOf(0).startsWith('/registry/')) {
    await etcd.put(['/registry/namespaces/kube-system'], '{}');
    await etcd.put(['/registry/secrets/blog/tls'], objectBy('cert-manager', 50_000));
  }
  await etcd.fillUp((round) => {
    const keys = Array.from({ length: batch }, (_, index) => keyOf(round * batch + index));
    return etcd.put(keys, value, { hasLeases: cause.kind === 'leases' });
  });
  const keys = await etcd.keys();
  const full = await usageOf(...etcd.source);
  const expected = { cause, advice: [{ action: incident.action }] };
  expect(full).toMatchObject({ ...expected, quotaBytes: SmallEtcd.quotaBytes });
  expect(await usageOf(await etcd.save(), '--prefix', '/none')).toMatchObject(expected);

  const text = await etcd.followAdvice();
  expect(text).not.toMatch(controlCharacter);
  expect(text.replaceAll('\n', ' ')).toContain(incident.fix);
  expect(text).toMatch(/All\sclients\swait/);
  expect(text).not.toMatch(/\d\n[KM]iB/);
  if (incident.action === cleanUp) expectFreed(full.advice[0], full, await usageOf(...etcd.source));
  const later = (await etcd.followAdvice()).replaceAll('\n', ' ');
  expect(later).toContain('Nothing needs to be done now.');
  if (incident.action === enlarge) expect(later).toContain(incident.fix);
  expect(await etcd.keys()).toEqual(keys);
  await etcd.put(['/after'], 'works');
});

test('S37: a compaction stops at the backup, which gives the same diagnosis', async () => {
  const etcd = await SmallEtcd.start('--quota-backend-bytes=6000000');
  const routes = Array.from({ length: 100 }, (_, index) => `/gateway/routes/${index}`);
  const rewrite = () => etcd.put(routes, 'x'.repeat(3_000));
  await rewrite();
  expect(await etcd.followAdvice()).toContain('Nothing needs to be done now.');
  expect((await callE2d('usage', await etcd.save())).out).toMatch(/If\sthat\sis\sright/);
  for (let round = 0; round < 5; round += 1) await rewrite();
  const revision = await rewrite();
  const { shelf, remove } = fileTestStore();
  const flags = [...etcd.source, ...shelf.access];
  const backup = new BackupProcess([...flags, '--snapshot-verify-interval', 'off']);
  onTestFinished(() => backup.destroy().finally(remove));
  await backup.hasStored(revision);
  const live = await usageOf(...etcd.source, '--state-dir', backup.stateDir);
  expect(live.backedUpRevision).toBe(revision);
  await backup.end();
  const stored = await usageOf('latest', ...shelf.access);
  expect([stored.cause, stored.advice[0]?.steps]).toEqual([live.cause, live.advice[0]?.steps]);
  for (const line of stored.advice[0]?.commands ?? [])
    await expect(paste([line], { ETCDCTL_ENDPOINTS: etcd.url })).rejects.toThrow(/No such file/);

  await rewrite();
  const unreadable = ['--snapshot-backup-url', `file://${await etcd.save()}/store`];
  for (const backupFlags of [unreadable, ['--state-dir', backup.stateDir]]) {
    const { out } = await callE2d('usage', '--json', ...etcd.source, ...backupFlags);
    expect(JSON.parse(out)).toMatchObject({ backedUpRevision: 0 });
    expect(out).not.toContain('compact --physical');
  }
  const before = await usageOf(...flags);
  await paste(before.advice[0]?.commands ?? []);
  const after = await usageOf(...flags);
  expect(after).toMatchObject({ compactedRevision: revision, advice: [] });
  expectFreed(before.advice[0], before, after);
});

test('the advice works for an etcd that has a config file, or is stopped', async () => {
  const etcd = await SmallEtcd.start();
  const routes = Array.from({ length: 50 }, (_, index) => `/routes/${index}`);
  await etcd.fillUp(() => etcd.put(routes, 'x'.repeat(1_000)));
  const keys = await etcd.keys();
  // Without a known backup revision, no compaction is advised, so the quota must be raised.
  const full = await callE2d('usage', ...etcd.source, '--state-dir', `${await etcd.save()}.none`);
  const settings = full.out.match(/(?<=")[a-z-]+: \w+(?=")/g) ?? [];
  expect(settings).toContain('auto-compaction-retention: 1h');
  await paste((await usageOf(...etcd.source)).advice[0]?.commands.slice(0, 1) ?? []);

  const dataDir = await etcd.stop();
  const { out } = await callE2d('usage', dataDir);
  expect(out).toContain(`${dataDir}: ${/database uses (\S+ MiB)/.exec(out)?.[1]} at revision`);
  const [program, ...args] = wordsInShell(/^ {2}(.*)/m.exec(out)?.[1] ?? '');
  expect(program).toBe('etcdutl');
  execFileSync(etcdToolPath('etcdutl'), args, { stdio: 'pipe' });

  await etcd.startWithConfigFile(settings);
  const after = await usageOf(...etcd.source);
  expect(after.quotaBytes).toBe(Number(/--quota-backend-bytes=(\d+)/.exec(full.out)?.[1]));
  expect(after.databaseBytes).toBeLessThan(SmallEtcd.quotaBytes / 4);
  expect(await etcd.followAdvice()).toMatch(/Lasting\sfix/);
  expect(await etcd.keys()).toEqual(keys);
});

test('S2: no advice clears a corruption alarm, even a later one', async () => {
  const etcd = await SmallEtcd.start();
  await etcd.raise('NOSPACE');
  const [advice] = (await usageOf(...etcd.source)).advice;
  expect(advice?.steps).toEqual([{ kind: 'disarm' }]);
  expect((await callE2d('usage', ...etcd.source)).out).toMatch(/^The database has room again/);
  await etcd.raise('CORRUPT');
  await expect(paste(advice?.commands ?? [])).rejects.toThrow();
  expect(await usageOf(await etcd.save())).toMatchObject({ hasCorruptAlarm: true, advice: [] });
});

test('the largest member decides the cause, and a rebuilt point shows no history', async () => {
  const etcd = await SmallEtcd.start();
  await etcd.put(['/app/key'], 'value');
  const { quotaBytes } = SmallEtcd;
  const usage = await analyzeDatabase({
    ...{ path: await etcd.save(), prefix: '/', isRebuilt: false, isVerified: true },
    ...{ quotaBytes, largestMemberBytes: quotaBytes, signal: new AbortController().signal },
  });
  const textOf = (isRebuilt: boolean) =>
    renderUsage({ ...usage, source: { kind: 'backup', name: 'one', isRebuilt } }, unknownReach);
  expect(usage.cause.kind).toBe('free-pages');
  expect(textOf(false)).toContain('(100%)');
  expect(textOf(true)).not.toMatch(/Old revisions|OLD|in old revisions/);
});

test('a follower sends the snapshot, and a tunnel hides the advertised URLs', async () => {
  const cluster = await startEtcdCluster(2, stableLeader);
  const pool = createEndpointPool();
  onTestFinished(() => {
    pool.close();
    return cluster.stop();
  });
  const urls = cluster.clientUrls;
  const { memberId, leaderId } = await pool.at(cluster.member(0).clientUrl).status(longDeadline);
  const [leader = '', follower] = memberId === leaderId ? urls : urls.toReversed();
  const { source } = await usageOf('--etcd-endpoints', leader);
  expect(source).toMatchObject({ name: follower, memberUrls: [follower, leader] });

  const { hostname, port } = new URL(leader);
  const tunnel = createServer((socket) => {
    const etcd = connect(Number(port), hostname).on('error', () => socket.destroy());
    socket
      .on('error', () => etcd.destroy())
      .pipe(etcd)
      .pipe(socket);
  }).listen(0, '127.0.0.1');
  onTestFinished(() => void tunnel.close());
  await once(tunnel, 'listening');
  const url = `http://127.0.0.1:${(tunnel.address() as AddressInfo).port}`;
  expect((await usageOf('--etcd-endpoints', url)).source.memberUrls).toEqual([null, url]);
});

test('a cluster with users needs a login', async () => {
  const etcd = await SmallEtcd.start('--bcrypt-cost=4');
  const { url, source } = etcd;
  const passwordFile = `${await etcd.save()} password`;
  await writeFile(passwordFile, 'secret\n', { mode: 0o600 });
  await etcd.raise('NOSPACE');
  const enable = ['user add root:secret', 'user grant-role root root', 'auth enable'];
  await paste([`export ETCDCTL_ENDPOINTS=${url}`, ...enable.map((line) => `etcdctl ${line}`)]);
  const refused = await callE2d('usage', ...source);
  expect(refused).toMatchObject({ exit: 1, out: '' });
  const full = await usageOf(
    ...source,
    '--etcd-user',
    'root',
    '--etcd-password-file',
    passwordFile,
  );
  expect(JSON.stringify(full)).not.toContain('secret');
  await paste(full.advice[0]?.commands ?? []);
  process.env['ETCDCTL_USER'] = 'root:secret';
  onTestFinished(() => void delete process.env['ETCDCTL_USER']);
  expect(await usageOf(...source)).toMatchObject({ total: { keys: 0 }, advice: [] });
});

test('a cluster that e2d manages is defragmented with e2d', async () => {
  const quota = '--etcd-extra-args=--quota-backend-bytes=40000000';
  const cluster = new TestCluster({ size: 1, flags: ['--defrag-max-stall', 'off', quota] });
  const pool = createEndpointPool();
  onTestFinished(() => {
    pool.close();
    return cluster.destroy();
  });
  await cluster.startHealthy();
  const node = cluster.node(0);
  await node.isSettled();
  const etcd = pool.at(`http://${node.endpoint}`);
  await fragment(etcd, 12);
  // etcd counts pages as free only after a later write.
  const unusedBytes = async () => {
    await etcd.put('/later', 'write', { timeoutMs: 10_000 });
    const { dbSizeBytes, dbSizeInUseBytes } = await etcd.status();
    return dbSizeBytes - dbSizeInUseBytes;
  };
  await expect.poll(unusedBytes).toBeGreaterThan(10_000_000);
  const before = await usageOf('--data-dir', node.dataDir);
  const [advice] = before.advice;
  const [program, ...args] = wordsInShell(advice?.commands.join(' ') ?? '');
  expect([program, ...args]).toEqual(['e2d', 'defrag', '--data-dir', node.dataDir, node.name]);
  for (const other of [
    ['--etcd-endpoints', `http://${node.endpoint}`],
    ['--data-dir', node.dataDir, '--client-addr', node.endpoint],
  ]) {
    expect((await usageOf(...other)).advice[0]?.commands).toEqual([
      `ETCDCTL_ENDPOINTS=http://${node.endpoint} etcdctl --command-timeout 10m defrag`,
    ]);
  }
  expect(await callE2d(...args, '--yes')).toMatchObject({ exit: 0 });
  expectFreed(advice, before, await usageOf('--data-dir', node.dataDir));
});
