import { mkdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import type { EndpointPool } from '../../../../../src/adapters/etcd/client/endpoint-pool.ts';
import { writeLastEtcd } from '../../../../../src/adapters/etcd/data-dir/last-etcd.ts';
import { systemClock } from '../../../../../src/base/clock/clock.ts';
import { createLog } from '../../../../../src/base/log/create-log.ts';
import type { NodeResources } from '../../../../../src/cluster/shared/resources.ts';
import { createEffects } from '../../../../../src/node/effects.ts';
import { createRealHost } from '../../../../../src/node/real-host.ts';
import { identity } from '../../../../support/builders.ts';
import { freePort } from '../../../../support/free-port.ts';
import { load } from '../../../../unit/base/config/machine.ts';
import { EtcdSandbox, etcdExe, etcdVersion } from './real-etcd.ts';

let sandbox: EtcdSandbox;
beforeEach(() => {
  sandbox = new EtcdSandbox();
  vi.stubEnv('STATE_DIRECTORY', join(sandbox.dir, 'machine'));
});
afterEach(async () => {
  vi.unstubAllEnvs();
  await sandbox.clear();
});

async function createHost(flags: Readonly<Record<string, string>> = {}) {
  const baseFlags = { 'data-dir': sandbox.dataDir, 'etcd-bin-dir': etcdExe.replace(/\/etcd$/, '') };
  const config = await load({ flags: { ...baseFlags, ...flags } });
  mkdirSync(config.stateDir, { recursive: true, mode: 0o700 });
  const log = createLog({ level: 'fatal', format: 'json' });
  const endpoints = {} as EndpointPool;
  const host = await createRealHost(config, {
    clock: systemClock,
    log,
    endpoints,
    certificates: null,
  });
  await host.findEtcd(new AbortController().signal);
  return { config, host };
}

test('S23: each check of the host reports the installed and the last used etcd version', async () => {
  const { config, host } = await createHost();
  expect((await host.inspectData()).etcd).toEqual({ version: etcdVersion, last: null });
  await writeLastEtcd(config.stateDir, '3.5.16');
  expect((await host.inspectData()).etcd).toEqual({ version: etcdVersion, last: '3.5.16' });
});

test('S23: data without a version record is assumed to have its cluster version', async () => {
  const [client, peer] = [await freePort(), await freePort()];
  const { config, host } = await createHost({
    host: '127.0.0.1',
    'client-addr': `:${client}`,
    'peer-addr': `:${peer}`,
  });
  const initialCluster = `n1=${config.urls.peerAdvertise}`;
  const launch = { clusterState: 'new', initialCluster, clusterToken: 't1' } as const;
  await host.launchEtcd(launch, 'n1', new AbortController().signal);
  for (const name of ['last-etcd.json', 'etcd.pid']) rmSync(join(config.stateDir, name));
  const minorVersion = etcdVersion.replace(/\d+$/, '0');
  await expect.poll(async () => (await host.inspectData()).etcd?.last).toBe(minorVersion);
});

test('a stop waits for a cancelled launch, even if other effects ran in between', async () => {
  const [client, peer] = [await freePort(), await freePort()];
  const { config, host } = await createHost({
    host: '127.0.0.1',
    'client-addr': `:${client}`,
    'peer-addr': `:${peer}`,
  });
  const resources = { host, config, gossip: null, underWay: null, etcd: null };
  const effects = createEffects(resources as unknown as NodeResources);
  const { signal } = new AbortController();
  const reason = { rule: 'S9', sentence: 'a test' } as const;
  const initialCluster = `n1=${config.urls.peerAdvertise}`;
  const launch = { clusterState: 'new', initialCluster, clusterToken: 't1' } as const;
  const launched = effects.launchEtcd({ launch, name: 'n1', premise: 'no-data', reason }, signal);
  await effects.writeIdentity({ identity: identity('n1'), reason }, signal);
  await effects.stopEtcd({ graceMs: 5_000, reason }, signal);
  expect((await launched).pid).toBeGreaterThan(0);
  expect(sandbox.etcdPids()).toEqual([]);
});

test('an etcd from a cancelled launch does not count as foreign, and the next launch replaces it', async () => {
  const [client, peer] = [await freePort(), await freePort()];
  const { config, host } = await createHost({
    host: '127.0.0.1',
    'client-addr': `:${client}`,
    'peer-addr': `:${peer}`,
  });
  const resources = { host, config, gossip: null, underWay: null, etcd: null };
  const { launchEtcd } = createEffects(resources as unknown as NodeResources);
  const initialCluster = `n1=${config.urls.peerAdvertise}`;
  const launch = { clusterState: 'new', initialCluster, clusterToken: 't1' } as const;
  const start = (premise: 'data' | 'no-data') =>
    launchEtcd(
      { launch, name: 'n1', premise, reason: { rule: 'S9', sentence: 'a test' } },
      new AbortController().signal,
    );
  // The chart had already left its state when this launch finished, so nothing supervises this
  // etcd.
  const first = await start('no-data');
  await expect.poll(async () => (await host.inspectData()).data.kind).toBe('readable');
  expect((await host.inspectData()).occupied).toBeUndefined();
  const second = await start('data');
  expect(second.pid).not.toBe(first.pid);
  expect(sandbox.etcdPids()).toEqual([second.pid]);
});
