import type { E2dEntry } from '../../../../machines/backup/snapshot-order.ts';
import type { BootstrapPlan, ClusterId } from '../../../../machines/facts.ts';
import { volatilePrefix } from '../../../adapters/etcd/e2d-keys/keys.ts';
import {
  buildChangeLog,
  lineageDirectory,
} from '../../../cluster/backup/change-log/segments/change-log-layout.ts';
import { dataKey, recordKey } from '../../../cluster/backup/listing/layout.ts';
import type { Keyspace } from '../etcd/keyspace.ts';
import { writeName } from '../etcd/writes.ts';
import type { WorldEvent } from '../events.ts';
import { expectedClusterId, isClusterHealthy } from '../health.ts';
import { writesOf } from '../store/apply-changes.ts';
import type { SimulatedStore } from '../store/simulated-store.ts';
import { futureEtcdVersion } from '../store/stored-snapshot.ts';
import type { World } from '../world.ts';
import { lineageIn } from './backup-retention.ts';
import type { Checker, Violation } from './checker.ts';

/** The time that a healthy cluster may take to back up a change, beyond the configured delay. */
const uploadGraceMs = 2_000;

type ChosenEvent = Extract<WorldEvent, { readonly kind: 'chosen' }>;

/**
 * Checks the continuous backup. A healthy cluster has backed up all its writes after the delay. An
 * automatic restore never omits a backed-up write, even one after a gap in the change log, for
 * which e2d must wait (S1). It may repeat an operator's rollback that took effect, and was lost
 * before its first snapshot, because the operator has discarded the later writes. Those never
 * return automatically once the backup store shows the rollback (S35).
 */
export class ChangeLogChecker implements Checker {
  readonly violations: Violation[] = [];
  readonly #world: () => World;
  /** The content hash of the last installed restore, if an operator chose it. */
  #orderedSha256: string | null = null;
  /** The content hash of each cluster that was installed on an operator's request. */
  readonly #orderedClusters = new Map<ClusterId, string>();
  #lastOrdered: BootstrapPlan | null = null;

  constructor(world: () => World) {
    this.#world = world;
  }

  happened(event: WorldEvent): void {
    if (event.kind === 'chosen' && event.order === null) this.#checkChoice(event);
    if (event.kind !== 'installed' || event.plan.snapshot === undefined) return;
    const { sha256, isOrdered } = event.plan.snapshot;
    const data = this.#world().machines.find(({ name }) => name === event.machine)?.disk.data;
    if (isOrdered && data) this.#orderedClusters.set(data.clusterId, sha256);
    if (isOrdered) this.#lastOrdered = event.plan;
    if (isOrdered) this.#orderedSha256 = sha256;
    else if (sha256 !== this.#orderedSha256) this.#orderedSha256 = null;
  }

  /** A rollback has taken effect once its cluster has acknowledged a write. */
  #repeatsRollback({ sha256 }: Keyspace): boolean {
    const { acknowledged } = this.#world().etcd;
    return (
      sha256 === this.#orderedSha256 &&
      acknowledged.some(({ clusterId }) => this.#orderedClusters.get(clusterId) === sha256)
    );
  }

  /** Says what the listing shows of the last rollback, while that has no snapshot. */
  #listedRollback(store: SimulatedStore, shown: readonly string[]): 'recorded' | 'outlived' | null {
    const { id, snapshot } = this.#lastOrdered ?? {};
    const has = (prefix: string) => shown.some((key) => key.startsWith(prefix));
    if (!has(`e2d.rollback/${id}/${snapshot?.replaces}/`)) return null;
    if (store.snapshots.some(({ record }) => record.lineage === id)) return null;
    return has(`e2d.alive/${snapshot?.replaces}/${id}/`) ? 'outlived' : 'recorded';
  }

  #checkChoice({ machine, keyspace, shown = [] }: ChosenEvent): void {
    const world = this.#world();
    const { store } = world;
    const lineage = lineageIn(keyspace);
    if (store === null || lineage === null) return;
    const rollback = this.#listedRollback(store, shown);
    if (rollback !== 'outlived' && this.#repeatsRollback(keyspace)) return;
    const { replaces, revision = 0 } = this.#lastOrdered?.snapshot ?? {};
    if (rollback === 'recorded' && lineage === replaces && keyspace.revision > revision) {
      this.#reportViolation(
        'S35',
        `${machine} automatically chose writes that a rollback discarded`,
      );
    }
    // `DamagedMembersChecker` judges a restore of a member that has skipped writes.
    if (world.damage.lacksWrites(keyspace)) return;
    const restoredWrites = new Set(keyspace.writes);
    const newer = newerSnapshot(world, keyspace, shown);
    if (newer !== undefined) {
      this.#reportViolation('S1', `${machine} automatically chose older data than ${newer.id}`);
    }
    const [missingChange] = intactSnapshots(store)
      .filter(({ record }) => record.lineage === lineage)
      .flatMap((entry) => segmentsAfterSnapshot(entry, store))
      .filter(([key, { isForeign }]) => shown.includes(key) && !isForeign)
      .filter(([, { closedAtMs }]) => !world.isForgotten({ atMs: closedAtMs }))
      .flatMap(([, { changes }]) => changes)
      .filter((change) => !writesOf([change]).every((write) => restoredWrites.has(write)));
    if (missingChange === undefined) return;
    const omission = `without revision ${missingChange.revision}, which is backed up`;
    this.#reportViolation(
      'S1',
      `${machine} automatically chose revision ${keyspace.revision}, ${omission}`,
    );
  }

  finish(world: World): void {
    const { store, machines, time } = world;
    const delayMs = machines[0]?.config.snapshots?.backupDelayMs ?? null;
    if (store === null || delayMs === null || !isClusterHealthy(world)) return;
    const clusterId = expectedClusterId(world);
    const due = world.acknowledged.findLast(
      (write) =>
        write.clusterId === clusterId &&
        write.value !== null &&
        write.atMs < time.nowMs() - delayMs - uploadGraceMs,
    );
    if (due === undefined) return;
    const write = writeName(due.key, due.value ?? '');
    const snapshots = intactSnapshots(store);
    if (snapshots.some((one) => writesFrom(one, store).includes(write))) return;
    if (snapshots.some((one) => writesInDamagedLog(one, store).includes(write))) {
      return void world.accept('damaged-segment');
    }
    const seconds = Math.round((time.nowMs() - due.atMs) / 1_000);
    const what = `revision ${due.revision}, written ${seconds} s ago`;
    this.#reportViolation(
      'liveness',
      `the cluster is healthy, but its backup cannot restore ${what}`,
    );
  }

  #reportViolation(rule: Violation['rule'], message: string): void {
    this.violations.push({ rule, sentence: message, atMs: this.#world().time.nowMs() });
  }
}

type IntactSnapshot = E2dEntry & { readonly keyspace: Keyspace };

/** Returns the snapshots that no fault has made unusable, whatever e2d's restore tests found. */
export function intactSnapshots(store: SimulatedStore): readonly IntactSnapshot[] {
  return store.snapshots.flatMap((entry) => {
    const { encryptionKeyId, etcdVersion } = entry.record;
    const data = store.objects.get(dataKey(entry.id));
    if (data?.kind !== 'data' || data.damage !== null) return [];
    const isUsable = encryptionKeyId === null && etcdVersion !== futureEtcdVersion;
    return isUsable ? [{ keyspace: data.keyspace, ...entry }] : [];
  });
}

/** Finds a listed snapshot of the chosen cluster, or a later one, with a write that is left out. */
function newerSnapshot(world: World, chosen: Keyspace, shown: readonly string[]) {
  const { store, clusterIds, givenUp } = world;
  // `CopyChecker` judges a restore of another deployment's data.
  if (store === null || !clusterIds.includes(chosen.clusterId)) return undefined;
  const since = clusterIds.slice(clusterIds.indexOf(chosen.clusterId));
  const restored = new Set(chosen.writes);
  const omitted = new Set(
    world.acknowledged
      .filter(({ clusterId, key }) => since.includes(clusterId) && !key.startsWith(volatilePrefix))
      .flatMap(({ key, value }) => (value === null ? [] : writeName(key, value)))
      .filter((write) => !restored.has(write)),
  );
  return intactSnapshots(store)
    .filter(({ id, record }) => shown.includes(recordKey(id)) && !givenUp.has(record.lineage))
    .filter(({ keyspace }) => since.includes(keyspace.clusterId))
    .find(({ keyspace }) => keyspace.writes.some((write) => omitted.has(write)));
}

function segmentDirectory({ id, record }: E2dEntry): string {
  return `${lineageDirectory(record.lineage)}${id}/`;
}

export function segmentsAfterSnapshot(entry: E2dEntry, { segments }: SimulatedStore) {
  const directory = segmentDirectory(entry);
  return segments.filter(([key]) => key.startsWith(directory));
}

function writesInDamagedLog(entry: E2dEntry, store: SimulatedStore): readonly string[] {
  if (![...store.damagedSegments].some((key) => key.startsWith(segmentDirectory(entry)))) return [];
  return writesOf(segmentsAfterSnapshot(entry, store).flatMap(([, { changes }]) => changes));
}

/** Returns the writes of a snapshot, and of its change log up to the first gap. */
export function writesFrom(entry: IntactSnapshot, store: SimulatedStore): readonly string[] {
  const laterSegments = segmentsAfterSnapshot(entry, store);
  const listed = laterSegments.map(([key]) => ({ key, sizeBytes: 0 }));
  const contiguousKeys = new Set(
    buildChangeLog(entry.record, listed, []).segments.map(({ key }) => key),
  );
  const restorableSegments = laterSegments.filter(([key]) => contiguousKeys.has(key));
  const changes = restorableSegments.flatMap(([, segment]) => segment.changes);
  return [...entry.keyspace.writes, ...writesOf(changes)];
}
