import { expect, test } from 'vitest';
import { changeLogWritersIn } from '../../../../src/tools/simulation/change-faults.ts';
import { storedUpTo } from '../../../../src/tools/simulation/checkers/backup-lifetime.ts';
import { canRestore } from '../../../../src/tools/simulation/checkers/liveness.ts';
import { repair } from '../../../../src/tools/simulation/repair.ts';
import { storeOf } from './checkers/run-world.ts';
import { historyWorld } from './history-world.ts';

const scanMs = 60_000;

/** A cluster with one verified write, whose next read of the digests takes a minute. */
async function slowWorld(size: 1 | 3 = 1) {
  const cluster = await historyWorld({ size });
  const { world } = cluster.run;
  await cluster.put({ job: 'done' }, 8_000);
  world.scanMs = scanMs;
  return {
    ...cluster,
    async reboot() {
      cluster.strike('power-cycle')();
      await cluster.untilServing();
    },
    isEndVerified: () => storeOf(world).segments.at(-1)?.[1].proof?.since === undefined,
  };
}

test('unverified changes are restored automatically after a change of writer', async () => {
  const { strike, until, put, isEndVerified, loseDisks, said, run } = await slowWorld(3);
  const start = strike('keeper-killed', 0.9);
  await until(() => changeLogWritersIn(run.world).length > 0);
  await put({ later: '1' }, 3_000);
  expect(isEndVerified()).toBe(false);
  start();
  expect([await loseDisks(), said()]).toEqual([{ job: 'done', later: '1' }, []]);
});

test.each([
  ['the verified point', 0, { job: 'done' }],
  ['the unverified end', 1, { job: 'done', later: '1' }],
])('after a reboot and a loss during the read, e2d asks, and offers %s', async (_, at, keys) => {
  const { reboot, put, loseDisks, offeredPoints, restore, said } = await slowWorld();
  await reboot();
  await put({ later: '1' }, 3_000);
  expect(await loseDisks()).toBeNull();
  expect([await restore(offeredPoints()[at]), said()]).toEqual([keys, []]);
});

test('an operator who knows of no revert restores the unverified end', async () => {
  const { run, reboot, put, loseDisks, restored } = await slowWorld();
  await reboot();
  await put({ later: '1' }, 3_000);
  await loseDisks();
  expect(canRestore(run.world)).toBe(false);
  expect((await repair(run.world, () => undefined)).violations).toEqual([]);
  expect(restored()).toEqual({ job: 'done', later: '1' });
});

test('a read that etcd interrupts is repeated, and verifies what was stored meanwhile', async () => {
  const { run, reboot, put, strike, isEndVerified, loseDisks } = await slowWorld();
  await reboot();
  await put({ later: '1' }, 3_000);
  strike('crash-etcd');
  await run.pass(2 * scanMs + 10_000);
  expect(isEndVerified()).toBe(false);
  expect(await loseDisks()).toEqual({ job: 'done', later: '1' });
});

test.each([
  ['finishes the read', 10_000, 55_000],
  ['reads the database if etcd stops first', 0, 125_000],
])('a planned stop %s, and verifies every write', async (_, readMs, stopMs) => {
  const { run, reboot, put, strike, status } = await slowWorld();
  await reboot();
  await run.pass(readMs);
  await put({ later: '1' }, 100);
  strike('operator-stop');
  await run.pass(stopMs);
  expect(status()).toBeNull();
  const store = storeOf(run.world);
  const { clusterId = '', revision } = run.world.acknowledged.at(-1) ?? {};
  expect(storedUpTo(store, clusterId)).toBe(Number(revision));
  expect([...store.objects.keys()]).toContainEqual(expect.stringMatching(/shutdown.*record/));
});

test('a stop of three machines just after a revert stores the writes since', async () => {
  const { run, put, strike, copyMachines, until, loseDisks } = await historyWorld({ size: 3 });
  const { machines } = run.world;
  const revert = copyMachines();
  await put({ price: 'old', undone: '1', lost: '1' });
  const endOutage = strike('store-down');
  await revert();
  await put({ price: 'new' });
  run.world.scanMs = 20_000;
  const starts = machines.map((machine) => machine.stopService(false));
  endOutage();
  await until(() => machines.every(({ e2dProcess }) => e2dProcess === null));
  expect(storeOf(run.world).snapshots.map(({ record }) => record.ordinal)).toContain(1);
  run.world.scanMs = 0;
  for (const start of starts) start();
  expect(await loseDisks()).toEqual({ price: 'new' });
});

test('changes that the read shows to be of another history are not replayed', async () => {
  const { run, put, strike, copyMachines, loseDisks, said } = await slowWorld();
  const revert = copyMachines();
  await put({ price: 'old' });
  const endOutage = strike('store-down');
  await revert();
  await put({ price: 'new', later: '1' });
  endOutage();
  await run.pass(3 * scanMs);
  expect([await loseDisks(), said()]).toEqual([{ job: 'done', price: 'new', later: '1' }, []]);
});

test('a restore refuses keys that differ from the digest', async () => {
  const { run, put, loseDisks, status } = await historyWorld();
  await put({ job: 'done' });
  const store = storeOf(run.world);
  for (const [key, body] of store.objects) {
    if (body.kind === 'data') store.put(key, { ...body, keyspace: { ...body.keyspace, keys: [] } });
  }
  expect(await loseDisks()).toBeNull();
  expect(status()?.waitingFor?.sentence).toContain('do not match the stored digest');
});
