import { execFileSync } from 'node:child_process';
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { additionsPrefixOf } from '../../../../src/adapters/etcd/e2d-keys/keys.ts';
import { TestCluster } from '../../../support/cluster.ts';
import { clientPairs } from '../../../support/keyspace.ts';
import { awaitRemedies } from '../../../support/remedies.ts';
import { fileTestStore } from '../../../support/shelf.ts';
import { fillAndSnapshot, loseAll } from '../../../support/total-loss.ts';

test('S28: a node that was added too often joins once the hour has passed', async () => {
  const cluster = new TestCluster({ size: 3 });
  onTestFinished(() => cluster.destroy());
  await cluster.startHealthy();
  const [first, , third] = cluster.nodes;
  await Promise.all(cluster.nodes.map((node) => node.isSettled()));
  const left = await third.run('node', 'leave', '--yes', '--wait');
  expect(left, left.stderr).toMatchObject({ code: 0 });
  await third.killBoth();

  const etcdctl = (...args: string[]) =>
    execFileSync(
      join(process.env['E2D_ETCD_BIN_DIR'], 'etcdctl'),
      ['--endpoints', first.endpoint, '--command-timeout', '60s', ...args],
      { encoding: 'utf8' },
    );
  const newNode = cluster.addNode();
  const [, leaseId] = etcdctl('lease', 'grant', '3600').split(' ');
  for (let attempt = 0; attempt < 12; attempt += 1) {
    etcdctl('put', '--lease', leaseId, `${additionsPrefixOf(newNode.peerUrl)}${attempt}`, 'failed');
  }
  newNode.start();
  const [remedy] = await awaitRemedies(newNode, 'joining.capped');
  expect(remedy).toMatchObject({ action: 'fix-cause', text: expect.stringMatching(/in an hour/) });

  etcdctl('lease', 'revoke', leaseId);
  // The restart avoids waiting a minute for its next attempt.
  await newNode.killE2d();
  newNode.start();
  await cluster.isHealthy(cluster.nodes.filter((node) => node !== third));
});

test('S28: when every snapshot is lost, a reset and a new store give an empty cluster', async () => {
  const [lost, empty] = [fileTestStore(), fileTestStore()];
  onTestFinished(lost.remove);
  onTestFinished(empty.remove);
  const cluster = new TestCluster({ size: 1 });
  onTestFinished(() => cluster.destroy());
  const node = cluster.node(0);
  node.start(...lost.shelf.flags);
  await cluster.isHealthy();
  const filled = await fillAndSnapshot(cluster, lost.shelf, 5);
  await node.hasRecorded('a snapshot', ({ store }) => store?.newest !== undefined);
  await node.hasRecorded('its lineage', ({ reach }) => reach?.lineage === filled.lineage);
  await loseAll(cluster, lost.shelf, filled);
  for (const { id } of await lost.shelf.snapshots()) {
    rmSync(join(lost.directory, id), { recursive: true });
  }

  node.start(...lost.shelf.flags);
  const remedies = await awaitRemedies(node, 'deciding', /is missing or truncated/);
  expect(remedies.at(-1)).toMatchObject({ action: 'replace-backup-store' });
  await node.stop();
  const reset = await node.runWithMarkers('reset', '--yes', '--lineage', filled.lineage);
  expect(reset, reset.stderr).toMatchObject({ code: 0 });
  node.start(...empty.shelf.flags);
  await cluster.isHealthy();
  expect(await clientPairs(node.endpoint)).toEqual([]);
  expect((await empty.shelf.hasSnapshot(0)).lineage).not.toBe(filled.lineage);
});
