import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest';
import type { StatusReport } from '../../../machines/status-report.ts';
import { nothingToDo } from '../../../src/node/reports/health.ts';
import { TestCluster } from '../../support/cluster.ts';
import { canSlowDisks, delaySyncs } from '../../support/etcd-launcher.ts';
import { cacheDir, etcd35 } from '../../support/etcd-versions.ts';
import type { TestNode } from '../../support/test-node.ts';
import { waitUntil } from '../../support/wait-until.ts';

const etcdctlPath = join(process.env['E2D_ETCD_BIN_DIR'] ?? '', 'etcdctl');

function etcdctl(node: TestNode, ...args: readonly string[]) {
  const options = ['--endpoints', node.endpoint, '--command-timeout', '30s'];
  return promisify(execFile)(etcdctlPath, [...options, ...args]);
}

function waitForReport(node: TestNode, what: string, predicate: (report: StatusReport) => boolean) {
  const probe = async () => {
    const report = await node.report();
    return predicate(report) && report;
  };
  const explain = async () => JSON.stringify(await node.report());
  return waitUntil(probe, { what: `${node.name} reports ${what}`, withinMs: 150_000, explain });
}

function waitForWarning(node: TestNode, pattern: RegExp) {
  return waitForReport(node, `${pattern}`, ({ warnings }) => warnings.some((w) => pattern.test(w)));
}

describe('status names the root cause', () => {
  let cluster: TestCluster;

  beforeAll(async () => {
    // This version rejects even a status request without credentials.
    vi.stubEnv('E2D_ETCD_BIN_DIR', '');
    const flags = ['--etcd-version', etcd35, '--etcd-cache-dir', cacheDir];
    cluster = new TestCluster({ size: 3, flags });
    await cluster.startHealthy();
    await Promise.all(cluster.nodes.map((node) => node.isSettled()));
  });

  afterAll(async () => {
    await cluster.destroy();
    vi.unstubAllEnvs();
  });

  test('of a crash loop, even if etcd serves after each start', async () => {
    const [node, other] = [cluster.node(0), cluster.node(1)];
    for (let crashes = 1; crashes <= 3; crashes += 1) {
      await node.killEtcd();
      await waitForReport(node, `a restart after crash ${crashes}`, ({ etcd, quorum }) => {
        const serves = etcd.state === 'healthy' && quorum.state === 'held';
        return serves && etcd.crashes?.total === crashes;
      });
    }
    const { code, stdout } = await node.run('status', '--wait');
    expect(code, stdout).toBe(0);
    expect(stdout).toContain('crash loop: it exited 3 times');
    expect((await node.report()).next).not.toBe(nothingToDo);
    expect((await node.run('metrics')).stdout).toMatch(/^e2d_etcd_crashes_total\S* 3$/m);
    await waitForWarning(other, /^etcd on n1 is in a crash loop/);
  });

  test('of frequent elections', async () => {
    const node = cluster.node(1);
    await waitForReport(node, 'its own metrics', ({ memberMetrics = [] }) =>
      memberMetrics.some(({ name }) => name === node.name),
    );
    const moveLeader = async () => {
      const [leader, follower] = [await cluster.leader(), await cluster.follower()];
      const { etcd } = await follower.report();
      return etcdctl(leader, 'move-leader', etcd.memberId ?? '');
    };
    for (let moves = 0; moves < 5; moves += 1) {
      await waitUntil(moveLeader, { what: 'leadership moves', withinMs: 60_000 });
    }
    await waitForWarning(node, /frequent elections: this member saw \d+ leader changes/);
  });

  test.runIf(canSlowDisks())('of a slow disk, on every node', async () => {
    const slow = await cluster.leader();
    const writer = cluster.writer();
    onTestFinished(() => writer.stop());
    onTestFinished(await delaySyncs(slow.etcdPid, 800));
    const warningPattern = new RegExp(
      `^the disk of ${slow.name} is slow: .* \\d+ of \\d+ WAL fsyncs took over 256 ms \\(mean \\d+ ms`,
    );
    for (const node of cluster.nodes) await waitForWarning(node, warningPattern);
    await slow.hasLogged(/"news":"disk\.slow"/, 60_000);
  });

  test('of rejected credentials', async () => {
    const node = cluster.node(1);
    await cluster.isHealthy();
    await etcdctl(node, 'user', 'add', 'root:secret');
    await etcdctl(node, 'auth', 'enable');
    await waitForReport(node, 'the rejection', ({ etcd }) => etcd.state === 'unhealthy');
    await waitForWarning(node, /lacks valid credentials/);
    const statusText = async () => {
      const { stdout } = await node.run('status');
      return stdout.includes('lacks valid credentials') && stdout;
    };
    const text = await waitUntil(statusText, {
      what: 'status reports the missing credentials',
      withinMs: 60_000,
    });
    expect(text).toContain('--etcd-password-file');
    expect(text).not.toMatch(/unhealthy|bring etcd into service/);

    await etcdctl(node, '--user', 'root:secret', 'auth', 'disable');
    await waitForReport(node, 'access', ({ etcd }) => etcd.accessDenied === false);
    expect(await node.run('status', '--wait')).toMatchObject({ code: 0 });
  });
});
