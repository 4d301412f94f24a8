import type { ClusterId } from '../../../../machines/facts.ts';
import { restoredFrom } from '../etcd/restored-data.ts';
import { votersOf } from '../health.ts';
import type { SimulatedMachine } from '../simulated-machine.ts';
import type { World } from '../world.ts';
import type { Checker, Violation } from './checker.ts';
import { IsolationTracker } from './isolation.ts';

/** The time for a replaced cluster to find its replacement in gossip, ask it, and step down. */
const stepDownMs = 10_000;

interface ClusterOrigin {
  /** The cluster whose snapshot it was restored from, or null if it started empty. */
  readonly parent: ClusterId | null;
}

/**
 * Checks that only one cluster ever started empty, even if it acknowledged no write. A second one
 * may start empty only if no trace of the first was left. All other clusters must be restored, and
 * no two may serve at the same time.
 */
export class SingleLineageChecker implements Checker {
  readonly violations: Violation[] = [];
  readonly #origins = new Map<ClusterId, ClusterOrigin>();
  /** Clusters that started empty when no trace of an earlier cluster was in reach. */
  readonly #freshStarts = new Set<ClusterId>();
  /** Clusters that new machines created while the old members were down, and the old clusters. */
  readonly #unaware = new Set<ClusterId>();
  readonly #isolation = new IsolationTracker();

  /** Must be called frequently, because a cluster's first data shows its origin. */
  check(world: World): void {
    this.#isolation.check(world);
    for (const machine of world.machines) {
      const { data } = machine.disk;
      if (data === null || data.log.length === 0 || this.#origins.has(data.clusterId)) continue;
      const parent = restoredFrom(data)?.keyspace.clusterId ?? null;
      this.#origins.set(data.clusterId, { parent });
      if (parent !== null || this.#origins.size === 1) continue;
      // e2d did not start an unrelated cluster. Joining one has its own checker.
      if (!world.strangers.has(data.clusterId)) this.#checkEmpty(world, data.clusterId);
      const witnesses = world.machines.filter((one) => knowsOtherCluster(one, data.clusterId));
      if (witnesses.length > 0) {
        if (!looksLikeFirstStart(world, machine, witnesses)) continue;
        world.accept('looks-like-first-start');
        for (const id of this.#origins.keys()) this.#unaware.add(id);
      }
      this.#freshStarts.add(data.clusterId);
    }
  }

  finish(world: World): void {
    const { time } = world;
    this.check(world);
    const ids = world.clusterIds;
    const roots = ids.filter(
      (id) => (this.#origins.get(id)?.parent ?? null) === null && !this.#freshStarts.has(id),
    );
    if (roots.length > 1) {
      const message = `etcd ran in ${roots.length} clusters: ${roots.join(', ')}`;
      this.violations.push({ rule: 'S7', sentence: message, atMs: time.nowMs() });
    }
    this.#checkNoOverlap(world);
    const isLeft = (id: ClusterId) =>
      world.machines.some(({ disk }) => disk.data?.clusterId === id);
    if ([...this.#unaware].filter(isLeft).length > 1) world.isBeyondRemedy = true;
  }

  /** Checks S4: no cluster starts empty while the backup store has a snapshot of an earlier one. */
  #checkEmpty({ store, time }: World, clusterId: ClusterId): void {
    const [existingSnapshot] = store?.snapshots ?? [];
    if (existingSnapshot === undefined) return;
    const message = `cluster ${clusterId} started empty, but the backup store contains ${existingSnapshot.id}`;
    this.violations.push({ rule: 'S4', sentence: message, atMs: time.nowMs() });
  }

  /**
   * Checks that a cluster acknowledges no writes once it has a successor. If an operator replaced
   * it, it has `stepDownMs` to find that out after it returns. If it was isolated from its
   * replacement, it may continue, but must then keep its data for the operator (S15).
   */
  #checkNoOverlap(world: World): void {
    const { acknowledged, replaced } = world;
    const mayContinue = new Set(
      world.clusterIds.filter(
        (id) => this.#isolation.riskOf(world, id) && !hasSteppedDown(world, id),
      ),
    );
    const superseded = new Set<ClusterId>();
    const returnedAtMs = new Map<ClusterId, number>();
    let current: ClusterId | null = null;
    for (const { clusterId, atMs } of acknowledged) {
      if (clusterId === current) continue;
      if (superseded.has(clusterId)) {
        const sinceMs = returnedAtMs.get(clusterId) ?? atMs;
        returnedAtMs.set(clusterId, sinceMs);
        if (this.#unaware.has(clusterId) && this.#unaware.has(current ?? '')) continue;
        const isSteppingDown = replaced.has(clusterId) && atMs - sinceMs <= stepDownMs;
        if (mayContinue.has(clusterId) && world.accept(this.#isolation.riskOf(world, clusterId)))
          continue;
        if (isSteppingDown && world.accept('old-majority-returned')) continue;
        const successor = `its successor ${current}`;
        const message = `cluster ${clusterId} acknowledges writes alongside ${successor}`;
        this.violations.push({ rule: 'S7', sentence: message, atMs });
        return;
      }
      if (current !== null) superseded.add(current);
      current = clusterId;
    }
  }
}

/** Tells whether e2d, and not a fault, has left a cluster without a quorum of disks. */
function hasSteppedDown(world: World, clusterId: ClusterId): boolean {
  const { ids, quorum } = votersOf(world, clusterId);
  const remaining = world.machines.filter(({ disk }) => ids.includes(disk.kept?.memberId ?? ''));
  return remaining.length < quorum && !world.lostClusters.has(clusterId);
}

/** Tells whether a machine knows of another cluster, by its data or by its identity. */
function knowsOtherCluster({ disk, identity }: SimulatedMachine, clusterId: ClusterId): boolean {
  const known = [disk.data, ...disk.everything, identity].map((one) => one?.clusterId);
  return known.some((one) => typeof one === 'string' && one !== clusterId);
}

/** Tells whether a full set of new machines had no way to learn what the `witnesses` know. */
function looksLikeFirstStart(
  world: World,
  founder: SimulatedMachine,
  witnesses: readonly SimulatedMachine[],
): boolean {
  const { requiredSize, clusterExists } = founder.config;
  const newMachines = world.machines.filter((one) => !witnesses.includes(one));
  return (
    world.store === null &&
    !clusterExists &&
    newMachines.length >= requiredSize &&
    !newMachines.some((one) => witnesses.some((witness) => one.reachesE2d(witness)))
  );
}
