import { expect, test } from 'vitest';
import { storeDepartureRequest } from '../../../../src/adapters/etcd/e2d-keys/cluster-requests.ts';
import { followControl } from '../../../../src/cluster/control-files/follow-control.ts';
import { changeLogWritersIn } from '../../../../src/tools/simulation/change-faults.ts';
import {
  accusedMember,
  claimsRevert,
} from '../../../../src/tools/simulation/checkers/damage-rules.ts';
import { DamagedMembersChecker } from '../../../../src/tools/simulation/checkers/damaged-members.ts';
import { damagedSnapshots } from '../../../../src/tools/simulation/checkers/hidden-damage.ts';
import { memberOn } from '../../../../src/tools/simulation/damage-faults.ts';
import { differs } from '../../../../src/tools/simulation/damage-ledger.ts';
import { keyspaceOnDisk } from '../../../../src/tools/simulation/etcd/keyspace-stream.ts';
import { repairDamage } from '../../../../src/tools/simulation/operator/repair-damage.ts';
import { backupHealthOf, statusOf } from '../../../../src/tools/simulation/status-of.ts';
import { clientOf, memberIdOf, resultOf, storeOf } from './checkers/run-world.ts';
import { historyWorld } from './history-world.ts';

async function damagedWorld(size: 1 | 3) {
  const cluster = await historyWorld({ size });
  const { world } = cluster.run;
  await cluster.put({ balance: '1000' }, 3_000);
  const [damaged = expect.unreachable()] = changeLogWritersIn(world);
  cluster.strike('value-damaged');
  return { ...cluster, world, damaged };
}

test('the damage outlasts a restart, and the checker rejects its restore', async () => {
  const { run, world, damaged } = await damagedWorld(1);
  damaged.killEtcd();
  await run.pass(10_000);
  const pair = await resultOf(run, clientOf(world, damaged).get('shop/balance'), 100);
  expect(pair?.value).toBe('1000 (damaged)');
  const checker = new DamagedMembersChecker(() => world);
  const keyspace = keyspaceOnDisk(damaged.disk.data ?? expect.unreachable());
  checker.happened({ kind: 'chosen', machine: 'n1', snapshotId: 'a', keyspace, order: null });
  expect(checker.violations).toMatchObject([{ rule: 'S38' }]);
});

test('S38: the backup continues without a damaged writer, which every node names', async () => {
  const { run, world, damaged, put, save, loseDisks, said } = await damagedWorld(3);
  await save();
  await put({ later: '1' });
  await run.pass(70_000);
  for (const { e2dProcess } of world.machines) {
    const inputs = e2dProcess?.host.snapshots?.statusInputs(
      e2dProcess.node.driver.snapshot.context,
    );
    expect(inputs?.backupHealth?.damagedMembers).toEqual([damaged.name]);
  }
  const announced = world.machines
    .flatMap(({ e2dProcess }) => e2dProcess?.node.driver.snapshot.context.peers ?? [])
    .flatMap(({ name, isDamaged }) => (isDamaged ? name : []));
  expect(announced).toEqual([damaged.name, damaged.name]);
  expect(changeLogWritersIn(world).map((writer) => writer === damaged)).toEqual([false]);
  const { resources } = damaged.e2dProcess?.node ?? expect.unreachable();
  const shrink = { step: { kind: 'order', wanted: { memberCount: 1 } } } as never;
  const following = followControl(resources, shrink, new AbortController().signal).catch(String);
  expect(await resultOf(run, following, 1_000)).toContain(`the damaged ${damaged.name} stays`);
  const accused = [...storeOf(world).objects.keys()].flatMap(
    (key) => accusedMember({ kind: 'objectCreated', key, lineage: '' }) ?? [],
  );
  expect(accused).toEqual([memberIdOf(damaged)]);
  expect([damagedSnapshots(storeOf(world), world.damage), world.removals]).toEqual([[], []]);
  expect([await loseDisks(), said()]).toEqual([{ balance: '1000', later: '1' }, []]);
});

test.each([
  ['is replaced', { mayReturn: true }, 3],
  ['leaves', {}, 2],
] as const)('S28, S38: restarts wait until the damaged member %s', async (_, how, voters) => {
  const { run, world, damaged, save, strike, until } = await damagedWorld(3);
  await save();
  await run.pass(70_000);
  const pids = world.etcdPids.join();
  strike('settings-ordered', 0.5);
  await run.pass(15_000);
  expect(world.etcdPids.join()).toBe(pids);
  const obstacles = world.machines.map((one) => statusOf(one)?.cluster.restarts?.obstacle);
  expect(obstacles.join()).toContain(`e2d node replace ${damaged.name}`);
  const intact = world.machines.find((one) => one !== damaged) ?? expect.unreachable();
  const member = { id: memberIdOf(damaged), name: damaged.name, ...how };
  const request = { by: 'ann', member, at: new Date(0) };
  await resultOf(run, storeDepartureRequest(clientOf(world, intact), request, {}), 1_000);
  await until(() => statusOf(intact)?.cluster.restarts === undefined);
  expect(statusOf(intact)?.members).toHaveLength(voters);
});

test.each([
  [1, { balance: '1000 (damaged)', later: '1' }],
  [0, { balance: '1000' }],
])('S38: after damage to a single node, choice %i is one whole history', async (at, keys) => {
  const { run, put, save, loseDisks, offeredPoints, restore } = await damagedWorld(1);
  await save();
  // The old change log continues until the writer's next listing.
  await run.pass(15_000);
  await put({ later: '1' }, 10_000);
  expect(await loseDisks()).toBeNull();
  expect(await restore(offeredPoints()[at])).toEqual(keys);
});

test('S38: damage to an idle node long after a restart is not taken for a rollback', async () => {
  const { run, put, strike, save, loseDisks } = await historyWorld();
  await put({ balance: '1000' }, 3_000);
  strike('crash-etcd');
  await run.pass(20_000);
  strike('value-damaged');
  await save();
  expect(await loseDisks()).toBeNull();
});

/** The strengths that pick the leader, and a changed value or one skipped write. */
const [leaderValue, leaderSkips] = [0.6001, 0.6121];

test.each([
  ['a changed value', leaderValue],
  ['skipped writes', leaderSkips],
])('S38: a new member does not keep the copy of a leader with %s', async (_, strength) => {
  const { run, put, strike, until } = await historyWorld({ size: 3 });
  const { world } = run;
  const members = () => world.machines.flatMap((one) => memberOn(one) ?? []);
  const follower = members().find(({ isLeader }) => !isLeader) ?? expect.unreachable();
  await put({ balance: '1000' }, 3_000);
  // The writer stays with the first leader, so the backup does not follow the damaged one.
  const leader = world.machines.find((one) => memberOn(one)?.isLeader) ?? expect.unreachable();
  await resultOf(run, clientOf(world, leader).moveLeader(follower.id), 1_000);
  const loseDisk = strike('damage-copied', strength);
  await put({ a: '1', b: '2' }, 1_100);
  expect(members().filter(differs)).toEqual([follower]);
  const oldIds = members().map(({ id }) => id);
  loseDisk();
  await until(() => members().some(({ id, isVoter }) => isVoter && !oldIds.includes(id)));
  // Skipped writes show without a read, so leadership may have moved before the join.
  const discarded = world.machines.flatMap(({ disk }) => disk.aside);
  if (strength === leaderValue)
    expect(discarded).toMatchObject([{ data: { damage: { isCopy: true } } }]);
  expect(members().filter(differs)).toEqual([follower]);
  await until(() =>
    world.machines.every((one) => backupHealthOf(one)?.damagedMembers?.join() === follower.name),
  );
});

test('S28, S38: an operator ends a dispute after the writer has skipped writes', async () => {
  const { run, put, strike, until, loseDisks, said } = await historyWorld({ size: 3 });
  const { world } = run;
  strike('writes-skipped', 0.201);
  await put({ skipped: '1', later: '2' });
  await until(() => world.machines.every((one) => backupHealthOf(one)?.isDisputed));
  const repair = await repairDamage(world, () => undefined);
  expect(repair?.violations).toEqual([]);
  expect(repair?.log.at(-1)).toContain('--accept');
  expect([await loseDisks(), said()]).toEqual([{ skipped: '1', later: '2' }, []]);
});

test('the checker recognizes the snapshot with which e2d reports a revert', async () => {
  const { run, put, copyMachines } = await historyWorld();
  const store = storeOf(run.world);
  const hasClaim = () => store.snapshots.some(({ record }) => claimsRevert(record, store));
  const revert = copyMachines();
  await put({ undone: '1', too: '2' });
  expect(hasClaim()).toBe(false);
  await revert();
  await run.pass(20_000);
  expect(hasClaim()).toBe(true);
});
