import type { ClusterId } from '../../../../machines/facts.ts';
import { areConnected, isEtcdRunning, votersOf } from '../health.ts';
import type { KnownRisk } from '../known-risks.ts';
import type { SimulatedMachine } from '../simulated-machine.ts';
import type { World } from '../world.ts';

/**
 * The shortest isolation that can lead to two clusters. Members stop stepping down after 10 s with
 * quorum (S15), and gossip may need half of that to find a node again.
 */
const minIsolationMs = 5_000;

/**
 * Finds clusters that an operator replaced with `e2d recover`, but that kept a quorum while they
 * could not learn of the replacement, and clusters from two recoveries that knew nothing of each
 * other. Only then may two clusters serve (S15). It uses nothing that e2d reports.
 */
export class IsolationTracker {
  /** The start of the current isolation of each replaced cluster. */
  readonly #sinceMs = new Map<ClusterId, number>();
  readonly #isolated = new Set<ClusterId>();

  /** Must be called frequently. */
  check(world: World): void {
    const nowMs = world.time.nowMs();
    for (const clusterId of world.replaced) {
      if (this.#isolated.has(clusterId)) continue;
      const sinceMs = this.#sinceMs.get(clusterId) ?? nowMs;
      if (nowMs - sinceMs >= minIsolationMs && world.hasSuccessor(clusterId)) {
        this.#isolated.add(clusterId);
      } else if (!canReachSuccessor(world, clusterId) && hasQuorum(world, clusterId)) {
        this.#sinceMs.set(clusterId, sinceMs);
      } else {
        this.#sinceMs.delete(clusterId);
      }
    }
  }

  /** Returns the known risk that lets this cluster serve next to a later one, if any does. */
  riskOf({ recoveries, clusterIds }: World, clusterId: ClusterId): KnownRisk | null {
    if (this.#isolated.has(clusterId)) return 'old-majority-isolated';
    return recoveries.hasRival(clusterId, clusterIds) ? 'recovered-twice' : null;
  }
}

function machinesOf({ machines }: World, clusterId: ClusterId): readonly SimulatedMachine[] {
  return machines.filter(({ disk }) => disk.data?.clusterId === clusterId);
}

/** Tells whether a quorum of voters runs and is connected. An election is not an interruption. */
function hasQuorum(world: World, clusterId: ClusterId): boolean {
  const running = machinesOf(world, clusterId).filter(isEtcdRunning);
  if (running.length === 0) return false;
  const { ids, quorum } = votersOf(world, clusterId);
  const voters = running.filter(({ disk }) => ids.includes(disk.data?.memberId ?? ''));
  return voters.some(
    (one) => voters.filter((other) => areConnected(world, one, other)).length >= quorum,
  );
}

/** Tells whether a running e2d of this cluster is connected to a running node of a later one. */
function canReachSuccessor(world: World, clusterId: ClusterId): boolean {
  const isUp = (machine: SimulatedMachine) =>
    isEtcdRunning(machine) && machine.e2dProcess?.time.isRunning === true;
  const successors = world.successorsOf(clusterId).flatMap((id) => machinesOf(world, id));
  return machinesOf(world, clusterId)
    .filter(isUp)
    .some((one) => successors.some((other) => isUp(other) && areConnected(world, one, other)));
}
