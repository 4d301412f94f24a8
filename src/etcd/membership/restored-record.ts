import type { ClusterRecord, PinnedSnapshot } from '../../../machines/facts.ts';
import { ancestorsBefore } from '../../../machines/lifecycle/ancestry.ts';
import { settingsAnew } from '../../../machines/rolling-restart/next-settings.ts';
import type { CallOptions, Condition, EtcdEndpoint, Operation } from '../client/endpoint.ts';
import { EtcdFault } from '../client/etcd-fault.ts';
import { parseClusterRecord, withFormer } from './cluster-record.ts';
import { clusterRecordKey, ordersKey, snapshotMarkerKey, volatilePrefix } from './keys.ts';
import { ordersAfterRestore } from './member-orders.ts';

export interface RestoredCluster {
  /** The record of the new lineage; its parent is filled in from what the snapshot holds. */
  readonly record: ClusterRecord;
  readonly restored: PinnedSnapshot;
}

/**
 * Clears what e2d itself had written before the snapshot was taken, sets the marker and writes the
 * record of the new lineage, in one transaction of the restored cluster (S5). All of its members
 * may ask for it: one does it, and the others find it done. Returns the record that stands.
 */
export async function writeRestoredRecord(
  endpoint: EtcdEndpoint,
  { record, restored }: RestoredCluster,
  options?: CallOptions,
): Promise<ClusterRecord> {
  const old = await endpoint.get(clusterRecordKey, options);
  const orders = ordersAfterRestore((await endpoint.get(ordersKey, options))?.value);
  const known = old && parseClusterRecord(old);
  if (known?.lineage === record.lineage) return known;
  const { id: snapshotId, sha256, revision, replaces, isOrdered, isByHand, leftBehind } = restored;
  const lineage = known?.lineage ?? replaces ?? null;
  const isGivenUp = isOrdered === true && replaces !== undefined;
  const parent = {
    lineage,
    snapshotId,
    revision,
    ...(isGivenUp ? { replaces } : {}),
    ...(isByHand === true ? { isByHand } : {}),
    ...(leftBehind === undefined ? {} : { leftBehind }),
  };
  const ancestors = ancestorsBefore(parent, known, record, givenUpWith(restored));
  const history =
    orders.length === 0
      ? []
      : [{ kind: 'put', key: ordersKey, value: JSON.stringify(orders) } as const];
  // S23: its nodes may run another version by now, which cannot go back to the one of then.
  const renewed: ClusterRecord = {
    lineage: record.lineage,
    requiredSize: record.requiredSize,
    parent,
    ...withFormer(record.requiredSize, known ?? {}),
    ...settingsAnew(known?.settings, restored.copy),
    ...(ancestors.length === 0 ? {} : { ancestors }),
  };
  const condition: Condition =
    old === null
      ? { key: clusterRecordKey, createRevision: '0' }
      : { key: clusterRecordKey, modRevision: old.modRevision };
  const marker = { lineage: record.lineage, snapshotId, sha256, revision, from: parent.lineage };
  const { succeeded, found } = await endpoint.transact(
    {
      conditions: [condition],
      success: [
        ...clearedAround([clusterRecordKey, ...history.map(({ key }) => key), snapshotMarkerKey]),
        { kind: 'put', key: clusterRecordKey, value: JSON.stringify(renewed) },
        ...history,
        { kind: 'put', key: snapshotMarkerKey, value: JSON.stringify(marker) },
      ],
      failure: [{ kind: 'get', key: clusterRecordKey }],
    },
    options,
  );
  if (succeeded) return renewed;
  const present = found[0]?.[0];
  const written = present && parseClusterRecord(present);
  if (written?.lineage === record.lineage) return written;
  throw new EtcdFault('unavailable', 'Another member writes the restored cluster’s record now.');
}

/** S15: the disk that the restore was ordered on was of before the latest lineage. */
function givenUpWith({ successor }: PinnedSnapshot): Pick<ClusterRecord, 'ancestors'> {
  return successor === undefined ? {} : { ancestors: [{ lineage: successor, isGivenUp: true }] };
}

/** Deletes all keys of the prefix but these, which must be in order: etcd refuses overlaps. */
function clearedAround(kept: readonly string[]): readonly Operation[] {
  const starts = [volatilePrefix, ...kept.map((key) => `${key}\0`)];
  const ends = [...kept, prefixEnd];
  return starts.map((key, index) => ({ kind: 'delete', key, end: ends[index] ?? prefixEnd }));
}

const prefixEnd = `${volatilePrefix.slice(0, -1)}${String.fromCharCode(volatilePrefix.charCodeAt(volatilePrefix.length - 1) + 1)}`;
