import { randomBytes } from 'node:crypto';
import { expect, onTestFinished, test } from 'vitest';
import { CertificateAuthority } from '../../../support/certificates.ts';
import { TestCluster } from '../../../support/cluster.ts';
import type { ClusterTls } from '../../../support/cluster-tls.ts';
import { waitUntil } from '../../../support/wait-until.ts';

const validity = { to: new Date(Date.now() + 90 * 86_400_000) };

/**
 * Writes one node's TLS files from this CA. A second call overwrites them, as an operator would to
 * fix them.
 */
function writeTlsFiles(tls: ClusterTls, host: string, ca: CertificateAuthority) {
  const pair = (role: 'server' | 'peer' | 'client', names: readonly string[]) => {
    const issued = ca.issue('etcd client', names, validity);
    return tls.pairFlags(role, tls.pairFiles(`away-${role}`, issued));
  };
  return [
    ...['--ca-cert', tls.file('away-ca.crt', ca.certificate)],
    ...['--ca-key', tls.file('away-ca.key', ca.key)],
    ...pair('server', [host]),
    ...pair('peer', [host, '127.0.0.1']),
    ...pair('client', []),
  ];
}

test('S18: a node with certificates from the old CA reports that, and recovers with current ones', async () => {
  const cluster = new TestCluster({
    size: 3,
    tls: {},
    flags: ['--health-check-timeout', '120s'],
  });
  onTestFinished(() => cluster.destroy());
  const { tls } = cluster;
  if (tls === null) throw new Error('the cluster has no certificates');
  const key = tls.file('gossip.key', `${randomBytes(32).toString('base64')}\n`);
  const gossip = ['--gossip-key-file', key];
  for (const node of cluster.nodes) node.start(...gossip);
  await cluster.isHealthy();
  const outdatedNode = cluster.node(2);
  await outdatedNode.stop();

  const oldCa = new CertificateAuthority('former-ca', validity);
  outdatedNode.start(...gossip, ...writeTlsFiles(tls, outdatedNode.host, oldCa));
  await outdatedNode.hasLogged(/this node rejects the certificate of \S+ at https/, 60_000);
  await expect
    .poll(async () => (await outdatedNode.report()).warnings)
    .toContainEqual(expect.stringContaining('install the current CA'));
  await expect
    .poll(async () => (await outdatedNode.report()).waitingFor?.remedies)
    .toMatchObject([{ action: 'replace-certificates' }]);

  const pid = outdatedNode.etcdPid;
  writeTlsFiles(tls, outdatedNode.host, tls.authority);
  await cluster.isHealthy();
  expect(outdatedNode.etcdPid).not.toBe(pid);
  const isWarningGone = async () =>
    !(await outdatedNode.report()).warnings.join().includes('rejects');
  await waitUntil(isWarningGone, { what: 'the warning is gone', withinMs: 20_000 });
  expect(await outdatedNode.movedAside()).toEqual([]);
});
