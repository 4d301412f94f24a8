import { writeFileSync } from 'node:fs';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { createEtcdEndpoint } from '../../../../src/adapters/etcd/client/create-endpoint.ts';
import type { EtcdEndpoint } from '../../../../src/adapters/etcd/client/endpoint.ts';
import { callE2d } from '../../../support/call-e2d.ts';
import { type EtcdCluster, startEtcdCluster } from '../../../support/etcd-launcher.ts';

let cluster: EtcdCluster;
let etcd: EtcdEndpoint;
let file = '';

beforeAll(async () => {
  cluster = await startEtcdCluster(3);
  const { clientUrl, peerUrl, dataDir } = cluster.member(0);
  etcd = createEtcdEndpoint(clientUrl, { timeoutMs: 30_000 });
  file = `${dataDir}.yaml`;
  const [client, peer] = [clientUrl, peerUrl].map((url) => new URL(url));
  const options = [
    ...['observe: true', `state-dir: ${dataDir}.observed`, `data-dir: ${dataDir}`],
    ...[`host: ${client?.hostname}`, `client-addr: ${client?.host}`, `peer-addr: ${peer?.host}`],
    'required-cluster-size: 3',
  ];
  writeFileSync(file, options.join('\n'));
});

afterAll(async () => {
  etcd.close();
  await cluster.stop();
});

test.each([
  ['switchover'],
  ['defrag', 'm1', '--yes'],
  ['defrag', 'm1'],
  ['cluster', 'set', '--size', '3'],
  ['cluster', 'pause', '--for', '1h', '--why', 'work'],
  ['etcd', 'user-add', 'vera', '/vera/'],
])('e2d %s changes nothing with a config in observe mode', async (...command) => {
  const before = await etcd.status();
  const { exit, out, err } = await callE2d(...command, '--config', file);
  expect(out, 'it says so first').toBe('');
  expect(err).toContain('e2d is in observe mode. Nothing was changed.');
  expect(exit).toBe(2);
  const { leaderId, revision } = await etcd.status();
  expect({ leaderId, revision }).toEqual({ leaderId: before.leaderId, revision: before.revision });
});

test('with a config in observe mode, a dry run works but adoption is refused', async () => {
  expect(await callE2d('switchover', '--dry-run', '--config', file)).toMatchObject({ exit: 0 });
  const refused = await callE2d('adopt', '--dry-run', '--config', file);
  expect(refused.err).toContain(`${file} configures observe mode`);
});
