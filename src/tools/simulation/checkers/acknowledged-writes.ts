import { isOwnData } from '../../../../machines/backup/snapshot-id.ts';
import type { ClusterId } from '../../../../machines/facts.ts';
import { recordKey } from '../../../cluster/backup/listing/layout.ts';
import type { DataDir } from '../etcd/disk.ts';
import type { AcknowledgedWrite } from '../etcd/events.ts';
import type { Keyspace } from '../etcd/keyspace.ts';
import { keyspaceOnDisk } from '../etcd/keyspace-stream.ts';
import { restoredFrom } from '../etcd/restored-data.ts';
import { writeName } from '../etcd/writes.ts';
import type { WorldEvent } from '../events.ts';
import type { KnownRisk } from '../known-risks.ts';
import type { World } from '../world.ts';
import { lineageIn } from './backup-retention.ts';
import { intactSnapshots } from './change-log.ts';
import type { Checker, Violation } from './checker.ts';
import { logReachesKeyspace } from './restored-state.ts';

interface Origin {
  readonly keyspace: Keyspace;
  readonly atMs: number;
}

/**
 * Checks that the log that the voters would elect has every acknowledged write, unless more disks
 * were lost than quorum tolerates. A restored cluster must have every write up to its snapshot. It
 * may lack later writes only if the disks were lost, or if an operator discarded the lineage by
 * name.
 */
export class AcknowledgedWrites implements Checker {
  readonly violations: Violation[] = [];
  /** The initial keyspace of each restored cluster, and when it was first seen. */
  readonly #origins = new Map<ClusterId, Origin>();

  /** The writes in intact snapshots at the time of each automatic restore, by content hash. */
  readonly #backedUpWrites = new Map<string, ReadonlySet<string>>();
  /** The committed revision of each member's log that a recovery chose, by content hash. */
  readonly #committedRevisions = new Map<string, number>();
  /** When each log was last seen on a disk. */
  readonly #logs = new Map<DataDir, number>();
  #world: World | null = null;

  happened(event: WorldEvent): void {
    if (event.kind !== 'chosen' || this.#world === null) return;
    const { store, machines } = this.#world;
    const data = machines.find(({ name }) => name === event.machine)?.disk.data;
    if (data && isOwnData(event.snapshotId)) {
      const { revision } = keyspaceOnDisk({ ...data, log: data.log.slice(0, data.commit) });
      this.#committedRevisions.set(event.keyspace.sha256, revision);
    }
    if (event.order !== null || store === null) return;
    const listed = intactSnapshots(store).filter(({ id }) => store.isListed(recordKey(id)));
    const writes = listed.flatMap(({ keyspace }) => keyspace.writes);
    this.#backedUpWrites.set(event.keyspace.sha256, new Set(writes));
  }

  /** Must be called frequently, because a restored cluster may lose its disks again. */
  check(world: World): void {
    this.#world = world;
    const { machines, time } = world;
    for (const { disk } of machines) {
      const { data } = disk;
      if (data === null) continue;
      this.#logs.set(data, time.nowMs());
      if (this.#origins.has(data.clusterId)) continue;
      const origin = restoredFrom(data);
      if (origin === null) continue;
      this.#origins.set(data.clusterId, { keyspace: origin.keyspace, atMs: time.nowMs() });
    }
  }

  finish(world: World): void {
    this.check(world);
    for (const clusterId of world.clusterIds) this.#check(world, clusterId);
    if (world.etcd.acknowledged.some((one) => world.isForgotten(one)))
      world.accept('all-rolled-back');
  }

  #check(world: World, clusterId: ClusterId): void {
    const { etcd, lostClusters } = world;
    const writes = world.acknowledged.filter(
      (write) => write.clusterId === clusterId && write.value !== null,
    );
    // Ignore restores that were undone by a rollback of the whole cluster.
    const successors = [...this.#origins.values()]
      .filter((origin) => !world.isStillForgotten(origin))
      .filter(({ keyspace }) => keyspace.clusterId === clusterId);
    for (const successor of successors) this.#checkSuccessor(world, writes, successor);
    if (successors.length > 0) return;
    const lost = missingWrites(writes, etcd.durableWrites(clusterId));
    this.#reportViolation(world, lost, lostClusters.get(clusterId));
  }

  #checkSuccessor(world: World, writes: readonly AcknowledgedWrite[], origin: Origin): void {
    const successor = origin.keyspace;
    // `DamagedMembersChecker` judges a restore of a member that has skipped writes.
    if (world.damage.lacksWrites(successor)) return;
    // A recovered log can end with uncommitted entries. The other members may have given the same
    // revisions to other writes, before the recovery or after it.
    const committed = this.#committedRevisions.get(successor.sha256) ?? successor.revision;
    const isLater = ({ revision, atMs, isAfterSkippedWrites = false }: AcknowledgedWrite) =>
      Number(revision) > committed || atMs > origin.atMs || isAfterSkippedWrites;
    const kept = new Set(successor.writes);
    // A cluster that is lost just after a roll-back may have stored only the undone history.
    // That excuses the loss of later writes, except those that a snapshot already held.
    const undoneAtMs = (firstUndoneWriteIn(successor, world) ?? this.#undoneLogOf(successor, world))
      ?.atMs;
    const backedUp = this.#backedUpWrites.get(successor.sha256);
    const before = writes.filter((write) =>
      write.atMs <= (undoneAtMs ?? write.atMs)
        ? !isLater(write)
        : backedUp?.has(writeName(write.key, write.value ?? '')),
    );
    this.#reportViolation(world, missingWrites(before, kept));
    const confirmed = world.givenUp.has(lineageIn(successor) ?? '') ? 'confirmed-loss' : undefined;
    const risk = world.lostClusters.get(successor.clusterId) ?? confirmed;
    this.#reportViolation(world, missingWrites(writes.filter(isLater), kept), risk);
  }

  /**
   * Returns a log with this keyspace, if a rollback undid every such log. No acknowledged write
   * shows that if the histories differ only in when a lease expired.
   */
  #undoneLogOf(keyspace: Keyspace, world: World): { readonly atMs: number } | undefined {
    const logs = [...this.#logs]
      .filter(([data]) => data.clusterId === keyspace.clusterId)
      .map(([data, atMs]) => ({ data, atMs }));
    const hasKeyspace = ({ data }: { readonly data: DataDir }) =>
      logReachesKeyspace(data, keyspace);
    const undone = logs.find((log) => world.isForgotten(log) && hasKeyspace(log));
    const isKept = undone && logs.some((log) => !world.isForgotten(log) && hasKeyspace(log));
    return isKept ? undefined : undone;
  }

  #reportViolation(world: World, lost: readonly AcknowledgedWrite[], risk?: KnownRisk): void {
    const [first] = lost;
    if (first === undefined || world.accept(risk)) return;
    const message =
      `${lost.length} acknowledged writes are lost, starting with ${first.key} at revision ` +
      `${first.revision}`;
    this.violations.push({ rule: 'S1', sentence: message, atMs: world.time.nowMs() });
  }
}

/**
 * Returns the first write in a keyspace that a rollback undid. The surviving history can repeat a
 * key and its value, so a write counts only if that history lacks it.
 */
function firstUndoneWriteIn(keyspace: Keyspace, world: World): AcknowledgedWrite | undefined {
  const nameOf = ({ key, value }: AcknowledgedWrite) => writeName(key, value ?? '');
  const writes = world.etcd.acknowledged.filter(
    ({ clusterId, revision }) =>
      clusterId === keyspace.clusterId && Number(revision) <= keyspace.revision,
  );
  const unexplained = new Set(keyspace.writes);
  for (const write of writes) if (!world.isForgotten(write)) unexplained.delete(nameOf(write));
  // A repeated value identifies no write, but the revision of its key does.
  const keys = new Map(keyspace.keys);
  const isOnlyUndone = ({ key, revision }: AcknowledgedWrite) =>
    keys.get(key)?.modRevision === Number(revision) &&
    writes.every((one) => one.key !== key || one.revision !== revision || world.isForgotten(one));
  return writes.find((write) => unexplained.has(nameOf(write)) || isOnlyUndone(write));
}

function missingWrites(
  writes: readonly AcknowledgedWrite[],
  present: ReadonlySet<string>,
): readonly AcknowledgedWrite[] {
  return writes.filter(({ key, value }) => value !== null && !present.has(writeName(key, value)));
}
