import { expect, onTestFinished, test } from 'vitest';
import type { Peer, PinnedSnapshot } from '../../../../machines/facts.ts';
import { planStep, proposalOf } from '../../../../machines/lifecycle/plan.ts';
import type { Announcement } from '../../../../machines/node/announcement.ts';
import { createGossip } from '../../../../src/adapters/gossip/gossip.ts';
import {
  decodeAnnouncement,
  encodeAnnouncement,
} from '../../../../src/cluster/peers/announcement-codec.ts';
import { TestCluster } from '../../../support/cluster.ts';
import { expectEqualData } from '../../../support/cluster-assertions.ts';
import { LoopbackBlock } from '../../../support/loopback.ts';
import {
  appPairs,
  expectIdentity,
  identityOf,
  prepareRollbackHistory,
  type RollbackHistory,
  rollbackRequestFor,
} from '../../../support/recovery.ts';
import { fileTestStore } from '../../../support/shelf.ts';
import { waitUntil } from '../../../support/wait-until.ts';

/** A node that can gossip but cannot write to etcd. Its node ID sorts first. */
function forgedAnnouncement(host: string, lineage: string): Announcement {
  return {
    nodeId: '000000000000',
    name: 'stranger',
    requiredSize: 3,
    lineage,
    peerUrl: `http://${host}:2380`,
    clientUrl: `http://${host}:2379`,
    status: 'running',
    data: 'readable',
    clusterId: null,
    plan: null,
    unreachable: [],
    etcdVersion: '3.6.0',
    e2dVersion: '1.0.0',
  };
}

/** Returns what a coordinator announces after a rollback request. */
function withProposal(
  self: Announcement,
  peers: readonly Peer[],
  history: RollbackHistory,
): Announcement {
  const choice: PinnedSnapshot = {
    id: history.snapshot.id,
    revision: history.snapshot.revision,
    replaces: history.lineage,
    sha256: history.snapshot.content.sha256,
  };
  const { withstands: _, ...known } = self;
  const step = planStep({
    identity: { ...known, memberId: null, plan: null },
    peers,
    nonce: '0011223344556677.0',
    restore: { choice, hasFetched: false, order: rollbackRequestFor(history) },
  });
  if (step.kind !== 'acknowledge') throw new Error(`no plan, but ${JSON.stringify(step)}`);
  const vote = { id: step.plan.id, stage: 'acknowledged' as const };
  return { ...self, plan: { ...vote, proposal: proposalOf(step.plan) } };
}

test('a node with only gossip access cannot roll back the cluster', async () => {
  const { shelf, remove } = fileTestStore();
  onTestFinished(remove);
  const cluster = new TestCluster({ size: 3, flags: shelf.flags });
  onTestFinished(() => cluster.destroy());
  await cluster.startHealthy();
  const history = await prepareRollbackHistory(cluster, shelf);
  const etcdPids = cluster.nodes.map((node) => node.etcdPid);
  const writer = cluster.writer();

  const host = new LoopbackBlock().next();
  const self = forgedAnnouncement(host, history.lineage);
  const gossip = createGossip({
    name: 'stranger',
    bind: { addr: host, port: 7980 },
    bootstrap: cluster.nodes.map((node) => `${node.host}:7980`),
    meta: encodeAnnouncement(self) ?? new Uint8Array(),
  });
  onTestFinished(() => gossip.stop());
  await gossip.start();
  const peers = () =>
    [...gossip.view().members.values()].flatMap(({ isSelf, meta, state }): Peer[] => {
      const announced = isSelf ? null : decodeAnnouncement(meta);
      return announced === null ? [] : [{ ...announced, liveness: state }];
    });
  await waitUntil(() => peers().filter(({ status }) => status === 'running').length === 3, {
    what: 'the stranger knows all nodes',
    withinMs: 20_000,
  });
  gossip.setMetadata(encodeAnnouncement(withProposal(self, peers(), history)) ?? new Uint8Array());

  await waitUntil(() => cluster.nodes.filter((node) => refusal.test(node.log)).length === 2, {
    what: 'both nodes in the plan refuse it',
    withinMs: 30_000,
    explain: () => cluster.explain(),
  });
  await writer.hasWritten(50);
  for (const node of cluster.nodes) {
    expect((await identityOf(node)).plan).toBeNull();
    expect(node.log).not.toMatch(/acknowledge\W+step of restore plan/);
  }
  expect(cluster.nodes.map((node) => node.etcdPid)).toEqual(etcdPids);

  // All nodes continue their duties: a dead etcd is restarted, and snapshots are taken.
  const refusingNodes = cluster.nodes.filter((node) => refusal.test(node.log));
  for (const node of refusingNodes) {
    const { warnings } = await node.isInState(/^active\.running/);
    expect(warnings.join()).toMatch(/ignoring .* rollback request that stranger sent by gossip/);
    await node.killEtcd();
    await cluster.isHealthy();
  }
  const revision = await cluster.node(0).gateway.put('/app/after', 'the claim', 5_000);
  await shelf.hasSnapshot(revision, { lineage: history.lineage });

  await gossip.leave(2_000);
  await gossip.stop();
  await Promise.all(cluster.nodes.map((node) => node.isSettled()));
  await cluster.isHealthy();
  await writer.hasWritten(10);
  for (const node of cluster.nodes) {
    await writer.assertAllAcknowledged(node.gateway);
    expect(await appPairs(node.endpoint)).toContainEqual(['/app/later', 'too late']);
    expect(await node.movedAside()).toEqual([]);
    await expectIdentity(node, history.lineage);
  }
  await expectEqualData(cluster.nodes);
});

const refusal = /askForOrder.*but the cluster has no matching restore request/;
