import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { createEtcdEndpoint } from '../../../src/adapters/etcd/client/create-endpoint.ts';
import { stableLeader, TestCluster } from '../../support/cluster.ts';
import { damageValue } from '../../support/damage-value.ts';
import { followSteps, stepsAfter } from '../../support/follow-check.ts';
import { putKey } from '../../support/keyspace.ts';
import { fileTestStore } from '../../support/shelf.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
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

  // Nothing has noticed this damage yet.
  await damageValue(crashed.dataDir, correct, wrong);
  const file = join(cluster.directory, 'copy.db');
  const saved = await crashed.run('snapshot', 'save', '--output', file);
  expect(saved, saved.code === 0 ? '' : await cluster.explain()).toMatchObject({
    code: 0,
    stderr: expect.stringContaining('S38'),
  });
  expect((await readFile(file)).includes(wrong)).toBe(false);
  const check = await crashed.run('etcd', 'check');
  expect(check.stdout).toContain(`The data on ${crashed.name} differs from the backup`);
  expect(check.stdout).toMatch(/^balance +value/m);
  expect(check.stdout + check.stderr).not.toContain('euros');
  expect((await crashed.report()).snapshots?.health?.damagedMembers).toEqual([crashed.name]);
  await followSteps(stepsAfter('To repair it', check.stdout));
  await cluster.isHealthy();
  expect(await balances()).toEqual([correct, correct, correct]);

  // S36: the backup lacks the latest writes, but no member is hashed for them.
  const writer = cluster.writer();
  await writer.hasWritten(20);
  const busy = await crashed.run('etcd', 'check');
  await writer.stop();
  expect(busy.stdout).toMatch(/All members have the same data .*, and agree with the backup/);
  expect(busy.stderr).not.toContain('hashes');

  const empty = ['--snapshot-backup-url', `file://${temporaryDirectory()}`];
  const { stderr } = await crashed.run('etcd', 'check', ...empty);
  expect(stderr).toContain('the members are only compared with each other');
  expect(stderr).toContain('Each may pause its writes while it hashes');

  // etcd's alarm may be about an old revision, which only the hashes cover.
  const etcd = createEtcdEndpoint(`http://${crashed.endpoint}`, {});
  onTestFinished(() => etcd.close());
  await etcd.raise({ memberId: (await etcd.status()).memberId, kind: 'corrupt' });
  expect((await crashed.run('etcd', 'check')).stderr).toContain('while it hashes');
});

test('S38: two members with the same damage do not replace the intact one', async () => {
  const { cluster, crashed: intact, balances } = await crashedFollower();
  const damaged = cluster.nodes.filter((node) => node !== intact);
  // Nothing tells these from a damaged leader and a copy that has restarted.
  for (const { dataDir } of damaged) await damageValue(dataDir, correct, wrong);
  intact.start();
  await intact.hasLogged(/majority may be copies of one damaged member/, 90_000);
  await staysTrue(async () => expect(await intact.movedAside()).toEqual([]), { forMs: 3_000 });

  await cluster.isHealthy();
  const { code, stdout, stderr } = await intact.run('etcd', 'check', '--values');
  expect(code, stdout + stderr).toBe(1);
  expect(stdout).toMatch(/^balance +value [AB], revision \d+ +value [AB]/m);
  for (const value of [correct, wrong]) expect(stdout).toContain(value);
  expect((await intact.report()).snapshots?.health?.isDisputed).toBe(true);

  const steps = stepsAfter(`If the data of ${intact.name} is correct`, stdout);
  await expect(followSteps(steps.slice(-1))).rejects.toThrow(`${intact.name} differs from it`);
  const [earlier = ''] = /\S+@latest/.exec((await intact.report()).warnings.join()) ?? [];
  const write = await intact.run('snapshot', 'restore-keys', 'balance', '--at', earlier, '--yes');
  expect(write).toMatchObject({ code: 1, stderr: expect.stringContaining('another version') });

  // The steps stay valid if etcd notices the difference too, and blames the intact member.
  const etcd = createEtcdEndpoint(`http://${intact.endpoint}`, {});
  onTestFinished(() => etcd.close());
  await etcd.raise({ memberId: (await etcd.status()).memberId, kind: 'corrupt' });
  const again = await intact.run('etcd', 'check');
  expect(stepsAfter(`If the data of ${intact.name} is correct`, again.stdout)).toEqual(steps);
  await followSteps(steps);
  const { snapshots, warnings } = await intact.report();
  expect(snapshots?.health?.isDisputed).toBeUndefined();
  expect(warnings.join()).not.toMatch(/rule S38|rolled back/);
  // A snapshot may have failed while its member was leaving.
  await expect.poll(async () => (await intact.report()).warnings.join()).not.toContain('S38');
  await cluster.isHealthy();
  expect(await balances()).toEqual([correct, correct, correct]);
  expect(await intact.movedAside()).toEqual([]);
});
