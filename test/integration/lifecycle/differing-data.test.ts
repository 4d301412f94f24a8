import { afterEach, beforeEach, expect, test } from 'vitest';
import { TestCluster } from '../../support/cluster.ts';
import { expectNothingLost, type Witnesses } from '../../support/cluster-assertions.ts';
import { precious, spoil } from '../../support/spoiled-data.ts';
import { waitUntil } from '../../support/wait-until.ts';

/**
 * The initial check would stop a member from serving corrupt data. The periodic check detects it
 * instead.
 */
const checks = '--experimental-initial-corrupt-check=false --experimental-corrupt-check-time=5s';

let cluster: TestCluster;
let witnesses: Witnesses;

beforeEach(async () => {
  cluster = new TestCluster({ size: 3, flags: ['--etcd-extra-args', checks] });
  await cluster.startHealthy();
  await Promise.all(cluster.nodes.map((node) => node.isSettled()));
  witnesses = { writer: cluster.writer(), recorder: cluster.recorder() };
  await cluster.node(0).gateway.put(precious.key, precious.value);
  await witnesses.writer.hasWritten(50);
});

afterEach(() => cluster.destroy());

test('a member whose data differs is named, and an operator can replace it', async () => {
  const odd = await cluster.follower();
  const sound = cluster.nodes.find((node) => node !== odd)!;
  await odd.stop();
  await spoil(odd);
  odd.start();

  // Another node names the member in its status and in its log.
  const named = new RegExp(`the data of ${odd.name} differs from the majority`, 'i');
  await waitUntil(async () => (await sound.report()).warnings.some((one) => named.test(one)), {
    what: 'a warning names the member whose data differs',
    withinMs: 60_000,
    explain: () => cluster.explain(),
  });
  await sound.hasLogged(named, 5_000);
  const check = await sound.run('etcd', 'check');
  expect(check).toMatchObject({
    code: 1,
    stdout: expect.stringMatching(/corrupt alarm is active/),
  });
  expect(check.stdout).toContain(`The data on ${odd.name} differs from the majority`);

  // Replacing a member that agrees with the majority is refused.
  const refused = await odd.run('node', 'replace', sound.name ?? '', '--yes');
  expect(refused).toMatchObject({ code: 1, stderr: expect.stringContaining('--despite-majority') });

  const replaced = await sound.run('node', 'replace', odd.name ?? '', '--yes');
  expect(replaced).toMatchObject({ code: 0, stderr: '' });
  expect(replaced.stdout).toMatch(/reads from it may return wrong data/);
  await witnesses.writer.hasWritten(50);
  await expectNothingLost(cluster, witnesses);
  expect(await odd.movedAside()).toHaveLength(1);
  const [found] = await odd.gateway.list(precious.key);
  expect(found?.value).toBe(precious.value);
  const after = await sound.run('etcd', 'check', '--json');
  expect(JSON.parse(after.stdout)).toMatchObject({ alarms: [], data: { kind: 'same' } });
});
