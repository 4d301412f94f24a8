import { randomBytes } from 'node:crypto';
import { copyFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { callE2d } from '../../support/call-e2d.ts';
import { CertificateAuthority } from '../../support/certificates.ts';
import { TestCluster } from '../../support/cluster.ts';
import { EtcdGateway } from '../../support/etcd-gateway.ts';
import type { TestNode } from '../../support/test-node.ts';
import { staysTrue, waitUntil } from '../../support/wait-until.ts';

test('S11: a member whose certificate expired is unhealthy, stays a member and recovers', async () => {
  const cluster = new TestCluster({ size: 3, tls: {} });
  onTestFinished(() => cluster.destroy());
  const { tls } = cluster;
  if (tls === null) throw new Error('this cluster has certificates');
  const keyFile = join(cluster.directory, 'gossip.key');
  writeFileSync(keyFile, `${randomBytes(32).toString('base64')}\n`, { mode: 0o600 });
  // With the wrong CA key, no node can renew a certificate.
  const otherKey = tls.file('other.key', new CertificateAuthority('other').key);
  const flags = ['--gossip-key-file', keyFile, '--ca-key', otherKey];
  for (const node of cluster.nodes) node.start(...flags);
  const { members } = await cluster.isHealthy();
  const node = cluster.node(2) as TestNode;
  await node.isSettled();
  const certificate = join(cluster.directory, 'tls', `${node.host}-server.crt`);
  const key = join(cluster.directory, 'tls', `${node.host}-server.key`);
  copyFileSync(certificate, `${certificate}.good`);
  copyFileSync(key, `${key}.good`);
  const expired = tls.authority.issue('etcd server', [node.host, '127.0.0.1'], {
    usages: ['server'],
    from: new Date(Date.now() - 7_200_000),
    to: new Date(Date.now() - 3_600_000),
  });
  writeFileSync(certificate, expired.certificate);
  writeFileSync(key, expired.key);
  // Open connections keep working, so only the files show that new ones fail.
  const checkExits = (code: number, { dataDir }: TestNode) =>
    waitUntil(
      async () => (await callE2d('status', '--check', '--data-dir', dataDir)).exit === code,
      {
        what: `the check exits with ${code}`,
        withinMs: 60_000,
        everyMs: 500,
      },
    );
  await checkExits(3, node);
  await checkExits(1, cluster.node(0) as TestNode);
  await node.killBoth();
  const from = node.log.length;
  node.start(...flags);
  await node.hasLogged(/expired on .* This node waits/, 20_000, from);
  // A slow answer must not fail the check, so these clients have a long timeout.
  const others = cluster.nodes.slice(0, 2).map(({ endpoint }) => new EtcdGateway(endpoint, 60_000));
  for (const gateway of others) onTestFinished(() => gateway.close());
  // This is twice the time after which a dead member is removed in this test.
  await staysTrue(
    async () => {
      const lists = await Promise.all(others.map((gateway) => gateway.members()));
      for (const list of lists) expect(list.members).toHaveLength(3);
    },
    { forMs: 12_000 },
  );
  copyFileSync(`${certificate}.good`, certificate);
  copyFileSync(`${key}.good`, key);
  const after = await cluster.isHealthy();
  expect(after.members).toEqual(members);
  await checkExits(0, cluster.node(0) as TestNode);
});
