import type { StopReport } from '../../../machines/shutdown-facts.ts';
import {
  type E2dEntry,
  histories,
  latestHistory,
} from '../../../machines/snapshots/snapshot-order.ts';
import { lastRevisionIn, listLatestChains } from '../../snapshots/chain/chain-folders.ts';
import type { Bounds, ObjectStore } from '../../snapshots/store/object-store.ts';
import type { StoreView } from '../snapshots/open-snapshots.ts';

/** The data directory of a member whose etcd has exited. */
export interface StoppedData extends Omit<StopReport, 'acknowledgedRevision'> {
  /** The revision of its database. */
  readonly revision: number;
}

/** What a clean shutdown needs from a host that has a backup store (S29). */
export interface ShutdownHost {
  /** Rejects unless this is the expected backup store: an unmounted share has no record (S1). */
  open(signal: AbortSignal): Promise<StoreView>;
  hasConditionalWrites(objects: ObjectStore, bounds: Bounds): Promise<boolean>;
  readStoppedData(): Promise<StoppedData>;
  /** Tells whether the log has changes after this entry that only a snapshot would store. */
  needsSnapshotAfter(raftIndex: number): Promise<boolean>;
  /** Stores the database of the stopped member as the snapshot that follows `newest`. */
  saveStoppedData(newest: E2dEntry, signal: AbortSignal): Promise<void>;
}

/** The end of a lineage's backup. */
export interface BackupEnd {
  readonly newest: E2dEntry;
  /** The highest revision in a snapshot or in the change log. */
  readonly revision: number;
}

/** Returns null if the lineage has no snapshot. */
export async function readBackupEnd(
  { catalogue }: StoreView,
  lineage: string,
  bounds: Bounds,
): Promise<BackupEnd | null> {
  const { entries } = await catalogue.list(bounds);
  const history = latestHistory(histories(entries).get(lineage) ?? []);
  const [newest] = history;
  if (newest === undefined) return null;
  const records = history.map(({ record }) => record);
  const chains = await listLatestChains(catalogue.store.objects, records, bounds);
  const logged = lastRevisionIn([...chains.values()].flat());
  return { newest, revision: Math.max(newest.record.revision, logged) };
}
