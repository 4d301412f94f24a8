import { afterEach, describe, expect, test, vi } from 'vitest';
import * as waiting from '../../../../../src/node/reports/waiting-for.ts';
import { LivenessChecker } from '../../../../../src/tools/simulation/checkers/liveness.ts';
import { SingleLineageChecker } from '../../../../../src/tools/simulation/checkers/one-lineage.ts';
import { Client } from '../../../../../src/tools/simulation/client.ts';
import { inject } from '../../../../../src/tools/simulation/faults.ts';
import { isClusterHealthy, isExpected } from '../../../../../src/tools/simulation/health.ts';
import type { World } from '../../../../../src/tools/simulation/world.ts';
import { backedUpWorld } from './restored-world.ts';
import { loseAllDisks, machineAt, settledWorld, storeOf } from './run-world.ts';

afterEach(() => vi.restoreAllMocks());

/** Makes every chart claim that it is healthy and `contested`, and that it asks an operator. */
function claimContested({ machines }: World): void {
  for (const { e2dProcess } of machines) {
    if (e2dProcess !== null)
      vi.spyOn(e2dProcess.node.driver.snapshot, 'matches').mockReturnValue(true);
  }
  const wait = { rule: 'S15', sentence: 'two clusters serve', command: 'choose one' } as const;
  vi.spyOn(waiting, 'waitingFor').mockReturnValue(wait);
}

function isolate({ links, machines }: World, index: number): () => void {
  const addresses = machines.map(({ address }) => address);
  const own = addresses.slice(index, index + 1);
  const ends = [links.cut(own, addresses), links.cut(addresses, own)];
  return () => {
    for (const end of ends) end();
  };
}

function livenessOf(world: World): readonly string[] {
  const checker = new LivenessChecker();
  checker.finish(world);
  return checker.violations.map(({ sentence }) => sentence);
}

/**
 * An operator has rebuilt the cluster from n1, while n2 and n3 are still frozen. `dropsGossip`
 * simulates a bug in e2d: the links work, but the old members never learn that they must step down.
 */
async function rebuilt({ dropsGossip = false } = {}) {
  const run = await settledWorld();
  const { world } = run;
  const checkers = [new SingleLineageChecker(), new LivenessChecker()];
  const runCheckers = () => {
    for (const checker of checkers) checker.check(world);
    world.time.setTimeout(runCheckers, 250);
  };
  runCheckers();
  new Client(world, world.random.fork());
  if (dropsGossip) {
    vi.spyOn(world.network, 'send').mockReturnValue();
    vi.spyOn(world.network, 'carry').mockReturnValue();
  }
  const fault = { atMs: 0, forMs: 0, machines: [0], strength: 0.1 };
  const thaw = inject(world, { kind: 'operator-rebuild', ...fault });
  await run.pass(20_000);
  if (thaw === null || world.clusterIds.length !== 2) throw new Error('nothing was rebuilt');
  const verdict = () =>
    checkers.flatMap((checker) => {
      checker.finish(world);
      return checker.violations.map(({ rule, sentence }) => `${rule} ${sentence}`);
    });
  return { ...run, thaw, verdict };
}

/** The old cluster served for a while behind a partition, which has healed since. */
async function split() {
  const run = await rebuilt();
  const heal = isolate(run.world, 0);
  run.thaw();
  await run.pass(25_000);
  heal();
  await run.pass(20_000);
  return run;
}

const splitBrain = [
  expect.stringMatching(/^S7 cluster \w+ acknowledges writes alongside /),
  expect.stringMatching(/^S15 clusters \w+, \w+ are all serving, and no partition explains it/),
];

describe('two serving clusters', () => {
  test('are reported if they could reach each other, even if all claim `contested`', async () => {
    const { world, pass, thaw, verdict } = await rebuilt({ dropsGossip: true });
    // Neither a partition while the old members are frozen nor a short one later explains it.
    const heal = isolate(world, 0);
    await pass(10_000);
    thaw();
    await pass(1_000);
    heal();
    await pass(40_000);
    claimContested(world);
    expect(verdict()).toEqual(splitBrain);
  });

  test('are accepted if the old one was isolated and all nodes ask an operator', async () => {
    const { world, verdict } = await split();
    expect(isClusterHealthy(world)).toBe(false);
    expect(verdict()).toEqual([]);
    expect([...world.knownRisks]).toEqual(['old-majority-isolated']);
  });

  test('are reported after isolation if no node asks an operator', async () => {
    const { verdict } = await split();
    vi.spyOn(waiting, 'waitingFor').mockReturnValue(null);
    expect(verdict()).toEqual(
      ['n1', 'n2', 'n3'].map(
        (name) => `S15 two clusters are serving, but ${name} does not ask for an operator`,
      ),
    );
  });

  test('are reported after isolation if e2d moves the old data aside', async () => {
    const { world, verdict } = await split();
    for (const index of [1, 2]) machineAt(world, index).disk.moveAside('superseded');
    expect(verdict()).toContainEqual(splitBrain[0]);
  });
});

describe('although every chart claims to be healthy and `contested`', () => {
  test('a cluster that has all disks and no quorum is reported', async () => {
    const { world, pass } = await settledWorld();
    for (const index of [0, 1]) isolate(world, index);
    await pass(10_000);
    claimContested(world);
    expect(livenessOf(world)).toEqual([expect.stringMatching(/^no data was lost, but /)]);
  });

  test('a node that does not rejoin is reported, unless the removal limit is reached', async () => {
    const verdictWith = async (maxRemovalsPerHour: number) => {
      const { world, pass } = await settledWorld([], { maxRemovalsPerHour });
      const lost = machineAt(world, 2);
      const start = lost.powerOff();
      world.recordDiskLoss(lost);
      lost.disk.wipe();
      isolate(world, 2);
      start();
      await pass(10_000);
      claimContested(world);
      const verdict = livenessOf(world);
      vi.restoreAllMocks();
      return [...verdict, ...world.knownRisks];
    };
    expect(await verdictWith(3)).toEqual([expect.stringMatching(/a node has not rejoined/)]);
    expect(await verdictWith(0)).toEqual(['removal-limit']);
  });

  test('an intact backup that is not restored is reported', async () => {
    const { run } = await backedUpWorld();
    storeOf(run.world).isDown = true;
    await loseAllDisks(run);
    await run.pass(10_000);
    claimContested(run.world);
    expect(livenessOf(run.world)).toEqual([
      expect.stringMatching(/intact backup was not restored/),
    ]);
  });
});

test.each([
  [1_000, []],
  [5_000, [expect.stringMatching(/gives no reason/)]],
])('a waiting node is judged after its next attempt, which takes %i ms', async (ms, expected) => {
  const { world, pass } = await settledWorld([], { maxRemovalsPerHour: 0 });
  const lost = machineAt(world, 2);
  const start = lost.powerOff();
  world.recordDiskLoss(lost);
  lost.disk.wipe();
  start();
  await pass(20_000);
  const endMs = world.time.nowMs() + 3_000;
  world.time.setTimeout(() => vi.spyOn(waiting, 'waitingFor').mockReturnValue(null), 3_000);
  world.time.setTimeout(() => vi.restoreAllMocks(), 3_000 + ms);
  await new LivenessChecker().runToEnd(world, endMs);
  expect(livenessOf(world)).toEqual(expected);
});

test('old certificates excuse only a node that was not a member during the rotation', async () => {
  const { world } = await settledWorld();
  const machine = machineAt(world, 0);
  world.rotationPhase = 'done';
  expect(isExpected(world, machine)).toBe(true);
  world.absentFromRotation.add(machine);
  expect(isExpected(world, machine)).toBe(false);
  machine.certificates.trusted = 'both';
  expect(isExpected(world, machine)).toBe(false);
  machine.certificates.issuer = 'new';
  expect(isExpected(world, machine)).toBe(true);
});
