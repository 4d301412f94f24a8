import { cpSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { readPublishedUrls } from '../../../../src/adapters/etcd/data-dir/published-urls.ts';
import { readOwner } from '../../../../src/adapters/etcd/data-dir/wal-owner.ts';
import { realHostEnvironment } from '../../../../src/base/config/host-environment.ts';
import { planAdoption } from '../../../../src/cluster/adoption/plan.ts';
import { withFoundEtcd } from '../../../../src/cluster/adoption/take-over.ts';
import { acquireLock } from '../../../../src/cluster/membership/membership-lock.ts';
import { callE2d } from '../../../support/call-e2d.ts';
import { type EtcdCluster, startEtcdCluster } from '../../../support/etcd-launcher.ts';

let cluster: EtcdCluster;

beforeAll(async () => {
  cluster = await startEtcdCluster(1, ['--snapshot-count=1']);
  await cluster.member(0).kill();
});

afterAll(() => cluster.stop());

test('a stopped etcd is adopted with its existing client port', async () => {
  const { clientUrl, dataDir } = cluster.member(0);
  const file = `${dataDir}.yaml`;
  const { exit, out } = await callE2d('adopt', '--yes', '--data-dir', dataDir, '--config', file);
  expect(exit).toBe(0);
  const text = readFileSync(file, 'utf8');
  expect(text).toContain(`client-addr: :${new URL(clientUrl).port}\n`);
  expect(text).toContain(`stop e2d, then run "e2d run --config ${file}"\n`);
  expect(out).toContain(`Add any that you need to etcd-extra-args in ${file}.\n`);
  expect(out).toContain(`first add them to etcd-extra-args in ${file}. Start e2d now: `);
});

test('a data directory reveals the client URLs of its own member, but not of another', async () => {
  const { clientUrl, dataDir } = cluster.member(0);
  const { memberId = '' } = (await readOwner(`${dataDir}/member/wal`)) ?? {};
  expect(await readPublishedUrls(dataDir, memberId)).toEqual([clientUrl]);
  expect(await readPublishedUrls(dataDir, 'abc')).toBeNull();
  const later = `${dataDir}.later`;
  cpSync(dataDir, later, { recursive: true });
  for (const name of readdirSync(`${later}/member/wal`)) rmSync(`${later}/member/wal/${name}`);
  expect(await readPublishedUrls(later, memberId), 'by its snapshot').toEqual([clientUrl]);
});

test('an invalid config file is reported with the line number and left unchanged', async () => {
  const { dataDir } = cluster.member(0);
  const file = `${dataDir}.broken.yaml`;
  writeFileSync(file, 'name: n1\nhost: "a\n');
  const { exit, err } = await callE2d('adopt', '--yes', '--data-dir', dataDir, '--config', file);
  expect(exit).toBe(2);
  expect(err).toMatch(/\.broken\.yaml line \d+ is not valid YAML/);
  expect(readFileSync(file, 'utf8')).toBe('name: n1\nhost: "a\n');
});

test.each([
  [{ 'server-cert': '/server.crt' }, /system's trust store/],
  [{ 'ca-cert': '/ca.crt' }, /--ca-cert turns on TLS/],
])('a problem with %o is not blamed on the unwritten config file', async (options, message) => {
  const { dataDir } = cluster.member(0);
  const request = { file: `${dataDir}.unwritten.yaml`, dataDir, manifest: null, options };
  const planned = planAdoption(request, realHostEnvironment(), new AbortController().signal);
  await expect(planned).rejects.toThrow(message);
  await expect(planned).rejects.not.toThrow(request.file);
});

test('S22: adoption writes nothing if the advertised client URL leads to another cluster', async () => {
  const other = await startEtcdCluster(1);
  onTestFinished(() => other.stop());
  const { dataDir } = cluster.member(0);
  const request = { file: `${dataDir}.other.yaml`, dataDir, manifest: null, options: {} };
  const plan = await planAdoption(request, realHostEnvironment(), new AbortController().signal);
  const misdirected = { ...plan, clientUrl: other.member(0).clientUrl };
  const locked = withFoundEtcd(misdirected, ({ own }) =>
    acquireLock(own, { node: 'm0', change: 'restart' }, { timeoutMs: 30_000, ttlSeconds: 5 }),
  );
  await expect(locked).rejects.toMatchObject({ code: 'wrong-member' });
});
