import { basename } from 'node:path';
import { parseSegmentName } from '../../../../machines/backup/change-log-segments.ts';
import { digestAt } from '../../../../machines/backup/digests.ts';
import type { E2dEntry } from '../../../../machines/backup/snapshot-order.ts';
import { dataKey } from '../../../cluster/backup/listing/layout.ts';
import { writesIn } from '../etcd/writes.ts';
import { writesOf } from '../store/apply-changes.ts';
import type { SimulatedStore } from '../store/simulated-store.ts';
import type { World } from '../world.ts';
import { intactSnapshots, segmentsAfterSnapshot } from './change-log.ts';
import { segmentsOfMixedHistory } from './mixed-history.ts';

/** A disk or a backup from which a cluster could be rebuilt. */
export interface RestoreSource {
  readonly name: string;
  /** The writes that the rebuilt cluster would have, as `writeName` names them. */
  readonly writes: ReadonlySet<string>;
}

/**
 * Returns every readable data directory and every usable backup of our clusters. It reads the
 * simulated disks and objects directly, and uses neither e2d's ranking nor its restore planner.
 */
export function restorableSources(world: World): readonly RestoreSource[] {
  const disks = world.machines
    .filter(({ isGone }) => !isGone)
    .flatMap(({ name, disk }) =>
      disk.everything.map(({ log }) => ({ name: `the disk of ${name}`, writes: writesIn(log) })),
    );
  return [...disks, ...backups(world)].filter(({ writes }) => writes.size > 0);
}

function backups(world: World): readonly RestoreSource[] {
  const { store, clusterIds, rollBackCount, damage } = world;
  if (store === null) return [];
  const ownSnapshots = intactSnapshots(store).filter((one) =>
    clusterIds.includes(one.keyspace.clusterId),
  );
  return ownSnapshots.map((snapshot) => {
    // After a revert or skipped writes, two change logs can hold different writes at one revision.
    const hasSkipped = damage.wasStored && damage.missingRevisions(snapshot.keyspace.clusterId) > 0;
    const logs =
      rollBackCount > 0 || hasSkipped ? [snapshot] : readableLogs(store, snapshot.record.lineage);
    // The changes of a history that began with a damaged value do not continue an intact one.
    const isOfHistory = ({ id, record }: E2dEntry) => {
      const data = store.objects.get(dataKey(id));
      const isDamaged = data?.kind === 'data' && damage.isIn(data.keyspace);
      return (
        record.ordinal === snapshot.record.ordinal || isDamaged === damage.isIn(snapshot.keyspace)
      );
    };
    const joinable = joinableLogs(store, snapshot, logs.filter(isOfHistory));
    const changes = intactChanges(store, joinable, segmentsOfMixedHistory(snapshot, world));
    const writes = new Set(snapshot.keyspace.writes);
    for (let revision = snapshot.keyspace.revision + 1; changes.has(revision); revision += 1) {
      for (const write of changes.get(revision) ?? []) writes.add(write);
    }
    return { name: `snapshot ${snapshot.id}`, writes };
  });
}

/** A change log outlives damage to its snapshot, but not the loss of the encryption key. */
function readableLogs(store: SimulatedStore, lineage: string): readonly E2dEntry[] {
  return store.snapshots.filter(
    ({ record }) => record.lineage === lineage && record.encryptionKeyId === null,
  );
}

/**
 * S35: another log continues a snapshot's own only if both have a digest of the same revision. So
 * none does if they meet only at a last change that was never compared with etcd.
 */
function joinableLogs(store: SimulatedStore, snapshot: E2dEntry, logs: readonly E2dEntry[]) {
  const own = segmentsAfterSnapshot(snapshot, store).filter(([, { isForeign }]) => !isForeign);
  const [key, last] = own.toSorted(([a], [b]) => a.localeCompare(b)).at(-1) ?? [];
  const end = last?.changes.at(-1)?.revision;
  if (!key || !last?.proof || end === undefined || digestAt(last.proof, end) !== null) return logs;
  const directory = key.slice(0, key.lastIndexOf('/'));
  const isVerified = [...store.objects.keys()].some(
    (other) => other > key && other.startsWith(directory) && other.includes('-verified-'),
  );
  const others = logs.filter(({ id }) => id !== snapshot.id);
  return isVerified || intactChanges(store, others).has(end) ? logs : [snapshot];
}

/** Returns the writes in the undamaged segments of these snapshots' change logs, by revision. */
function intactChanges(
  store: SimulatedStore,
  logs: readonly E2dEntry[],
  leftOut: readonly string[] = [],
) {
  const changes = logs
    .flatMap((entry) => linkableSegments(entry, store))
    .filter(([key]) => !leftOut.includes(key))
    .flatMap(([, { isCut, isForeign, changes }]) => (isCut || isForeign ? [] : changes));
  return new Map(changes.map((change) => [change.revision, writesOf([change])]));
}

/**
 * Segments are linked by their names. If one is deleted, and another node stores its revisions again
 * with other boundaries, nothing leads to the segment after it. Nor does anything lead past a damaged
 * segment once two histories share the log.
 */
function linkableSegments(entry: E2dEntry, store: SimulatedStore) {
  const segments = segmentsAfterSnapshot(entry, store);
  if (![...store.damagedSegments].some((key) => key.includes(entry.id))) return segments;
  const names = segments.map(([key]) => parseSegmentName(basename(key)));
  const ends = new Set(names.map((name) => name?.last));
  const startsInside = (first: number) =>
    !ends.has(first - 1) && names.some((name) => name && name.first < first && name.last >= first);
  const firsts = names.map((name) => name?.first ?? 0);
  const isForked = (at: number) => firsts.filter((first) => first === firsts[at]).length > 1;
  const rivals = firsts.filter((_, at) => segments[at]?.[1].isForeign && isForked(at));
  const cuts = segments
    .flatMap(([key], at) =>
      store.damagedSegments.has(key) && !isForked(at) ? (names[at]?.last ?? []) : [],
    )
    .filter((last) => rivals.some((first) => first <= last + 1));
  const isLinked = (first = 0) => !startsInside(first) && cuts.every((last) => first <= last);
  return segments.filter((_, at) => isLinked(firsts[at]));
}
