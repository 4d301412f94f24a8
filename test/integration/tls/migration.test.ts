import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import type { Member } from '../../../machines/facts.ts';
import { registerTlsEndpoint } from '../../support/client-access.ts';
import { stableLeader, TestCluster } from '../../support/cluster.ts';
import { expectEqualData } from '../../support/cluster-assertions.ts';
import { ClusterTls } from '../../support/cluster-tls.ts';
import { ContinuousWriter } from '../../support/continuous-writer.ts';
import { watchForDisruption } from '../../support/disruption.ts';
import { EtcdGateway } from '../../support/etcd-gateway.ts';
import type { TestNode } from '../../support/test-node.ts';
import { waitUntil } from '../../support/wait-until.ts';

const flags = ['--health-check-timeout', '60s', '--health-check-interval', '1s', stableLeader];

test('a cluster of 3 migrates from plain HTTP to TLS while clients write', async () => {
  const cluster = new TestCluster({ size: 3, flags });
  onTestFinished(() => cluster.destroy());
  const tls = new ClusterTls(cluster.directory);
  const tlsFlags = new Map(cluster.nodes.map((node) => [node, tls.flagsFor(node.host)] as const));
  const before = await cluster.startHealthy();
  await Promise.all(cluster.nodes.map((node) => node.isSettled()));
  const recorder = cluster.recorder();
  const plainWriter = cluster.writer();
  const expectNoDisruption = await watchForDisruption(cluster, plainWriter);
  const [first] = cluster.nodes;
  if (first === undefined) throw new Error('the cluster has no nodes');

  const startAt = (node: TestNode, ...step: readonly string[]) =>
    node.start(...(tlsFlags.get(node) ?? []), ...gatewayFlags(tls), ...step);
  const restartAt = async (node: TestNode, ...step: readonly string[]) => {
    await node.stop();
    startAt(node, ...step);
  };
  const tlsGateways = () => cluster.nodes.map(({ endpoint }) => new EtcdGateway(endpoint));

  // Skipping the prepare step is refused, because the other members could no longer reach this
  // node.
  await restartAt(first, '--tls-migration', 'switch');
  expect(await first.hasExited(20_000)).toMatchObject({ code: 1 });
  expect(first.log).toMatch(/The other members connect to this node only over plain HTTP/);

  startAt(first, '--tls-migration', 'prepare');
  await waitUntilListed(cluster, (one) => peerSchemes(one) === 'http,https', [first]);
  const peerLiveness = async () => (await first.report()).peers.map(({ liveness }) => liveness);
  await expect.poll(peerLiveness).toEqual(['alive', 'alive']);
  for (const node of cluster.nodes.slice(1)) {
    await restartAt(node, '--tls-migration', 'prepare');
    await waitUntilListed(cluster, (one) => peerSchemes(one) === 'http,https', [node]);
  }
  await waitForWarning(first, /TLS migration: n\d, n\d, n\d prepared\. Next: restart .*=switch/);

  // A node with certificates from another CA is refused, because no member could talk to it.
  const foreignTls = new ClusterTls(join(cluster.directory, 'n1'));
  await first.stop();
  first.start(...foreignTls.flagsFor(first.host), '--tls-migration', 'switch');
  await first.hasLogged(/This node and n\d and n\d have certificates from different CAs/, 20_000);
  await first.hasExited(20_000);
  startAt(first, '--tls-migration', 'prepare');
  await first.isInState(/voting/);

  for (const { endpoint } of cluster.nodes) registerTlsEndpoint(endpoint, tls.client);
  const endpoints = cluster.nodes.map(({ endpoint }) => endpoint);
  const tlsWriter = new ContinuousWriter(endpoints, 50, '/over-tls/');
  onTestFinished(() => tlsWriter.stop());
  for (const node of cluster.nodes) {
    await restartAt(node, '--tls-migration', 'switch');
    await waitUntilListed(cluster, (one) => one.clientUrls.join().startsWith('https:'), [node]);
    await waitForTls(new EtcdGateway(node.endpoint));
    await tlsWriter.hasWritten(1);
    // No member serves TLS clients until the first one has switched.
    if (node === first) tlsWriter.failedRequests.length = 0;
  }
  await waitForWarning(first, /switched to peer TLS\. Clients can still use plain HTTP/);
  // These are two rounds of restarts, and one more restart of the first node.
  await expectNoDisruption({ leaderChanges: expect.toBeOneOf([2, 3, 4, 5, 6]) });
  await plainWriter.stop();

  await tlsWriter.hasWritten(5);
  expect(tlsWriter.failedRequests).toEqual([]);
  // A leader that restarts first can only hand over to a member that has yet to restart.
  const leaderChanges = (await first.report()).leader === first.name ? 2 : 1;
  const expectNoTlsDisruption = await watchForDisruption(cluster, tlsWriter);
  for (const node of cluster.nodes) {
    await restartAt(node);
    await waitUntil(
      async () => {
        const { members } = await new EtcdGateway(node.endpoint).members({ linearizable: true });
        return peerSchemes(members.find(({ name }) => name === node.name)) === 'https';
      },
      {
        what: `${node.name} is reached over TLS only`,
        withinMs: 30_000,
        explain: explain(cluster),
      },
    );
  }
  await waitUntil(() => cluster.nodes.every((node) => !existsSync(migrationFileOf(node))), {
    what: 'every node has finished the migration',
    withinMs: 20_000,
    explain: explain(cluster),
  });
  expect((await first.report()).warnings.join()).not.toMatch(/TLS migration/);
  await expect(first.gateway.status()).rejects.toThrow();

  await expectNoTlsDisruption({ leaderChanges });
  for (const gateway of tlsGateways()) {
    expect(await plainWriter.assertAllAcknowledged(gateway)).toBeGreaterThan(100);
    expect(await tlsWriter.assertAllAcknowledged(gateway)).toBeGreaterThan(100);
  }
  await expectEqualData(tlsGateways().map((gateway) => ({ gateway })));
  expect([...recorder.clusterIds]).toEqual([before.clusterId]);
  expect([...recorder.memberIds].sort()).toEqual(before.members.map(({ id }) => id).sort());
});

/** This test uses etcd's JSON gateway, also over TLS. */
function gatewayFlags({ client: { certificate, key } }: ClusterTls): readonly string[] {
  const own = `--client-cert-file=${certificate} --client-key-file=${key}`;
  return [`${stableLeader} --enable-grpc-gateway=true ${own}`];
}

function peerSchemes(member: Member | undefined): string {
  return (member?.peerUrls ?? []).map((url) => new URL(url).protocol.slice(0, -1)).join();
}

/**
 * Waits until each node's own member matches. It asks over plain HTTP, which etcd still serves in
 * the earlier steps.
 */
async function waitUntilListed(
  cluster: TestCluster,
  predicate: (member: Member) => boolean,
  nodes: readonly TestNode[],
): Promise<void> {
  await waitUntil(
    async () => {
      const lists = await Promise.all(
        nodes.map(async (node) => {
          const { members } = await node.gateway.members({ linearizable: true });
          return members.find(({ name }) => name === node.name);
        }),
      );
      return lists.every((member) => member !== undefined && predicate(member));
    },
    {
      what: `the member list shows the expected URLs for ${nodes.map(({ name }) => name)}`,
      withinMs: 30_000,
      explain: explain(cluster),
    },
  );
}

async function waitForTls(gateway: EtcdGateway): Promise<void> {
  await waitUntil(() => gateway.readLinearizably().then(() => true), {
    what: `${gateway.endpoint} answers over TLS`,
    withinMs: 20_000,
  });
}

async function waitForWarning(node: TestNode, pattern: RegExp): Promise<void> {
  await waitUntil(async () => pattern.test((await node.report()).warnings.join('\n')), {
    what: `the status of ${node.name} matches ${pattern}`,
    withinMs: 20_000,
    explain: () => node.explain(),
  });
}

function migrationFileOf(node: TestNode): string {
  return join(node.dataDir, 'e2d', 'tls-migration.json');
}

function explain(cluster: TestCluster): () => Promise<string> {
  return () => cluster.explain();
}
