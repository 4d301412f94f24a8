import { randomBytes } from 'node:crypto';
import { expect, onTestFinished, test } from 'vitest';
import { CertificateAuthority } from '../../support/certificates.ts';
import { TestCluster } from '../../support/cluster.ts';
import type { ClusterTls } from '../../support/cluster-tls.ts';
import { waitUntil } from '../../support/wait-until.ts';

const life = { to: new Date(Date.now() + 90 * 86_400_000) };

/**
 * Writes one node's TLS files from this CA. A second call overwrites them, as an operator would to
 * fix them.
 */
function filesOf(tls: ClusterTls, host: string, authority: CertificateAuthority) {
  const pair = (role: 'server' | 'peer' | 'client', names: readonly string[]) => {
    const issued = authority.issue('etcd client', names, life);
    return tls.pairFlags(role, tls.pairFiles(`away-${role}`, issued));
  };
  return [
    ...['--ca-cert', tls.file('away-ca.crt', authority.certificate)],
    ...['--ca-key', tls.file('away-ca.key', authority.key)],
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
  const away = cluster.node(2);
  await away.stop();

  const former = new CertificateAuthority('former-ca', life);
  away.start(...gossip, ...filesOf(tls, away.host, former));
  await away.hasLogged(/this node rejects the certificate of \S+ at https/, 60_000);
  await expect
    .poll(async () => (await away.report()).warnings)
    .toContainEqual(expect.stringContaining('install the current CA'));
  await expect
    .poll(async () => (await away.report()).waitingFor?.remedies)
    .toMatchObject([{ action: 'replace-certificates' }]);

  const pid = away.etcdPid;
  filesOf(tls, away.host, tls.authority);
  await cluster.isHealthy();
  expect(away.etcdPid).not.toBe(pid);
  const isQuiet = async () => !(await away.report()).warnings.join().includes('rejects');
  await waitUntil(isQuiet, { what: 'the warning is gone', withinMs: 20_000 });
  expect(await away.movedAside()).toEqual([]);
});
