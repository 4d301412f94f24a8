import { expect, onTestFinished, test } from 'vitest';
import { stableLeader, TestCluster } from '../../support/cluster.ts';
import { damageValue } from '../../support/damage-value.ts';
import { putKey } from '../../support/keyspace.ts';
import { fileTestStore } from '../../support/shelf.ts';
import type { TestNode } from '../../support/test-node.ts';
import { staysTrue, waitUntil } from '../../support/wait-until.ts';

const [correct, wrong] = ['1000 euros', '9000 euros'];

/** Crashes a follower that does not write the backup, so that it starts with the initial check. */
async function crashedFollower() {
  const { shelf } = fileTestStore();
  // Before its first Raft snapshot, etcd knows no peers to compare its data with.
  const etcdFlags = `${stableLeader} --snapshot-count=20`;
  const flags = [
    '--backup-delay=1s',
    '--snapshot-verify-interval=off',
    '--health-check-timeout=5m',
  ];
  const cluster = new TestCluster({ size: 3, flags: [...shelf.access, ...flags, etcdFlags] });
  onTestFinished(() => cluster.destroy());
  await cluster.startHealthy();
  const until = (what: string, condition: () => Promise<boolean>) =>
    waitUntil(condition, { what, withinMs: 90_000, explain: () => cluster.explain() });
  const leader = await cluster.leader();
  await putKey(leader.gateway, 'balance', correct);
  for (let count = 0; count < 50; count += 1) await putKey(leader.gateway, 'filler', `${count}`);
  const revision = await putKey(leader.gateway, 'last', 'written');
  await until('the backup is verified', async () => {
    const { snapshots } = await (await cluster.backupWriter()).report();
    return (snapshots?.health?.verifiedRevision ?? 0) >= revision;
  });
  const busy = [leader, await cluster.backupWriter()];
  const crashed = cluster.nodes.find((node) => !busy.includes(node)) ?? expect.unreachable();
  await crashed.killBoth();
  const balances = () => Promise.all(cluster.nodes.map(balanceOn));
  return { cluster, crashed, until, balances };
}

async function balanceOn({ gateway }: TestNode) {
  return (await gateway.list('balance'))[0]?.value;
}

test('S38: a member that both the majority and the backup contradict is replaced automatically', async () => {
  const { cluster, crashed, until, balances } = await crashedFollower();
  await damageValue(crashed.dataDir, correct, wrong);
  crashed.start();
  await until(
    'the damaged data is moved aside',
    async () => (await crashed.movedAside()).length === 1,
  );
  await cluster.isHealthy();
  expect(await balances()).toEqual([correct, correct, correct]);
});

test('S38: two members with the same damage do not replace the intact one', async () => {
  const { cluster, crashed: intact, until, balances } = await crashedFollower();
  const damaged = cluster.nodes.filter((node) => node !== intact);
  // Nothing tells these from a damaged leader and a copy that has restarted.
  for (const { dataDir } of damaged) await damageValue(dataDir, correct, wrong);
  intact.start();
  await intact.hasLogged(/majority may be copies of one damaged member/, 90_000);
  await staysTrue(async () => expect(await intact.movedAside()).toEqual([]), { forMs: 3_000 });

  // These are the steps of the runbook.
  const succeeds = async (...args: string[]) => {
    await cluster.isHealthy();
    const { code, stdout, stderr } = await intact.run(...args);
    expect(code, stdout + stderr).toBe(0);
  };
  await succeeds('switchover', '--to', intact.name ?? '');
  for (const node of damaged) {
    await succeeds('node', 'replace', node.name ?? '', '--despite-majority', '--yes');
    await until(`${node.name} has left`, async () => (await node.movedAside()).length === 1);
  }
  await cluster.isHealthy();
  expect(await balances()).toEqual([correct, correct, correct]);
  expect(await intact.movedAside()).toEqual([]);
});
