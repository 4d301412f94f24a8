import type { ClusterId } from '../../../machines/facts.ts';
import { restoredFrom } from './etcd/restored-data.ts';
import type { SimulatedMachine } from './simulated-machine.ts';

/** Finds clusters that an operator recovered from one cluster, on nodes that were out of touch. */
export class RivalRecoveries {
  readonly #recoveredOn = new Map<ClusterId, SimulatedMachine>();
  readonly #recoveredTwice = new Set<ClusterId>();
  /** Each restored cluster's ancestors, oldest first, and then the cluster itself. */
  readonly #lines = new Map<ClusterId, readonly ClusterId[]>();

  ordered(clusterId: ClusterId, machine: SimulatedMachine): void {
    const first = this.#recoveredOn.get(clusterId) ?? machine;
    if (first !== machine && !machine.reachesE2d(first)) {
      this.#recoveredTwice.add(clusterId);
    }
    this.#recoveredOn.set(clusterId, machine);
  }

  installed({ disk: { data } }: SimulatedMachine): void {
    const parent = data && restoredFrom(data)?.keyspace.clusterId;
    if (!data || !parent) return;
    this.#lines.set(data.clusterId, [...(this.#lines.get(parent) ?? [parent]), data.clusterId]);
  }

  /** Tells whether a cluster and one of `others` descend from two such recoveries. */
  hasRival(clusterId: ClusterId, others: readonly ClusterId[]): boolean {
    const own = this.#lines.get(clusterId) ?? [];
    return others.some((other) => {
      const theirs = this.#lines.get(other) ?? [];
      const forkAt = own.findIndex((id, at) => id !== (theirs[at] ?? id));
      return this.#recoveredTwice.has(own[forkAt - 1] ?? '');
    });
  }
}
