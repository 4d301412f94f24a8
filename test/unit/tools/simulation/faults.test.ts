import { describe, expect, test } from 'vitest';
import { changeKinds } from '../../../../src/tools/simulation/change-faults.ts';
import { diskKinds } from '../../../../src/tools/simulation/disk-faults.ts';
import {
  type Fault,
  type FaultKind,
  faultKinds,
  inject,
} from '../../../../src/tools/simulation/faults.ts';
import { imageVersions } from '../../../../src/tools/simulation/images/etcd-image.ts';
import { neighbourKinds } from '../../../../src/tools/simulation/neighbour-faults.ts';
import { persistentFaultKinds } from '../../../../src/tools/simulation/persistent-faults.ts';
import { requestFaultKinds } from '../../../../src/tools/simulation/request-faults.ts';
import { damageKinds } from '../../../../src/tools/simulation/silent-damage.ts';
import type { World } from '../../../../src/tools/simulation/world.ts';
import {
  emptyWorld,
  machineAt,
  settledWorld,
  type WorldRun,
  withStore,
} from './checkers/run-world.ts';

/** Faults that take effect instantly and have nothing to undo. */
const instant: readonly FaultKind[] = [
  'crash-e2d',
  'crash-etcd',
  'crash-both',
  'clock-jump',
  'snapshot-corrupt',
  'snapshot-foreign',
];
/**
 * Faults after which a cluster does not return to its previous state. They are tested separately.
 */
const irreversible: readonly FaultKind[] = [
  'disaster',
  'total-loss',
  'store-stale',
  'store-unmounted',
  'operator-restore',
  'operator-rebuild',
  'operator-approve',
];
/** These have tests of their own. */
const testedSeparately: readonly FaultKind[] = [
  ...[
    ...diskKinds,
    ...neighbourKinds,
    ...persistentFaultKinds,
    ...requestFaultKinds,
    ...changeKinds,
  ],
  'authority-change',
  'tls-migration',
  'database-damaged',
  'members-adopted',
  'image-replaced',
  ...damageKinds,
];
const lasting = faultKinds.filter(
  (kind) => ![...instant, ...irreversible, ...testedSeparately].includes(kind),
);

function faultOf(kind: FaultKind, changes: Partial<Fault> = {}): Fault {
  return { kind, atMs: 0, forMs: 1_000, machines: [1, 2], strength: 0.4, ...changes };
}

/** Everything that a fault can change, other than by killing a process. */
function conditionsOf({ links, machines, store }: World) {
  const addresses = [...machines.map(({ address }) => address), '10.0.9.1'];
  const pairs = addresses.flatMap((from) => addresses.map((to) => [from, to] as const));
  const tries = Array.from({ length: 300 });
  const [from = '', to = ''] = addresses.slice(-2);
  return {
    cut: pairs.filter(([one, other]) => !links.reaches(one, other)),
    copies: [...new Set(tries.map(() => links.copies(from, to)))].sort(),
    latencies: [...new Set(tries.map(() => links.latencyMs(from, to)))].length,
    latencyMs: Math.round(links.latencyMs(from, to)),
    store: store && [store.isDown, store.slowMs, store.failing],
    machines: machines.map((machine) => ({
      e2d: machine.e2dProcess?.time.isRunning ?? 'down',
      etcd: machine.etcd?.isRunning === true && !machine.etcd.isPaused,
      requiredSize: machine.config.requiredSize,
      full: machine.disk.full,
      fsyncDelayMs: machine.disk.fsyncDelayMs,
      diskDelayMs: machine.diskDelayMs,
      clockRate: machine.clockRate,
      wallSkewMs: machine.wallSkewMs,
      answersLost: machine.answersLost,
      answersLate: machine.answersLate,
      resultsTwice: machine.resultsTwice,
      effectsFail: machine.effectsFail,
      launchEnds: machine.launchEnds,
      crashPoint: machine.crashPoint,
    })),
  };
}

/** Waits until the conditions are back to `before`, because recovery takes time. */
async function healed(run: WorldRun, before: ReturnType<typeof conditionsOf>): Promise<void> {
  const text = JSON.stringify(before);
  for (let tries = 0; tries < 30 && JSON.stringify(conditionsOf(run.world)) !== text; tries += 1) {
    await run.pass(2_000);
  }
  expect(conditionsOf(run.world)).toEqual(before);
}

test.each(lasting)(
  '%s changes the world and is fully undone, even if two overlap and end in either order',
  async (kind) => {
    const run = await settledWorld([], withStore);
    const before = conditionsOf(run.world);
    const disks = run.world.machines.map(({ disk }) => disk.state);
    const end = inject(run.world, faultOf(kind));
    await run.pass(kind.startsWith('operator') ? 12_000 : 0);
    const disksNow = run.world.machines.map(({ disk }) => disk.state);
    expect([conditionsOf(run.world), disksNow]).not.toEqual([before, disks]);
    await run.pass(1_000);
    expect(end).not.toBeNull();
    end?.();
    await healed(run, before);
    for (const order of [[0, 1] as const, [1, 0] as const]) {
      const second = faultOf(kind, { strength: 0.9, machines: [1] });
      const ends = [inject(run.world, faultOf(kind)), inject(run.world, second)];
      for (const which of order) {
        await run.pass(1_000);
        ends[which]?.();
      }
      await healed(run, before);
    }
  },
);

test('image-replaced restarts a machine with another etcd installed, once', async () => {
  const run = await settledWorld([], { options: { 'etcd-follow-installed': true } });
  const before = conditionsOf(run.world);
  const end = inject(run.world, faultOf('image-replaced'));
  await run.pass(1_000);
  expect(conditionsOf(run.world)).not.toEqual(before);
  end?.();
  await healed(run, before);
  const { first, patch } = imageVersions;
  expect(run.world.machines.map(({ image }) => image?.installed)).toEqual([first, patch, first]);
  expect(inject(run.world, faultOf('image-replaced'))).toBeNull();
});

describe('instant faults', () => {
  test.each<[FaultKind, boolean, boolean]>([
    ['crash-e2d', false, true],
    ['crash-etcd', true, false],
    ['crash-both', false, false],
  ])('%s kills the named processes, and they are restarted', async (kind, e2dIsUp, etcdIsUp) => {
    const run = await settledWorld();
    const before = conditionsOf(run.world);
    const machine = machineAt(run.world, 1);
    inject(run.world, faultOf(kind))?.();
    expect([machine.e2dProcess !== null, machine.etcd?.isRunning]).toEqual([e2dIsUp, etcdIsUp]);
    await run.pass(30_000);
    expect(conditionsOf(run.world)).toEqual(before);
  });

  test('clock-jump moves only the wall clock, for this and the next e2d run', async () => {
    const { world } = await settledWorld();
    const { e2dProcess } = machineAt(world, 1);
    const [wallMs, nowMs] = [e2dProcess?.time.wallTime().getTime() ?? 0, e2dProcess?.time.nowMs()];
    inject(world, faultOf('clock-jump', { strength: 0.75 }))?.();
    expect(e2dProcess?.time.wallTime().getTime()).toBe(wallMs + 1_800_000);
    expect(e2dProcess?.time.nowMs()).toBe(nowMs);
    machineAt(world, 1).killE2d();
    await world.time.runUntil(30_000);
    const next = machineAt(world, 1).e2dProcess;
    expect(next).not.toBe(e2dProcess);
    expect(next?.time.wallSkewMs).toBe(1_800_000);
  });
});

describe('the scope of a fault', () => {
  const reachabilityOf = (world: World) =>
    world.machines.map((one) =>
      world.machines.map((two) => (world.links.reaches(one.address, two.address) ? 1 : 0)).join(''),
    );

  test.each<[FaultKind, Partial<Fault>, readonly string[]]>([
    ['partition-halves', {}, ['100', '011', '011']],
    ['partition-isolated', {}, ['101', '010', '101']],
    ['partition-pair', {}, ['111', '110', '101']],
    ['partition-one-way', { strength: 0.1 }, ['111', '010', '111']],
    ['partition-one-way', { strength: 0.9 }, ['101', '111', '101']],
  ])('%s of %j', (kind, changes, expected) => {
    const { world } = emptyWorld();
    inject(world, faultOf(kind, changes));
    expect(reachabilityOf(world)).toEqual(expected);
  });

  test('crash-at-effect kills e2d before or after the effect that it counts down to', async () => {
    const run = await settledWorld();
    const machine = machineAt(run.world, 1);
    inject(run.world, faultOf('crash-at-effect', { strength: 0.4 }));
    expect(machine.crashPoint).toEqual({ left: 4, when: 'before' });
    inject(run.world, faultOf('crash-at-effect', { strength: 0.5 }));
    expect(machine.crashPoint).toEqual({ left: 1, when: 'after' });
    machine.killE2d();
    machine.killEtcd();
    await run.pass(30_000);
    expect([machine.crashPoint, machine.processes.length]).toEqual([null, 3]);
  });

  test('disk-lost and disk-corrupt spare a cluster that could not survive it', async () => {
    const run = await settledWorld();
    const { world } = run;
    inject(world, faultOf('disk-lost'));
    expect(machineAt(world, 1).disk.state).toBe('none');
    for (const kind of ['disk-lost', 'disk-corrupt'] as const) {
      expect(inject(world, faultOf(kind, { machines: [2] }))).toBeNull();
    }
    expect(machineAt(world, 2).disk.state).toBe('readable');
    expect([world.lostClusters.size, machineAt(world, 1).dataLost]).toEqual([0, true]);
  });

  test('disk-lost can also lose the identity, and disk-corrupt can be hidden', async () => {
    const [one, other] = [await settledWorld(), await settledWorld()];
    inject(one.world, faultOf('disk-lost', { strength: 0.1 }));
    expect(machineAt(one.world, 1).identity).toBeNull();
    inject(other.world, faultOf('disk-corrupt', { strength: 0.6 }));
    const { identity, isDamageHidden, disk } = machineAt(other.world, 1);
    expect([identity === null, isDamageHidden, disk.state]).toEqual([false, true, 'unreadable']);
  });

  test('a disaster loses more disks than the cluster tolerates, and records that', async () => {
    const { world } = await settledWorld();
    inject(world, faultOf('disaster'));
    expect(world.machines.map(({ disk }) => disk.state)).toEqual(['readable', 'none', 'none']);
    expect(world.lostClusters.size).toBe(1);
  });

  test('machines stay down until every disaster that affects them has ended', async () => {
    const { world, pass } = await settledWorld();
    const isUp = () => world.machines.map(({ e2dProcess }) => e2dProcess !== null);
    const first = inject(world, faultOf('disaster'));
    const second = inject(world, faultOf('disaster', { machines: [1] }));
    await pass(10_000);
    expect(isUp()).toEqual([true, false, false]);
    second?.();
    await pass(10_000);
    expect(isUp()).toEqual([true, false, false]);
    first?.();
    await pass(10_000);
    expect(isUp()).toEqual([true, true, true]);
  });

  test('a disaster before any data exists loses nothing', () => {
    const { world } = emptyWorld();
    inject(world, faultOf('disaster'));
    expect([world.lostClusters.size, machineAt(world, 1).dataLost]).toEqual([0, false]);
  });

  test('operator-hurry reaches a paused process only after it resumes', async () => {
    const { world, pass } = await settledWorld();
    const machine = machineAt(world, 1);
    const steps = () => machine.e2dProcess?.entries.length;
    const resume = machine.pauseE2d();
    const before = steps();
    const start = inject(world, faultOf('operator-hurry'));
    expect(steps()).toBe(before);
    resume();
    expect(steps()).toBeGreaterThan(before ?? 0);
    await pass(20_000);
    expect(machine.e2dProcess).toBeNull();
    start?.();
    await pass(20_000);
    expect(machine.e2dProcess).not.toBeNull();
  });
});
