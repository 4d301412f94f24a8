import { execFileSync } from 'node:child_process';
import { open } from 'node:fs/promises';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { lockedDatabaseOf } from '../../../src/adapters/etcd/process/database-lock.ts';
import { TestCluster } from '../../support/cluster.ts';
import {
  type ClusterMonitors,
  expectNoMembershipChange,
  expectNothingLost,
} from '../../support/cluster-assertions.ts';
import type { HealthyView } from '../../support/healthy-view.ts';
import type { TestNode } from '../../support/test-node.ts';

/** The tests run in order on one node. */
describe('a single node', () => {
  let cluster: TestCluster;
  let node: TestNode;
  let before: HealthyView;
  let witnesses: ClusterMonitors;

  beforeAll(async () => {
    cluster = new TestCluster({ size: 1 });
    node = cluster.node(0);
    before = await cluster.startHealthy();
    await node.isSettled();
    witnesses = { writer: cluster.writer(), recorder: cluster.recorder() };
    await witnesses.writer.hasWritten(50);
  });

  afterAll(() => cluster.destroy());

  async function expectUnchanged(): Promise<void> {
    await expectNothingLost(cluster, witnesses);
    expectNoMembershipChange(before, witnesses.recorder);
    expect(await node.movedAside()).toEqual([]);
  }

  test('is adopted after kill -9 of e2d without an interruption', async () => {
    const { etcdPid } = node;
    await node.killE2d();
    await witnesses.writer.hasWritten(50);
    node.start();
    await node.isSettled();
    await expectUnchanged();
    expect(node.etcdPid).toBe(etcdPid);
    expect(witnesses.writer.failedAttempts).toEqual([]);
  });

  test('restarts its etcd only after confirmation, because that interrupts writes', async () => {
    const { etcdPid } = node;
    const unconfirmed = await node.run('restart');
    expect(unconfirmed.stderr).toContain('Cannot ask for confirmation without a terminal');
    expect(node.etcdPid).toBe(etcdPid);
    const restarted = await node.run('restart', '--yes', '--wait');
    expect(restarted, restarted.stderr).toMatchObject({ code: 0 });
    await expectUnchanged();
    expect(node.etcdPid).not.toBe(etcdPid);
  });

  test('restarts etcd after kill -9 of etcd', async () => {
    await node.killEtcd();
    await expectUnchanged();
  });

  test('keeps every acknowledged write through a power loss', async () => {
    for (const _round of [1, 2, 3]) {
      await node.killBoth();
      node.start();
      await expectUnchanged();
    }
  });

  test('stops gracefully with exit code 0, and restarts with its data', async () => {
    expect(await node.stop()).toEqual({ code: 0, signal: null });
    expect(node.etcdPids).toEqual([]);
    node.start();
    await expectUnchanged();
  });

  test('names a lock on its database, and starts once that is released', async () => {
    expect(lockedDatabaseOf(node.etcdPid)).toBeNull();
    await node.killBoth();
    const path = `${node.dataDir}/member/snap/db`;
    const database = await open(path);
    try {
      // The lock belongs to the open file, so it outlives flock.
      execFileSync('flock', ['--wait', '30', '0'], { stdio: [database.fd] });
      node.start();
      await node.hasLogged(/another process has locked its database/, 30_000);
      expect((await node.report()).waitingFor?.sentence).toContain(`locked its database ${path}`);
    } finally {
      await database.close();
    }
    await expectUnchanged();
  });
});
