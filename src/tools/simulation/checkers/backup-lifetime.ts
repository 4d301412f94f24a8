import type { E2dEntry } from '../../../../machines/backup/snapshot-order.ts';
import type { ClusterId } from '../../../../machines/facts.ts';
import { lineageDirectory } from '../../../cluster/backup/change-log/segments/change-log-layout.ts';
import { dataKey } from '../../../cluster/backup/listing/layout.ts';
import { snapshotState } from '../../../cluster/backup/reports/snapshot-status.ts';
import type { DriverEntry } from '../../../cluster/shared/effects.ts';
import type { AcknowledgedWrite } from '../etcd/events.ts';
import type { WorldEvent } from '../events.ts';
import type { SimulatedE2dProcess } from '../simulated-e2d-process.ts';
import type { SimulatedMachine } from '../simulated-machine.ts';
import type { SimulatedStore } from '../store/simulated-store.ts';
import type { World } from '../world.ts';
import { intactSnapshots, segmentsAfterSnapshot } from './change-log.ts';
import type { Checker, Violation } from './checker.ts';

/** The time for an election, a takeover by another node and an upload, beyond the delay. */
const graceMs = 30_000;
/** A cluster that acknowledges nothing for longer may have lost quorum in between. */
const longestPauseMs = 10_000;
/** An outage of the backup store is retried with a back-off that is at most as long again. */
const recoveryFactor = 2;

/**
 * Checks S30 without regard to the states of the nodes. While a cluster keeps accepting writes, its
 * backup keeps up. Once all members have stopped as planned, the backup has every acknowledged
 * write. Neither is required while a fault affects the backup store, a disk or an e2d.
 */
export class BackupLifetimeChecker implements Checker {
  readonly violations: Violation[] = [];
  readonly #world: () => World;
  /** Writes from before this time may be late because of a fault. */
  #calmSinceMs = 0;
  #storeFailsSinceMs: number | null = null;
  #checkedWrite: AcknowledgedWrite | undefined;
  /** The cluster of each machine whose etcd was last stopped as planned, with time to finish. */
  readonly #stopped = new Map<string, ClusterId>();
  /** When each process got its request to stop. */
  readonly #stopping = new WeakMap<SimulatedE2dProcess, number>();
  /** The processes that are taking a snapshot. */
  readonly #taking = new Set<SimulatedE2dProcess>();

  constructor(world: () => World) {
    this.#world = world;
  }

  stepped(e2dProcess: SimulatedE2dProcess, { event, snapshot }: DriverEntry): void {
    const { time } = this.#world();
    if (snapshotState(snapshot) === 'taking') this.#taking.add(e2dProcess);
    else this.#taking.delete(e2dProcess);
    if (event.type === 'operator.stop.requested') {
      const { identity, hasServed, pid } = snapshot.context;
      const isMember = identity.plan === null || identity.plan.stage === 'launched';
      if (isMember && (hasServed || pid !== null)) this.#stopping.set(e2dProcess, time.nowMs());
    }
    if (event.type === 'operator.hurry.requested') this.#stopping.delete(e2dProcess);
    const sinceMs = this.#stopping.get(e2dProcess);
    if (sinceMs !== undefined && snapshot.matches('stopped')) {
      this.#noteStop(e2dProcess.machine.name, sinceMs);
    }
  }

  happened(event: WorldEvent): void {
    if (event.kind !== 'makingWay' || event.plan.snapshot?.replaces === undefined) return;
    const { machines, time } = this.#world();
    // Writes that only damaged disks hold were lost to the damage, before anyone planned a stop.
    if (!machines.some(({ disk }) => disk.state === 'readable')) return;
    this.#noteStop(event.machine, time.nowMs() - longestPauseMs);
  }

  check(world: World): void {
    const { store, machines, time } = world;
    if (store === null) return;
    const nowMs = time.nowMs();
    this.#storeFailsSinceMs = store.isFaulty ? (this.#storeFailsSinceMs ?? nowMs) : null;
    const backoffMs = recoveryFactor * (nowMs - (this.#storeFailsSinceMs ?? nowMs));
    if (store.isFaulty || machines.some((one) => isDisturbed(world, one))) {
      this.#calmSinceMs = Math.max(this.#calmSinceMs, nowMs + backoffMs);
    }
    for (const killed of [...this.#taking].filter(
      (one) => !machines.some(({ e2dProcess }) => e2dProcess === one),
    )) {
      this.#taking.delete(killed);
      // Without a first snapshot, the next node has no change log to continue, and starts again.
      const { clusterId } = killed.node.driver.snapshot.context.identity;
      if (storedUpTo(store, clusterId ?? '') === 0)
        this.#calmSinceMs = Math.max(this.#calmSinceMs, nowMs);
    }
    for (const { name, etcd, disk } of machines) {
      if (etcd?.isRunning && disk.data?.clusterId === this.#stopped.get(name)) {
        this.#stopped.delete(name);
      }
    }
    this.#checkLag(world, store);
  }

  #checkLag(world: World, store: SimulatedStore): void {
    const last = world.etcd.acknowledged.at(-1);
    const snapshots = world.machines[0]?.config.snapshots;
    if (last === undefined || last === this.#checkedWrite || !snapshots) return;
    this.#checkedWrite = last;
    const dueMs = last.atMs - (snapshots.backupDelayMs ?? snapshots.intervalMs) - graceMs;
    if (dueMs <= this.#calmSinceMs) return;
    const writes = world.acknowledged.filter(({ clusterId }) => clusterId === last.clusterId);
    const since = writes.slice(
      Math.max(
        0,
        writes.findLastIndex(({ atMs }) => atMs <= dueMs),
      ),
    );
    const [due] = since;
    if (due === undefined || due.atMs > dueMs || due.atMs <= this.#calmSinceMs) return;
    if (since.some(({ atMs }, at) => atMs - (since[at - 1] ?? due).atMs > longestPauseMs)) return;
    if (!isJudged(store, due.clusterId)) return;
    if (
      storedUpTo(store, due.clusterId) + world.damage.missingRevisions(due.clusterId) >=
      Number(due.revision)
    )
      return;
    this.#report(`etcd keeps accepting writes, but revision ${due.revision} is not backed up`);
    this.#calmSinceMs = Number.POSITIVE_INFINITY;
  }

  #noteStop(name: string, sinceMs: number): void {
    const world = this.#world();
    const { store, machines } = world;
    const { disk, etcd } = machines.find((one) => one.name === name) ?? {};
    const clusterId = disk?.data?.clusterId;
    if (store === null || clusterId === undefined || etcd?.isRunning) return;
    if (sinceMs <= this.#calmSinceMs || !isJudged(store, clusterId)) return;
    this.#stopped.set(name, clusterId);
    // Machines that stopped with an earlier cluster's data are no members of this one.
    const haveAllStopped = machines.every((one) => {
      const stoppedIn = this.#stopped.get(one.name);
      return stoppedIn === clusterId || (stoppedIn && stoppedIn === one.disk.data?.clusterId);
    });
    const last = world.acknowledged.findLast((write) => write.clusterId === clusterId);
    const stored = storedUpTo(store, clusterId);
    if (!haveAllStopped || last === undefined) return;
    if (stored + world.damage.missingRevisions(clusterId) >= Number(last.revision)) return;
    this.#report(
      `all members stopped as planned, but the backup ends at revision ${stored}, ` +
        `and ${last.revision} was acknowledged`,
    );
  }

  #report(message: string): void {
    this.violations.push({ rule: 'S30', sentence: message, atMs: this.#world().time.nowMs() });
  }
}

/** A backup needs a working e2d and disk. A follower without e2d does not keep it from running. */
function isDisturbed(world: World, machine: SimulatedMachine): boolean {
  const { e2dProcess, etcd, disk, diskDelayMs, effectsFail, answersLost } = machine;
  if (e2dProcess === null) return etcd?.isRunning === true && !isFollower(world, machine);
  const hasDiskFault = disk.full || disk.ioError !== null || !disk.isMounted || diskDelayMs > 0;
  return !e2dProcess.time.isRunning || hasDiskFault || effectsFail > 0 || answersLost > 0;
}

function isFollower({ etcd }: World, { disk: { data } }: SimulatedMachine): boolean {
  const processes = etcd.clusters().get(data?.clusterId ?? '')?.processes ?? [];
  return processes.some(({ memberId, role }) => memberId === data?.memberId && role === 'follower');
}

/**
 * Damage destroys what was stored. Foreign objects and damage to the backup of another cluster
 * excuse nothing.
 */
function isJudged(store: SimulatedStore, clusterId: ClusterId): boolean {
  const intactIds = new Set(intactSnapshots(store).map(({ id }) => id));
  const isDamaged = ({ id, record }: E2dEntry) => {
    const data = store.objects.get(dataKey(id));
    if (data?.kind === 'data' && data.keyspace.clusterId !== clusterId) return false;
    const directory = lineageDirectory(record.lineage);
    return (
      !intactIds.has(id) || [...store.damagedSegments].some((key) => key.startsWith(directory))
    );
  };
  return !store.snapshots.some(isDamaged);
}

/** Returns the last revision of a cluster that a snapshot and the changes after it lead to. */
export function storedUpTo(store: SimulatedStore, clusterId: ClusterId): number {
  const snapshots = intactSnapshots(store).filter((one) => one.keyspace.clusterId === clusterId);
  const logged = loggedRevisions(store, clusterId);
  let revision = Math.max(0, ...snapshots.map(({ keyspace }) => keyspace.revision));
  while (revision > 0 && logged.has(revision + 1)) revision += 1;
  return revision;
}

/** Returns the revisions of a cluster that are in a change log. */
export function loggedRevisions(store: SimulatedStore, clusterId: ClusterId): ReadonlySet<number> {
  const changes = intactSnapshots(store)
    .filter(({ keyspace }) => keyspace.clusterId === clusterId)
    .flatMap((snapshot) => segmentsAfterSnapshot(snapshot, store))
    .flatMap(([, segment]) => segment.changes);
  return new Set(changes.map(({ revision }) => revision));
}
