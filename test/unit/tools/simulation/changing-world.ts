import { ChangeLogChecker } from '../../../../src/tools/simulation/checkers/change-log.ts';
import { RestoredStateChecker } from '../../../../src/tools/simulation/checkers/restored-state.ts';
import type { WorldEvent } from '../../../../src/tools/simulation/events.ts';
import { type FaultKind, inject } from '../../../../src/tools/simulation/faults.ts';
import type {
  SnapshotSettings,
  World,
  WorldWatcher,
} from '../../../../src/tools/simulation/world.ts';
import { clientOf, emptyWorld, loseAllDisks, machineAt, resultOf } from './checkers/run-world.ts';

type Chosen = Extract<WorldEvent, { readonly kind: 'chosen' }>;

interface Options extends Partial<WorldWatcher> {
  readonly size?: 1 | 3;
  readonly delayMs?: number;
  readonly restorePolicy?: SnapshotSettings['restorePolicy'];
}

const snapshots: SnapshotSettings = {
  intervalMs: 5_000,
  restorePolicy: 'auto',
  verifyIntervalMs: null,
  keepAllMs: 3_600_000,
  keepCount: null,
};

/** A cluster that has taken its first snapshot and is running continuous backup. */
export async function continuousBackupWorld({
  size = 1,
  delayMs = 1_000,
  restorePolicy = 'auto',
  ...watcher
}: Options = {}) {
  const chosen: Chosen[] = [];
  const world = (): World => run.world;
  const [state, stored] = [new RestoredStateChecker(world), new ChangeLogChecker(world)];
  const happened = (event: WorldEvent) => void (event.kind === 'chosen' && chosen.push(event));
  const changes = { delayMs, fullIntervalMs: 86_400_000 };
  const run = emptyWorld([state, stored, { happened }, watcher], {
    size,
    onExit: 'stop-etcd',
    snapshots: { ...snapshots, restorePolicy, changes },
  });
  for (const machine of run.world.machines) machine.startE2d();
  await run.pass(size === 1 ? 2_000 : 8_000);
  let count = 0;
  return {
    run,
    state,
    stored,
    chosen,
    /** Writes `times` new keys, by default one per segment. Returns the last revision. */
    async write(times = 1, eachMs = 1_200): Promise<number> {
      const client = clientOf(run.world, machineAt(run.world, 0));
      let revision = 0;
      for (let left = times; left > 0; left -= 1) {
        count += 1;
        revision = Number(await resultOf(run, client.put(`key/${count}`, 'value'), eachMs));
      }
      return revision;
    },
    strike(kind: FaultKind, strength = 0.01): () => void {
      const end = inject(run.world, { kind, atMs: 0, forMs: 0, machines: [0], strength });
      if (end === null) throw new Error(`${kind} found nothing to strike`);
      return end;
    },
    /** Loses all disks. Returns the revision that is restored, or null while the cluster waits. */
    async lose(): Promise<number | null> {
      const before = chosen.length;
      state.check(run.world);
      await loseAllDisks(run);
      await run.pass(5_000);
      return chosen[before]?.keyspace.revision ?? null;
    },
    said: () => [...state.violations, ...stored.violations].map(({ sentence }) => sentence),
  };
}
