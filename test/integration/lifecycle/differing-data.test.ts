import { afterEach, beforeEach, expect, test } from 'vitest';
import { TestCluster } from '../../support/cluster.ts';
import { type ClusterMonitors, expectNothingLost } from '../../support/cluster-assertions.ts';
import {
  comparesAtStart,
  corruptibleEntry,
  corruptValueSilently,
} from '../../support/spoiled-data.ts';
import { hasFeatureGates, runsEtcd34 } from '../../support/tested-etcd.ts';
import { waitUntil } from '../../support/wait-until.ts';

/**
 * After an orderly exit, the compaction check finds the damage. etcd 3.4 lacks it, so there the
 * periodic check does, and the initial check must not stop the member first.
 */
const checks = runsEtcd34
  ? '--experimental-initial-corrupt-check=false --experimental-corrupt-check-time=5s'
  : `--auto-compaction-retention=5s --${hasFeatureGates ? '' : 'experimental-'}compact-hash-check-time=2s`;

let cluster: TestCluster;
let witnesses: ClusterMonitors;

beforeEach(async () => {
  cluster = new TestCluster({ size: 3, flags: ['--etcd-extra-args', checks] });
  await cluster.startHealthy();
  await Promise.all(cluster.nodes.map((node) => node.isSettled()));
  witnesses = { writer: cluster.writer(), recorder: cluster.recorder() };
  await cluster.node(0).gateway.put(corruptibleEntry.key, corruptibleEntry.value);
  await witnesses.writer.hasWritten(50);
});

afterEach(() => cluster.destroy());

test('a member whose data differs is named, and an operator can replace it', async () => {
  const corruptNode = await cluster.follower();
  const healthyNode = cluster.nodes.find((node) => node !== corruptNode)!;
  // S36: the data is compared after a crash, and not after an orderly exit.
  await corruptNode.killBoth();
  corruptNode.start();
  await cluster.isHealthy();
  await corruptNode.isSettled();
  expect(await comparesAtStart(corruptNode)).toBe(!runsEtcd34);
  await corruptNode.stop();
  await corruptValueSilently(corruptNode);
  corruptNode.start();
  expect(await comparesAtStart(corruptNode)).toBe(false);

  // Another node names the member in its status and in its log.
  const warningPattern = new RegExp(
    `the data of ${corruptNode.name} differs from the majority`,
    'i',
  );
  await waitUntil(
    async () => (await healthyNode.report()).warnings.some((one) => warningPattern.test(one)),
    {
      what: 'a warning names the member whose data differs',
      withinMs: 60_000,
      explain: () => cluster.explain(),
    },
  );
  await healthyNode.hasLogged(warningPattern, 5_000);
  const check = await healthyNode.run('etcd', 'check');
  expect(check).toMatchObject({
    code: 1,
    stdout: expect.stringMatching(/corrupt alarm is active/),
  });
  expect(check.stdout).toContain(`The data on ${corruptNode.name} differs from the majority`);

  // Replacing a member that agrees with the majority is refused.
  const refused = await corruptNode.run('node', 'replace', healthyNode.name ?? '', '--yes');
  expect(refused).toMatchObject({ code: 1, stderr: expect.stringContaining('--despite-majority') });

  const replaced = await healthyNode.run('node', 'replace', corruptNode.name ?? '', '--yes');
  expect(replaced).toMatchObject({ code: 0, stderr: '' });
  expect(replaced.stdout).toMatch(/reads from it may return wrong data/);
  expect(replaced.stdout).toContain('until its node has rejoined');
  await witnesses.writer.hasWritten(50);
  await expectNothingLost(cluster, witnesses);
  expect(await corruptNode.movedAside()).toHaveLength(1);
  const [found] = await corruptNode.gateway.list(corruptibleEntry.key);
  expect(found?.value).toBe(corruptibleEntry.value);
  const after = await healthyNode.run('etcd', 'check', '--json');
  expect(JSON.parse(after.stdout)).toMatchObject({ alarms: [], data: { kind: 'same' } });
});
