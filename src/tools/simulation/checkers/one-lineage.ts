import type { ClusterId } from '../../../../machines/facts.ts';
import { restoredFrom } from '../etcd/restored-data.ts';
import { votersOf } from '../health.ts';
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
  /** Clusters that started empty when no trace of an earlier cluster was left. */
  readonly #freshStarts = new Set<ClusterId>();
  readonly #isolation = new IsolationTracker();

  /** Must be called frequently, because a cluster's first data shows its origin. */
  check(world: World): void {
    this.#isolation.check(world);
    for (const { disk } of world.machines) {
      const { data } = disk;
      if (data === null || data.log.length === 0 || this.#origins.has(data.clusterId)) continue;
      const parent = restoredFrom(data)?.keyspace.clusterId ?? null;
      this.#origins.set(data.clusterId, { parent });
      if (parent !== null || this.#origins.size === 1) continue;
      this.#checkEmpty(world, data.clusterId);
      if (!hasTraceOfEarlierCluster(world, data.clusterId)) this.#freshStarts.add(data.clusterId);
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
      [...replaced].filter((id) => this.#isolation.wasIsolated(id) && !hasSteppedDown(world, id)),
    );
    const superseded = new Set<ClusterId>();
    const returnedAtMs = new Map<ClusterId, number>();
    let current: ClusterId | null = null;
    for (const { clusterId, atMs } of acknowledged) {
      if (clusterId === current) continue;
      if (superseded.has(clusterId)) {
        const sinceMs = returnedAtMs.get(clusterId) ?? atMs;
        returnedAtMs.set(clusterId, sinceMs);
        if (mayContinue.has(clusterId)) continue;
        if (replaced.has(clusterId) && atMs - sinceMs <= stepDownMs) continue;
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

/** Tells whether any machine knows of an earlier cluster, by its data or by its identity. */
function hasTraceOfEarlierCluster({ machines }: World, clusterId: ClusterId): boolean {
  return machines.some(({ disk, identity }) => {
    const known = [disk.data, ...disk.everything, identity].map((one) => one?.clusterId);
    return known.some((one) => typeof one === 'string' && one !== clusterId);
  });
}
