import { changeLogWritersIn } from '../../../../src/tools/simulation/change-faults.ts';
import { runE2d } from '../../../../src/tools/simulation/operator/commands.ts';
import { statusOf } from '../../../../src/tools/simulation/status-of.ts';
import { continuousBackupWorld } from './changing-world.ts';
import { clientOf, machineAt, resultOf } from './checkers/run-world.ts';

const prefix = 'shop/';

/** A cluster with continuous backup, whose client follows a script. */
export async function historyWorld(options: Parameters<typeof continuousBackupWorld>[0] = {}) {
  const cluster = await continuousBackupWorld(options);
  const { run, state, chosen } = cluster;
  const { world } = run;
  const first = machineAt(world, 0);
  const writer = () => changeLogWritersIn(world)[0] ?? first;
  const restored = () =>
    Object.fromEntries(
      (chosen.at(-1)?.keyspace.keys ?? [])
        .filter(([key]) => key.startsWith(prefix))
        .map(([key, { value }]) => [key.slice(prefix.length), value]),
    );
  async function until(isReached: () => boolean) {
    for (let waitedMs = 0; !isReached(); waitedMs += 500) {
      if (waitedMs > 120_000) throw new Error(`Timed out: ${isReached}`);
      await run.pass(500);
    }
  }
  const untilServing = () =>
    until(() => world.machines.every((one) => statusOf(one)?.quorum.state === 'held'));
  return {
    ...cluster,
    restored,
    until,
    untilServing,
    status: () => statusOf(first),
    /** By default, each key gets its own segment. */
    async put(values: Readonly<Record<string, string>>, eachMs = 1_500) {
      for (const [key, value] of Object.entries(values)) {
        await resultOf(run, clientOf(world, writer()).put(prefix + key, value), eachMs);
      }
    },
    /** Copies all machines. The returned function reverts them, and waits for etcd. */
    copyMachines() {
      const revert = cluster.strike('cluster-rolled-back');
      return async () => {
        state.check(world);
        revert();
        await untilServing();
      };
    },
    /** Like `e2d snapshot save`. */
    async save() {
      const { e2dProcess, identity } = writer();
      const manager = e2dProcess?.host.snapshots;
      if (!manager || !identity?.lineage) throw new Error('No cluster is running.');
      const request = {
        endpoint: clientOf(world, writer()),
        lineage: identity.lineage,
        requiredSize: world.machines.length,
        trigger: 'request',
      } as const;
      await resultOf(run, manager.take(request, new AbortController().signal), 1_000);
    },
    /** Loses all disks. Returns the keys that are restored automatically, or null if e2d waits. */
    loseDisks: async () => ((await cluster.lose()) === null ? null : restored()),
    /** The arguments for `e2d restore` that status offers. */
    offeredPoints: () =>
      (statusOf(first)?.waitingFor?.remedies ?? []).flatMap((remedy) =>
        remedy.kind === 'command' && remedy.args[0] === 'restore' ? remedy.args.slice(1, 2) : [],
      ),
    /** Runs `e2d restore`, and returns the restored keys. */
    async restore(point: string | undefined) {
      if (point === undefined) throw new Error('Status does not offer this point.');
      await resultOf(run, runE2d(world, first, ['restore', point]), 40_000);
      return restored();
    },
  };
}
