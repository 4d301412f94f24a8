import type { Checker } from '../../../../../src/tools/simulation/checkers/checker.ts';
import type { ConfigChangeEvent } from '../../../../../src/tools/simulation/etcd/events.ts';
import type { SimulatedMachine } from '../../../../../src/tools/simulation/simulated-machine.ts';
import {
  type ClusterSettings,
  World,
  type WorldWatcher,
} from '../../../../../src/tools/simulation/world.ts';

/** The address of a client that is not a node of the cluster. */
const externalAddress = '10.0.9.1';

export const defaultSettings: ClusterSettings = {
  size: 3,
  healthCheckTimeoutMs: 5_000,
  learnerTimeoutMs: 5_000,
  maxRemovalsPerHour: 3,
  bootstrapTimeoutMs: 1_800_000,
  onExit: 'keep-etcd',
  snapshots: null,
};

/** Configures a backup store, with a snapshot every few seconds. */
export const withStore: Partial<ClusterSettings> = {
  snapshots: {
    intervalMs: 5_000,
    restorePolicy: 'auto',
    verifyIntervalMs: null,
    keepAllMs: 3_600_000,
    keepCount: null,
  },
};

/** Enough time for a cluster to form and for its members to count one another as connected. */
const settledMs = 10_000;

export interface WorldRun {
  readonly world: World;
  readonly changes: readonly ConfigChangeEvent[];
  /** Advances virtual time by `ms`. */
  pass(ms: number): Promise<void>;
}

type CheckerHooks = Partial<Pick<Checker, keyof WorldWatcher>>;

/** A world whose machines have all started and have had time to form their cluster. */
export async function settledWorld(
  checkers: readonly CheckerHooks[] = [],
  overrides: Partial<ClusterSettings> = {},
): Promise<WorldRun> {
  const run = emptyWorld(checkers, overrides);
  for (const machine of run.world.machines) machine.startE2d();
  await run.pass(settledMs);
  return run;
}

/** A world in which nothing runs yet. */
export function emptyWorld(
  checkers: readonly CheckerHooks[] = [],
  overrides: Partial<ClusterSettings> = {},
): WorldRun {
  const changes: ConfigChangeEvent[] = [];
  const watcher: WorldWatcher = {
    onProcessStart: (e2dProcess) => {
      for (const checker of checkers) checker.onProcessStart?.(e2dProcess);
    },
    stepped: (e2dProcess, entry) => {
      for (const checker of checkers) checker.stepped?.(e2dProcess, entry);
    },
    happened: (event) => {
      for (const checker of checkers) checker.happened?.(event);
    },
    configChanged: (event) => {
      changes.push(event);
      for (const checker of checkers) checker.configChanged?.(event);
    },
  };
  const world = new World(7, { ...defaultSettings, ...overrides }, [watcher]);
  const pass = (ms: number) => world.time.runUntil(world.time.nowMs() + ms);
  return { world, changes, pass };
}

export function machineAt({ machines }: World, index: number): SimulatedMachine {
  const machine = machines[index];
  if (machine === undefined) throw new Error(`there is no machine ${index}`);
  return machine;
}

export function memberIdOf({ disk, name }: SimulatedMachine): string {
  if (disk.data === null) throw new Error(`${name} has no data`);
  return disk.data.memberId;
}

/** An external client of a machine's etcd. */
export function clientOf({ etcd }: World, { config }: SimulatedMachine) {
  return etcd.endpoint(externalAddress, config.urls.clientAdvertise);
}

/** Advances virtual time by `ms`, then returns the result of the call. */
export async function resultOf<T>({ pass }: WorldRun, call: Promise<T>, ms = 5_000): Promise<T> {
  const settled = call.then(
    (value) => () => value,
    (problem: unknown) => () => {
      throw problem;
    },
  );
  await pass(ms);
  return (await settled)();
}

/** Stops every e2d and keeps it stopped, so that only the test changes the cluster. */
export function stopAllE2d({ machines }: World): void {
  for (const machine of machines) {
    machine.stopService(false);
    machine.killE2d();
  }
}

/** Wipes every disk at once, and starts the machines again a second later. */
export async function loseAllDisks({ world, pass }: WorldRun, keepsIdentity = true): Promise<void> {
  const starts = world.machines.map((machine) => {
    const start = machine.powerOff();
    world.recordDiskLoss(machine);
    machine.disk.wipe();
    if (!keepsIdentity) machine.identity = null;
    return start;
  });
  await pass(1_000);
  for (const start of starts) start();
}

export function storeOf({ store }: World): NonNullable<World['store']> {
  if (store === null) throw new Error('no store is configured');
  return store;
}
