import type { ClusterId } from '../facts.ts';
import type { ClusterEndpoints } from '../membership/effects.ts';
import { effect, observer } from '../runtime/declare.ts';
import type { AliveRecord } from './graph/alive-records.ts';
import type {
  FinishedBackup,
  PruneResult,
  RestoreTestResult,
  RestoreTestStatus,
  StoredChanges,
  TakenSnapshot,
} from './snapshot-facts.ts';

export const backupActors = {
  takeSnapshot: effect<
    ClusterEndpoints & {
      readonly trigger: 'interval' | 'before-change' | 'after-restore';
      /** The cloud ids of the machines, by peer URL. */
      readonly machines?: Readonly<Record<string, string>>;
      readonly lineage: string;
      readonly requiredSize: number;
      /** If set, nothing may have been written after this revision. */
      readonly endsAt?: number;
      /** True if the change log of the newest snapshot may be continued instead. */
      readonly mayContinue?: true;
      /** True if a verified change log that has every write may take the snapshot's place. */
      readonly mayUseLog?: true;
      /** True if this node will write the change log of the snapshot. */
      readonly startsLog?: true;
      /** A snapshot that needs a successor even if the cluster has not changed since. */
      readonly replaces?: string;
      /** If set, the snapshot fails once it has transferred no data for this long. */
      readonly maxStallMs?: number;
    },
    TakenSnapshot
  >('Uploads a snapshot to the backup store, and reads it back before it is listed.'),
  /** The output is null if no changes were buffered. */
  storeChanges: effect<
    {
      readonly snapshotId: string;
      /** True if the watch has ended, so that the remaining changes must be read from etcd. */
      readonly areLast?: true;
      /** Set if this node was not writing the change log, and has to look it up. */
      readonly lineage?: string;
    },
    StoredChanges | null
  >('Uploads the buffered changes to the backup store.'),
  finishBackup: effect<
    {
      readonly lineage: string;
      /** The other members. While one of them serves, this member need not take a snapshot. */
      readonly endpoints: readonly string[];
    },
    FinishedBackup
  >('Uploads the last writes from the database of the stopped etcd.'),
  /** Applies retention. "Thin" means prune; event logs record the name. */
  thinStore: effect<{ readonly lineage: string }, PruneResult>(
    'Prunes old snapshots of the lineage according to the retention rules.',
  ),
  /** A "proof" is the stored result of a restore test. */
  readProofs: effect<{ readonly lineage: string }, RestoreTestStatus>(
    'Reads which snapshots were restore-tested, and when.',
  ),
  proveSnapshot: effect<{ readonly snapshotId: string }, RestoreTestResult>(
    'Restores a snapshot into a scratch etcd, verifies its data, and measures the time.',
  ),
  recordAlive: effect<
    { readonly records: readonly AliveRecord[]; readonly clusterId: ClusterId | null },
    null
  >('Records in the backup store that this cluster is alive, after a read through its quorum.'),

  /** `isNeeded` is false on a node that has data, which never reads the backup store (S9). */
  observeStore: observer<{ readonly isNeeded: boolean; readonly lineages: readonly string[] }>(
    'Lists the snapshots in the backup store while a decision depends on them.',
  ),
  followChanges: observer<{ readonly snapshotId: string }>(
    'Watches all keys from a full snapshot onwards, and buffers the changes on disk.',
  ),
};
