import type { ClusterId } from '../../../../machines/facts.ts';
import { quorumOf } from '../../../../machines/quorum.ts';
import { volatilePrefix } from '../../../adapters/etcd/e2d-keys/keys.ts';
import type { AcknowledgedWrite } from '../etcd/events.ts';
import { restoredFrom } from '../etcd/restored-data.ts';
import { writeName } from '../etcd/writes.ts';
import type { StatedLoss, WorldEvent } from '../events.ts';
import { servingClusters } from '../health.ts';
import type { World } from '../world.ts';
import type { Checker, Violation } from './checker.ts';
import { hasUnsettledDamage } from './hidden-damage.ts';
import { type RestoreSource, restorableSources } from './restorable.ts';

/** The acknowledged writes of one cluster, and the restore sources at one point in time. */
interface Inventory {
  readonly histories: readonly (readonly AcknowledgedWrite[])[];
  readonly sources: readonly RestoreSource[];
  readonly hasDamagedValue: boolean;
}

/**
 * Checks the data loss of the operator's recovery. The recovered cluster must not lose more
 * acknowledged writes than the most complete source lacked (S15). It must not lose a restorable
 * write unless the confirmation said so.
 */
export class MinimalLossChecker implements Checker {
  readonly violations: Violation[] = [];
  readonly #world: () => World;
  /** The writes that each restored cluster started with. Its disks may be lost later. */
  readonly #inherited = new Map<ClusterId, ReadonlySet<string>>();
  /** The clusters of rollbacks that a majority has installed, also if they have not served yet. */
  readonly #rolledBack = new Set<ClusterId>();
  /** The inventory from when the operator started the repair. */
  #beforeRepair: Inventory | null = null;
  #confirmed: (Inventory & { readonly loss: StatedLoss }) | null = null;
  /** The snapshot that the latest request named, if that request came before the repair. */
  #requestedId: string | null = null;
  /** That snapshot, if it was chosen during the repair. */
  #namedEarlier: RestoreSource | null = null;

  constructor(world: () => World) {
    this.#world = world;
  }

  /** True if the operator found no readable disk and no usable backup. */
  get wasNothingLeft(): boolean {
    return this.#beforeRepair?.sources.length === 0;
  }

  check({ machines }: World): void {
    for (const id of installedRollbacks(machines)) this.#rolledBack.add(id);
    for (const { disk } of machines) {
      if (disk.data === null || this.#inherited.has(disk.data.clusterId)) continue;
      const origin = restoredFrom(disk.data);
      if (origin) this.#inherited.set(disk.data.clusterId, new Set(origin.keyspace.writes));
    }
  }

  happened(event: WorldEvent): void {
    if (event.kind === 'operatorArrived') this.#beforeRepair = this.#takeInventory();
    if (event.kind === 'confirmed')
      this.#confirmed = { ...this.#takeInventory(), loss: event.loss };
    if (event.kind === 'ordered') {
      this.#requestedId = this.#beforeRepair === null ? event.order.snapshotId : null;
      this.#namedEarlier = null;
    }
    if (event.kind === 'chosen' && this.#beforeRepair !== null) {
      const source = { name: event.snapshotId, writes: new Set(event.keyspace.writes) };
      const isRequested = event.order !== null && event.snapshotId === this.#requestedId;
      this.#namedEarlier = isRequested ? source : null;
    }
  }

  finish(world: World): void {
    const [clusterId, other] = servingClusters(world);
    if (clusterId === undefined || other !== undefined) return;
    const served = world.etcd.durableWrites(clusterId);
    for (const message of [this.#avoidableLoss(served), this.#unstatedLoss(served)]) {
      if (message === null) continue;
      this.violations.push({ rule: 'S15', sentence: message, atMs: world.time.nowMs() });
    }
  }

  #takeInventory(): Inventory {
    const world = this.#world();
    this.check(world);
    const writes = world.acknowledged.filter(isClientWrite);
    const histories = currentClusters(world, this.#rolledBack).map((id) =>
      writes.filter((one) => one.clusterId === id || this.#inherited.get(id)?.has(nameOf(one))),
    );
    const hasDamagedValue = world.store !== null && hasUnsettledDamage(world.store, world.damage);
    return { histories, sources: restorableSources(world), hasDamagedValue };
  }

  #avoidableLoss(served: ReadonlySet<string>): string | null {
    // S38: the operator may give up later writes to get the true value back.
    if (this.#beforeRepair?.hasDamagedValue) return null;
    const { histories = [], sources: all = [] } = this.#beforeRepair ?? {};
    // A remedy that only lets a waiting restore continue has not chosen its source.
    const sources = this.#namedEarlier === null ? all : [this.#namedEarlier];
    return errorIfAllFail(histories, (history) => {
      const lost = missingFrom(served, history).length;
      const [best] = sources
        .map(({ name, writes }) => ({ name, lacks: missingFrom(writes, history).length }))
        .sort((a, b) => a.lacks - b.lacks);
      if (best === undefined || lost <= best.lacks) return null;
      return `the remedy lost ${lost} acknowledged writes, but ${best.name} lacked only ${best.lacks}`;
    });
  }

  #unstatedLoss(served: ReadonlySet<string>): string | null {
    if (this.#confirmed === null) return null;
    const { histories, sources, loss } = this.#confirmed;
    return errorIfAllFail(histories, (history) => {
      const unstated = missingFrom(served, history)
        .filter((write) => sources.some(({ writes }) => writes.has(nameOf(write))))
        .filter((write) => !covers(loss, write, this.#world()));
      const [first] = unstated;
      if (first === undefined) return null;
      return `the remedy lost ${unstated.length} writes that its confirmation did not mention, the first at revision ${first.revision}`;
    });
  }
}

/**
 * Returns the clusters whose writes count: those that serve, or else the newest one. Writes that an
 * earlier restore discarded are not part of its history.
 */
function currentClusters(world: World, rolledBack: ReadonlySet<ClusterId>): readonly ClusterId[] {
  const serving = servingClusters(world);
  if (serving.length > 0) return serving;
  const written = new Set(world.acknowledged.map(({ clusterId }) => clusterId));
  return world.clusterIds.filter((id) => written.has(id) || rolledBack.has(id)).slice(-1);
}

/** Once a majority has installed a rollback, the old cluster can acknowledge no more writes. */
function installedRollbacks(machines: World['machines']): readonly ClusterId[] {
  return machines.flatMap(({ identity, disk: { data } }) => {
    const { stage, plan } = identity?.plan ?? {};
    if (data === null || stage !== 'launched' || plan?.snapshot?.replaces === undefined) return [];
    const installed = machines.filter(({ disk }) => disk.data?.clusterId === data.clusterId);
    const isMajority = installed.length >= quorumOf(plan.members.length);
    return isMajority && !plan.snapshot.isRebuild ? [data.clusterId] : [];
  });
}

/** When two clusters serve, the operator may keep either of them. */
function errorIfAllFail<T>(items: readonly T[], errorOf: (item: T) => string | null) {
  const errors = items.map(errorOf);
  return errors.includes(null) ? null : (errors[0] ?? null);
}

/** After skipped writes, the backup may have another revision for a write than its client got. */
function covers(loss: StatedLoss, write: AcknowledgedWrite, { damage }: World): boolean {
  const revision = Number(write.revision);
  const mayDiffer = damage.wasStored || write.isAfterSkippedWrites;
  const shift = mayDiffer ? damage.missingRevisions(write.clusterId) : 0;
  return loss !== null && revision + shift >= loss.from && revision - shift <= loss.to;
}

/** A restore clears or rewrites e2d's own keys (S5), so they do not count. */
function isClientWrite({ key, value }: AcknowledgedWrite): boolean {
  return value !== null && !key.startsWith(volatilePrefix);
}

function nameOf({ key, value }: AcknowledgedWrite): string {
  return writeName(key, value ?? '');
}

function missingFrom(present: ReadonlySet<string>, writes: readonly AcknowledgedWrite[]) {
  return writes.filter((write) => !present.has(nameOf(write)));
}
