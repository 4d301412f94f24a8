import { isE2dEntry } from '../../../../../machines/backup/snapshot-order.ts';
import type { SnapshotRecord } from '../../../../../machines/backup/snapshot-record.ts';
import { lineageDirectory } from '../../../../cluster/backup/change-log/segments/change-log-layout.ts';
import { dataKey } from '../../../../cluster/backup/listing/layout.ts';
import type { Keyspace } from '../../etcd/keyspace.ts';
import { hasRepeatedValues } from '../../repeated-writes.ts';
import type { StoreChange } from '../../store/simulated-store.ts';
import type { Cluster } from '../cluster.ts';
import { openBackup, requesterOf, restore } from '../stored-backup.ts';
import type { BackupWorld } from '../world.ts';
import type { BackupChecker, Report } from './backup-checker.ts';

/** What `latest` restored at the last check. */
interface Latest {
  readonly lineage: string;
  readonly keyspace: Keyspace;
  readonly cluster: Cluster;
}

/**
 * S40: `latest` never moves on to a cluster that started without the data, and the last point
 * before it stays restorable. A gap or a bumped export alone is never reported as a loss.
 */
export class LostDataChecker implements BackupChecker {
  readonly #world: BackupWorld;
  readonly #report: Report;
  #latest: Latest | null = null;

  constructor(world: BackupWorld, report: Report) {
    this.#world = world;
    this.#report = report;
  }

  onStoreChange({ kind, key }: StoreChange): void {
    const { store, original, isShared, damage } = this.#world;
    const body = store.objects.get(key);
    if (kind !== 'objectCreated' || body?.kind !== 'record' || isShared || damage.exists) return;
    const isHarmless = original.replacements.every(({ origin }) => origin === 'bumped export');
    if (isHarmless && body.record.dataLoss)
      this.#report('S40', `${body.record.id} reports a loss, although etcd has kept its data`);
  }

  async check(): Promise<void> {
    const { store, isShared, givenUp, lineages } = this.#world;
    // The other checkers judge what `latest` means among several clusters.
    if (isShared || store.entries.length === 0) return;
    const backup = await openBackup(this.#world);
    const plan = await backup.plan({ kind: 'latest' }, requesterOf(null));
    const before = givenUp.size > 0 ? null : this.#latest;
    if (plan.kind === 'refusal') {
      const hasLoss = store.snapshots.some(({ record }) => record.dataLoss);
      if (before === null || !hasLoss || !this.#wasWiped(before)) return;
      const offered = plan.nearest.map(({ entry }) => lineages.get(entry.record.lineage)?.clusters);
      const isKept = offered.some((all) =>
        [...(all ?? [])].some((one) => !this.#lacksData(one, before)),
      );
      if (plan.nearest.some(({ entry }) => entry.record.dataLoss) && !isKept)
        this.#report('S40', `nothing is left of lineage ${before.lineage}, whose data is lost`);
      return;
    }
    if (!isE2dEntry(plan.entry)) return;
    const keyspace = await restore(plan, backup, this.#world).catch(() => null);
    const { lineage } = plan.entry.record;
    const [cluster] = lineages.get(lineage)?.clusters ?? [];
    if (keyspace === null || cluster === undefined) return;
    if (before && this.#lacksData(cluster, before) && this.#isEvident(before))
      this.#report('S40', `latest restores ${plan.entry.id}, from after etcd lost its data`);
    this.#latest = { lineage, keyspace, cluster };
  }

  #wasWiped(before: Latest): boolean {
    return this.#lacksData(this.#world.original.cluster, before) && this.#isEvident(before);
  }

  /** Tells whether the cluster, or one that it got its data from, started empty after `before`. */
  #lacksData(cluster: Cluster, before: Latest): boolean {
    const { replacements } = this.#world.original;
    const indexOf = (one: Cluster) => replacements.findIndex((other) => other.cluster === one);
    const between = replacements.slice(indexOf(before.cluster) + 1, indexOf(cluster) + 1);
    // If e2d first sees a restored cluster, it cannot know that the restore is of a wiped one.
    const isSeenFirst = (at: number) =>
      at === between.length - 1 || this.#firstSnapshotOf(between[at]?.cluster) !== undefined;
    return between.some(({ origin }, at) => origin === 'no data' && isSeenFirst(at));
  }

  /** A new cluster repeats some values exactly, which can be a tenth of these few keys. */
  #isEvident({ lineage, keyspace, cluster }: Latest): boolean {
    const { replacements } = this.#world.original;
    const kept = keyspace.keys.filter(([, { leaseId }]) => leaseId === null);
    const later = replacements.slice(replacements.findIndex((one) => one.cluster === cluster) + 1);
    // The change log can have grown since the last check.
    const logged = this.#world.store.segments
      .filter(([key]) => key.startsWith(lineageDirectory(lineage)))
      .flatMap(([, { changes }]) => changes)
      .filter((change) => change.revision > keyspace.revision && cluster.history.hasChange(change))
      .flatMap(({ events }) => events)
      .flatMap((one) =>
        one.kind === 'put' && !one.leaseId ? [[Buffer.from(one.key).toString(), one] as const] : [],
      );
    const repeats = (record: SnapshotRecord | undefined) => {
      const data = record && this.#world.store.objects.get(dataKey(record.id));
      const keys = new Map(data?.kind === 'data' ? data.keyspace.keys : []);
      return [...kept, ...logged].some(
        ([key, { createRevision }]) =>
          hasRepeatedValues(key) && keys.get(key)?.createRevision === createRevision,
      );
    };
    return kept.length > 0 && !later.some((one) => repeats(this.#firstSnapshotOf(one.cluster)));
  }

  #firstSnapshotOf(cluster: Cluster | undefined): SnapshotRecord | undefined {
    const { store, lineages } = this.#world;
    const records = store.snapshots
      .map(({ record }) => record)
      .sort((a, b) => (a.id < b.id ? -1 : 1));
    return records.find(
      ({ lineage }) => [...(lineages.get(lineage)?.clusters ?? [])][0] === cluster,
    );
  }
}
