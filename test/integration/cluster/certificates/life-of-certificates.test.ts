import { X509Certificate } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { CertificateAuthority } from '../../../support/certificates.ts';
import { stableLeader, TestCluster } from '../../../support/cluster.ts';
import { watchForDisruption } from '../../../support/disruption.ts';
import { waitUntil } from '../../../support/wait-until.ts';

/** Renewal begins ten seconds before expiry, which is longer than a busy machine stalls. */
const lifeMs = 30_000;

/** Reads the server and peer certificates of all nodes from their files. */
function certificatesOf({ directory, nodes }: TestCluster): X509Certificate[] {
  return nodes.flatMap(({ host }) =>
    ['server', 'peer'].map(
      (role) => new X509Certificate(readFileSync(join(directory, 'tls', `${host}-${role}.crt`))),
    ),
  );
}

test('a cluster outlives its first certificates, and starts trusting another CA', async () => {
  const cluster = new TestCluster({ size: 3, tls: { lifeMs }, flags: [stableLeader] });
  onTestFinished(() => cluster.destroy());
  await cluster.startHealthy();
  const startMs = Date.now();
  const first = certificatesOf(cluster);
  const pids = cluster.nodes.map(({ etcdPid }) => etcdPid);
  const writer = cluster.writer();

  await waitUntil(
    () => certificatesOf(cluster).every((one) => Date.parse(one.validTo) > startMs + 2 * lifeMs),
    {
      what: 'every certificate was renewed',
      withinMs: 3 * lifeMs,
      explain: () => cluster.explain(),
    },
  );
  await waitUntil(() => first.every((one) => Date.parse(one.validTo) < Date.now()), {
    what: 'all original certificates have expired',
    withinMs: 2 * lifeMs,
  });
  expect(cluster.nodes.map(({ etcdPid }) => etcdPid)).toEqual(pids);
  for (const [at, one] of certificatesOf(cluster).entries()) {
    expect(one.publicKey.equals(first[at]!.publicKey)).toBe(true);
    expect(one.subjectAltName).toBe(first[at]?.subjectAltName);
  }
  // The restart forces new peer connections, which must use the renewed certificates.
  await cluster.node(0).killEtcd();
  await cluster.isHealthy();
  await writer.hasWritten(20);

  const before = cluster.nodes.map(({ etcdPid }) => etcdPid);
  const expectNoDisruption = await watchForDisruption(cluster, writer);
  const other = new CertificateAuthority('another');
  cluster.tls!.file('ca.crt', `${cluster.tls!.authority.certificate}${other.certificate}`);
  await waitUntil(() => cluster.nodes.every(({ etcdPid }, at) => etcdPid !== before[at]), {
    what: 'every etcd was restarted',
    withinMs: 60_000,
    explain: () => cluster.explain(),
  });
  await cluster.isHealthy();
  await writer.hasWritten(20);
  await expectNoDisruption({ leaderChanges: 1 });
  await writer.stop();
  for (const node of cluster.nodes) await writer.assertAllAcknowledged(node.gateway);
});
