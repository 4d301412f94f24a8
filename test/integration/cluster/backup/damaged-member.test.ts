import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import type { BackupHealthReport } from '../../../../machines/status-report.ts';
import { callE2d } from '../../../support/call-e2d.ts';
import { stableLeader, TestCluster } from '../../../support/cluster.ts';
import { damageValue } from '../../../support/damage-value.ts';
import { followSteps, stepsAfter } from '../../../support/follow-check.ts';
import { clientPairs, putKey } from '../../../support/keyspace.ts';
import { fileTestStore } from '../../../support/shelf.ts';
import { presumeLost } from '../../../support/snapshot-library.ts';
import type { TestNode } from '../../../support/test-node.ts';
import { runsEtcd34 } from '../../../support/tested-etcd.ts';
import { waitUntil } from '../../../support/wait-until.ts';

const [correct, wrong] = ['1000 euros', '9000 euros'];
const flags = [
  ...['--backup-delay', '1s', '--snapshot-interval', '2s', '--snapshot-verify-interval', 'off'],
  ...['--health-check-timeout', '5m', ...presumeLost],
];

async function backedUpCluster(size: number) {
  const { shelf } = fileTestStore();
  const election = size > 1 ? [stableLeader] : [];
  const cluster = new TestCluster({ size, flags: [...shelf.access, ...flags, ...election] });
  onTestFinished(() => cluster.destroy());
  await cluster.startHealthy();
  const written: Record<string, string> = {};
  const reportWith = (node: TestNode | null, isWanted: (health: BackupHealthReport) => unknown) =>
    waitUntil(
      async () => {
        const report = await (node ?? (await cluster.backupWriter())).report();
        return report.snapshots?.health && isWanted(report.snapshots.health) ? report : null;
      },
      {
        what: `${node?.name ?? 'the writer'} reports ${isWanted}`,
        withinMs: 60_000,
        explain: () => cluster.explain(),
      },
    );
  /** Returns once the writer calls the key backed up. */
  const write = async (key: string, value = 'written') => {
    const leader = await cluster.leader();
    const revision = await putKey(leader.gateway, key, value);
    written[key] = value;
    return reportWith(null, (health) => (health.verifiedRevision ?? 0) >= revision);
  };
  const loseAllDisks = async () => {
    await Promise.all(cluster.nodes.map((node) => node.killBoth()));
    await Promise.all(cluster.nodes.map((node) => node.loseDisk()));
    cluster.start();
  };
  await write('first');
  await write('balance', correct);
  return { cluster, shelf, written, write, reportWith, loseAllDisks };
}

async function succeeds(node: TestNode, ...args: string[]): Promise<string> {
  const { code, stdout, stderr } = await node.run(...args);
  expect(code, stdout + stderr).toBe(0);
  return stdout + stderr;
}

const acceptedIn = (warning: string) => /--accept ([^\s"]+)/.exec(warning)?.[1] ?? '';

async function valuesIn(file: string): Promise<string[]> {
  const database = await readFile(file, 'latin1');
  return [correct, wrong].filter((value) => database.includes(value));
}

const keysOn = async (node: TestNode) => Object.fromEntries(await clientPairs(node.endpoint));

test('S38: one damaged member of three never spoils the backup', async () => {
  const { cluster, shelf, written, write, reportWith, loseAllDisks } = await backedUpCluster(3);
  const expectNamed = async ({ name }: TestNode) => {
    for (const node of cluster.nodes) {
      const report = await reportWith(
        node,
        (health) => health.damagedMembers?.join() === name && !health.isDamageProvisional,
      );
      expect(report.verdicts?.backup?.state).toBe('unhealthy');
      expect(report.warnings.join()).toContain(`e2d node replace ${name}`);
      expect(report.warnings.join()).not.toContain('was reverted');
    }
  };
  const leader = await cluster.leader();
  const [follower, other] = cluster.nodes.filter((node) => node !== leader) as [TestNode, TestNode];

  // An operator takes a snapshot on a damaged follower.
  await damageValue(follower.dataDir, correct, wrong);
  // Before that is known, another backup store gets its first snapshot from that member.
  const url = `file://${join(cluster.directory, 'second-store')}`;
  await succeeds(follower, 'snapshot', 'save', '--to', url);
  expect(await succeeds(follower, 'snapshot', 'save')).toContain(`${follower.name} is damaged`);
  await write('after the snapshot');
  await expectNamed(follower);
  const shrink = await leader.run('cluster', 'set', '--size', '1', '--dry-run');
  expect(shrink.stdout + shrink.stderr).toContain(`while the damaged ${follower.name} stays`);
  expect(shrink.code).not.toBe(0);

  const copy = join(cluster.directory, 'copy.db');
  expect(await succeeds(follower, 'snapshot', 'save', '--output', copy)).toContain('is damaged');
  expect(await valuesIn(copy)).toEqual([correct]);

  // That first snapshot was compared with the other members, and came from one of them.
  const file = join(cluster.directory, 'export.db');
  const exported = await callE2d(
    ...['snapshot', 'get', 'latest', '--snapshot-backup-url', url],
    ...['--output', file, '--data-dir', cluster.directory],
  );
  expect(exported.exit, exported.err).toBe(0);
  expect(await valuesIn(file)).toEqual([correct]);

  await succeeds(leader, 'node', 'replace', `${follower.name}`, '--yes', '--wait');
  await cluster.isHealthy();
  await reportWith(leader, (health) => !health.damagedMembers);
  expect((await write('after the replacement')).warnings.join()).not.toMatch(/reverted|S38/);

  // The change log takes the place of both snapshots, which etcd 3.4 still needs.
  const isMemberList = (key: string) => key.includes('/e2d.members-');
  const hasMemberList = async () => [...(await shelf.objects()).keys()].some(isMemberList);
  await expect.poll(hasMemberList, { timeout: 30_000 }).toBe(!runsEtcd34);

  // A damaged member becomes the leader, and takes over the backup when its writer restarts.
  const writer = await cluster.backupWriter();
  await damageValue(other.dataDir, correct, wrong);
  await succeeds(leader, 'switchover', '--to', `${other.name}`);
  await writer.killE2d();
  writer.start();
  // A transaction that was under way can write the correct value again.
  expect(await valuesIn(join(other.dataDir, 'member', 'snap', 'db'))).toEqual([wrong]);
  await expectNamed(other);
  await waitUntil(async () => (await cluster.backupWriter()) !== other, {
    what: 'an intact member writes the backup',
    withinMs: 60_000,
    explain: () => cluster.explain(),
  });
  await write('under the damaged leader');

  // A node that has lost its disk must not copy that leader.
  await follower.killBoth();
  await follower.loseDisk();
  follower.start();
  await cluster.isHealthy();
  expect((await cluster.leader()).name).not.toBe(other.name);
  await write('after the join');
  const logged = cluster.nodes.map(({ log }) => log.length);
  await loseAllDisks();
  await cluster.isHealthy();
  for (const node of cluster.nodes) expect(await keysOn(node)).toEqual(written);

  // With one member unreachable, only one is intact, so no replacement is advised yet.
  await write('after the restore');
  // S36: the verified restore hashed no member. etcd 3.4 has no compaction check to rely on.
  const logs = cluster.nodes.map(({ log }, index) => log.slice(logged[index])).join();
  if (!runsEtcd34) expect(logs).not.toContain("Comparing the members' data");
  const [damaged, unreachable] = [await cluster.leader(), await cluster.follower()];
  await damageValue(damaged.dataDir, correct, wrong);
  unreachable.freeze();
  const saved = await succeeds(damaged, 'snapshot', 'save');
  const doubtful = await reportWith(damaged, (health) => health.isDamageProvisional);
  expect(doubtful.verdicts?.backup?.state).toBe('unhealthy');
  expect(saved + doubtful.warnings.join()).not.toMatch(/node replace|disputed/);
  await write('while it is in doubt');
  unreachable.thaw();
  await expectNamed(damaged);
  await write('after the return');
  await loseAllDisks();
  await cluster.isHealthy();
  expect(await keysOn(damaged)).toEqual(written);
}, 600_000);

test('S28, S38: damage on a single node starts a dispute, which an operator ends', async () => {
  const { cluster, shelf, written, write, reportWith, loseAllDisks } = await backedUpCluster(1);
  const node = cluster.node(0);
  const loseDiskInDispute = async () => {
    await damageValue(node.dataDir, correct, wrong);
    await succeeds(node, 'snapshot', 'save');
    await reportWith(node, (health) => health.isDisputed);
    const { warnings, verdicts } = await write('during the dispute');
    expect(verdicts?.backup?.state).toBe('unhealthy');
    const growth = await node.run('cluster', 'set', '--size', '3', '--dry-run');
    expect(growth.stdout + growth.stderr).toContain('Settle the dispute first');
    const logged = node.log.length;
    await loseAllDisks();
    await node.hasLogged(/Cannot restore .*the backup is disputed/, 30_000, logged);
    return warnings.join();
  };

  // The check finds the damage first, and its steps keep the later writes.
  await damageValue(node.dataDir, correct, wrong);
  const { stdout, stderr } = await node.run('etcd', 'check');
  expect(stdout, stderr).toMatch(
    /^KEY +\S+, later backup +earlier backup\nbalance +value A.* value B/m,
  );
  await write('after the check');
  await followSteps(stepsAfter('If the earlier backup is correct', stdout));
  expect((await node.report()).warnings.join()).not.toMatch(/S38|was reverted/);
  expect(await keysOn(node)).toEqual(written);
  await write('after the repair');

  const before = { ...written };
  const [earlier = ''] = /\S+@latest/.exec(await loseDiskInDispute()) ?? [];
  const { lineage } = (await shelf.snapshots())[0] ?? expect.unreachable();
  await succeeds(node, 'restore', earlier, '--yes', '--lineage', lineage);
  await cluster.isHealthy();
  expect(await keysOn(node)).toEqual(before);
  expect((await write('after the restore')).warnings.join()).not.toContain('S38');

  await succeeds(node, 'snapshot', 'verify', '--accept', acceptedIn(await loseDiskInDispute()));
  await cluster.isHealthy();
  expect(await keysOn(node)).toEqual({ ...written, balance: wrong });
});
