import { expect } from 'vitest';
import { AcknowledgedWrites } from '../../../../src/tools/simulation/checkers/acknowledged-writes.ts';
import { BackupLifetimeChecker } from '../../../../src/tools/simulation/checkers/backup-lifetime.ts';
import { BackupRetentionChecker } from '../../../../src/tools/simulation/checkers/backup-retention.ts';
import type { Checker } from '../../../../src/tools/simulation/checkers/checker.ts';
import { SingleLineageChecker } from '../../../../src/tools/simulation/checkers/one-lineage.ts';
import { RestoredStateChecker } from '../../../../src/tools/simulation/checkers/restored-state.ts';
import { RestoreChecker } from '../../../../src/tools/simulation/checkers/restores.ts';
import { ShutdownChecker } from '../../../../src/tools/simulation/checkers/shutdowns.ts';
import type { SimulatedMachine } from '../../../../src/tools/simulation/simulated-machine.ts';
import type {
  ClusterSettings,
  SnapshotSettings,
  World,
} from '../../../../src/tools/simulation/world.ts';
import { clientOf, emptyWorld, storeOf } from './checkers/run-world.ts';

type Machines = readonly SimulatedMachine[];

export const timeoutMs = 10_000;

export const contextOf = ({ e2dProcess }: SimulatedMachine) =>
  e2dProcess?.node.driver.snapshot.context;
export const serves = (machine: SimulatedMachine) =>
  contextOf(machine)?.probe?.linearizable === 'ok' && contextOf(machine)?.identity.plan === null;
export const runsEtcd = ({ etcd }: SimulatedMachine) => etcd?.isRunning === true;

/** A serving cluster with a backup store, a busy client on every member, and the data checkers. */
export async function shutdownWorld(
  draft: Partial<Omit<ClusterSettings, 'snapshots'>> = {},
  snapshots: Partial<SnapshotSettings> = {
    changes: { delayMs: 5_000, fullIntervalMs: 86_400_000 },
  },
) {
  const getWorld = (): World => run.world;
  const checkers: readonly Checker[] = [
    ...[new AcknowledgedWrites(), new SingleLineageChecker(), new RestoreChecker(getWorld)],
    ...[
      new BackupRetentionChecker(getWorld),
      new RestoredStateChecker(getWorld),
      new ShutdownChecker(getWorld),
      new BackupLifetimeChecker(getWorld),
    ],
  ];
  const run = emptyWorld(checkers, {
    onExit: 'stop-etcd',
    healthCheckTimeoutMs: timeoutMs,
    ...draft,
    snapshots: {
      intervalMs: 60_000,
      restorePolicy: 'auto',
      verifyIntervalMs: null,
      keepAllMs: 3_600_000,
      keepCount: null,
      ...snapshots,
    },
  });
  const { world } = run;
  const store = storeOf(world);

  async function pass(ms: number, stepMs = 250): Promise<void> {
    for (let left = ms; left > 0; left -= stepMs) {
      await run.pass(Math.min(left, stepMs));
      for (const checker of checkers) checker.check?.(world);
    }
  }

  async function until(holds: () => boolean, withinMs = 60_000, stepMs = 250): Promise<void> {
    for (let ms = 0; ms < withinMs && !holds(); ms += stepMs) await pass(stepMs);
    const decisions = world.machines.map((one) => contextOf(one)?.decision?.reason);
    expect(holds(), decisions.join('\n')).toBe(true);
  }

  let written = 0;
  async function keepWriting(machine: SimulatedMachine, pauseMs = 40): Promise<void> {
    const client = clientOf(world, machine);
    while (runsEtcd(machine)) {
      written += 1;
      await client.put(`key/${written % 20}`, `${written}`, { timeoutMs: 500 }).catch(() => null);
      await world.passed(pauseMs);
    }
  }

  const old = [...world.machines];
  for (const machine of old) machine.startE2d();
  await until(() => old.every(serves) && store.snapshots.length > 0);
  await pass(2_000);

  return {
    world,
    store,
    old,
    pass,
    until,
    keepWriting,
    /** Sends SIGTERM to each machine while clients write. Returns a function to restart them. */
    async stop(machines: Machines, { apartMs = 0, isBusy = true } = {}): Promise<() => void> {
      for (const machine of isBusy ? machines : []) void keepWriting(machine);
      await pass(500);
      const starts: (() => void)[] = [];
      for (const machine of machines) {
        starts.push(machine.stopService(false));
        await pass(apartMs);
      }
      await until(() => machines.every(({ e2dProcess }) => e2dProcess === null), 120_000);
      return () => {
        for (const start of starts) start();
      };
    },
    startNewMachines(): Machines {
      const machines = world.addMachines();
      for (const machine of machines) machine.startE2d();
      return machines;
    },
    shutdownFiles: () =>
      [...store.objects.keys()]
        .filter((key) => key.startsWith('e2d.shutdown/'))
        .map((key) => key.split('/').slice(2).join('/')),
    violations(): readonly string[] {
      for (const checker of checkers) checker.finish?.(world);
      return checkers.flatMap(({ violations }) => violations.map(({ sentence }) => sentence));
    },
  };
}
