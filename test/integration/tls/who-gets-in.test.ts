import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { connect } from 'node:tls';
import { describe, expect, onTestFinished, test } from 'vitest';
import type { EndpointTls } from '../../../src/adapters/etcd/client/connection.ts';
import { createEtcdEndpoint } from '../../../src/adapters/etcd/client/create-endpoint.ts';
import { isCertificateError, plainErrorOf } from '../../../src/adapters/etcd/client/etcd-error.ts';
import { CertificateAuthority } from '../../support/certificates.ts';
import { TestCluster, type TestClusterOptions } from '../../support/cluster.ts';
import type { ClusterTls } from '../../support/cluster-tls.ts';
import { runE2d, type TestNode } from '../../support/test-node.ts';

interface ClientCert {
  readonly certificate: string;
  readonly key: string;
}

async function oneNode(options: Partial<TestClusterOptions>) {
  const cluster = new TestCluster({ size: 1, tls: {}, ...options });
  onTestFinished(() => cluster.destroy());
  await cluster.startHealthy();
  const { tls } = cluster;
  if (tls === null) throw new Error('the cluster speaks plain HTTP');
  return { node: cluster.node(0), tls };
}

/** Returns whether a port answers HTTP to a client with this certificate, or with none if null. */
function canConnect(
  node: TestNode,
  port: number,
  credentials: ClientCert | null,
): Promise<boolean> {
  return new Promise((settle) => {
    const socket = connect({
      host: node.host,
      port,
      rejectUnauthorized: false,
      ...(credentials === null ? {} : { cert: credentials.certificate, key: credentials.key }),
    });
    socket.setTimeout(60_000, () => socket.destroy());
    socket.on('error', () => settle(false)).on('close', () => settle(false));
    socket.once('data', () => {
      settle(true);
      socket.destroy();
    });
    socket.write('GET /version HTTP/1.1\r\nHost: etcd\r\n\r\n');
  });
}

const [clientPort, peerPort] = [2379, 2380];

function clientOf({ client }: ClusterTls): ClientCert {
  return {
    certificate: readFileSync(client.certificate, 'utf8'),
    key: readFileSync(client.key, 'utf8'),
  };
}

describe('with a separate peer CA', () => {
  test('each CA gives access only to its own port', async () => {
    const { node, tls } = await oneNode({ tls: { separatePeers: true } });
    const client = clientOf(tls);
    const member = tls.peerAuthority.issue('another member', ['127.0.0.1']);
    const ports = async (credentials: ClientCert | null) => [
      await canConnect(node, clientPort, credentials),
      await canConnect(node, peerPort, credentials),
    ];
    expect(await ports(client)).toEqual([true, false]);
    expect(await ports(member)).toEqual([false, true]);
    expect(await ports(null)).toEqual([false, false]);
  });
});

describe('with --client-cert-auth=false', () => {
  test('clients need no certificate, members still do, and e2d warns about it', async () => {
    const { node } = await oneNode({ flags: ['--client-cert-auth=false'] });
    expect(await canConnect(node, clientPort, null)).toBe(true);
    expect(await canConnect(node, peerPort, null)).toBe(false);
    const warning = /etcd does not require client certificates/;
    expect(node.log).toMatch(warning);
    expect((await node.report()).warnings).toEqual([expect.stringMatching(warning)]);
  });
});

/** Queries the node as e2d does before it joins a cluster, and returns the error. */
async function memberListError(node: TestNode, tls?: EndpointTls) {
  const endpoint = createEtcdEndpoint(`https://${node.host}:${clientPort}`, tls && { tls });
  onTestFinished(() => endpoint.close());
  return plainErrorOf(await endpoint.memberList().catch((error: unknown) => error));
}

test('commands that talk to etcd use TLS', async () => {
  const { node, tls } = await oneNode({});
  const foreign = new CertificateAuthority('foreign');
  const [ca, foreignCa] = [readFileSync(tls.caFile), Buffer.from(foreign.certificate)];
  for (const credentials of [undefined, { ca: foreignCa }, { ca }]) {
    expect(await memberListError(node, credentials)).toSatisfy(isCertificateError);
  }
  await node.gateway.put('kept', 'yes', 60_000);
  const file = join(node.dataDir, 'saved.db');
  const save = (...flags: readonly string[]) =>
    runE2d('snapshot', 'save', '--host', node.host, '--output', file, ...flags);
  const saved = await save(...tls.flagsFor(node.host));
  expect(saved.code, saved.stderr).toBe(0);
  expect(readFileSync(file).includes('kept')).toBe(true);
  const foreignPair = new CertificateAuthority('stranger').issue('x', [], { usages: ['client'] });
  const bad = tls.pairFlags('client', tls.pairFiles('stranger', foreignPair));
  const refused = await save(...tls.flagsFor(node.host), ...bad);
  expect(refused.code).toBe(1);
  expect(refused.stderr).toMatch(
    /The certificate \S+stranger\.crt was not signed by any CA in \S+ca\.crt/,
  );
  expect((await save()).code, 'without TLS nothing answers').toBe(1);
});
