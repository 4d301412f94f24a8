import type { ClusterId } from '../../../../machines/facts.ts';
import { healthOf } from '../../../node/reports/health.ts';
import { servingClusters, servingMachines } from '../health.ts';
import type { SimulatedMachine } from '../simulated-machine.ts';
import { statusOf } from '../status-of.ts';
import type { World } from '../world.ts';
import type { Checker, Violation } from './checker.ts';

/** The time that two clusters with one label have to find each other after the last fault. */
export const splitNoticeMs = 60_000;

/**
 * Checks S33 while old volumes are back next to a new cluster with the same gossip label. Exactly
 * one cluster is ready, so that a Service sends all clients to it. If two have served, both ask for
 * an operator, and e2d stops neither.
 */
export class SplitChecker implements Checker {
  readonly violations: Violation[] = [];
  /** The clusters that have served at the same time since the faults ended, if any did. */
  readonly sides = new Set<ClusterId>();
  readonly #calmAtMs: number;

  /** `calmAtMs` is when the old volumes are back and all faults are over. */
  constructor(calmAtMs: number) {
    this.#calmAtMs = calmAtMs;
  }

  /** Must be called frequently, until the operator starts to repair the cluster. */
  check(world: World): void {
    const atMs = world.time.nowMs();
    // If a fault stops one side, e2d may keep it from starting again.
    if (atMs < this.#calmAtMs) return;
    const clusters = servingClusters(world);
    if (clusters.length > 1) for (const id of clusters) this.sides.add(id);
    if (atMs < this.#calmAtMs + splitNoticeMs || this.violations.length > 0) return;
    const serving = servingMachines(world);
    if (!serving.some(isReady)) {
      const sentence = 'old volumes have returned, and no node is ready';
      this.violations.push({ rule: 'liveness', sentence, atMs });
    }
    for (const sentence of this.#problems(serving)) {
      this.violations.push({ rule: 'S33', sentence, atMs });
    }
  }

  *#problems(serving: readonly SimulatedMachine[]): Generator<string> {
    const ready = serving.filter(isReady);
    const readyClusters = new Set(ready.map(clusterOf));
    if (readyClusters.size > 1) yield `${namesOf(ready)} are all ready, but in different clusters`;
    for (const id of this.sides) {
      const nodes = serving.filter((one) => clusterOf(one) === id);
      if (nodes.length === 0) yield `cluster ${id} was one side of a split, and no longer serves`;
      const silent = nodes.filter((one) => statusOf(one)?.needsOperator !== true);
      if (silent.length === 0) continue;
      yield `two clusters serve with one label, but no operator is requested on ${namesOf(silent)}`;
    }
  }
}

/** Tells whether the readiness probe passes on a machine whose etcd serves. */
function isReady(machine: SimulatedMachine): boolean {
  const report = statusOf(machine);
  return report !== null && healthOf(report) !== 'down';
}

function clusterOf({ disk }: SimulatedMachine): ClusterId | undefined {
  return disk.data?.clusterId;
}

function namesOf(machines: readonly SimulatedMachine[]): string {
  return machines.map(({ name }) => name).join(', ');
}
