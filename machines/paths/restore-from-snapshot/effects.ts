import type { EtcdSettings } from '../../desired-state.ts';
import type {
  BootstrapPlan,
  FormerMember,
  Identity,
  OperatorRestoreRequest,
  PinnedSnapshot,
} from '../../facts.ts';
import { effect } from '../../runtime/declare.ts';
import type { TakeoverRequest } from '../../shutdown/facts.ts';

/** A restore request that is checked with the running cluster. */
export interface PlanToConfirm {
  readonly plan: BootstrapPlan;
  /**
   * True on the coordinator, which writes the plan's id to etcd. The other nodes find it there, or
   * refuse.
   */
  readonly isOwn: boolean;
}

export interface StagedRestore {
  readonly planId: string;
  /** The settings in the restored database. Absent if it has none. */
  readonly settings?: EtcdSettings;
}

export const restoreActors = {
  /** Restores nothing yet (S4). */
  chooseSnapshot: effect<
    {
      /** The operator's request. */
      readonly order: OperatorRestoreRequest | null;
      /** The lineage that this node remembers, and its parent. Empty if it remembers none. */
      readonly lineages: readonly string[];
      /** The newest valid snapshot of each other node, or null if there are no other nodes. */
      readonly foundFit: readonly string[] | null;
      /** The snapshot comes from the source of `--restore-from`, not from the backup store. */
      readonly isFromSource?: true;
    },
    { readonly choice: PinnedSnapshot; readonly passedOver: readonly string[] }
  >('Downloads the newest valid snapshot, and reports why newer ones were skipped.'),
  /** Decides nothing. `fit` is the newest snapshot that this node found to be valid. */
  fetchAhead: effect<
    { readonly lineages: readonly string[]; readonly isFromSource?: true },
    { readonly fit: string | null }
  >('Downloads in advance the snapshot that the coordinator is likely to choose.'),
  stageSnapshot: effect<{ readonly plan: BootstrapPlan }, StagedRestore>(
    'Restores the plan’s snapshot next to the data directory, and checks that it opens.',
  ),
  discardStaged: effect('Deletes the staged data of a restore that will not take place.'),
  vouchForOrder: effect<PlanToConfirm, { readonly planId: string }>(
    'Writes a rollback request to the running cluster, or checks that the cluster has it.',
  ),
  /**
   * For a rebuild, it fails if this node's etcd has quorum after all or gives no clear answer
   * (S15). For a cluster that lost all data, it fails if a former member answers (S2).
   */
  confirmLoss: effect<{
    /** The process id of this node's etcd, or null if it is not running. */
    readonly pid: number | null;
    /** True once etcd has answered since it started. */
    readonly hasServed: boolean;
    /** The members of the cluster that is restored from a snapshot. Absent for a rebuild. */
    readonly formerMembers?: readonly FormerMember[];
    /** The shutdown record to claim if none of them answers (S29). */
    readonly takeover?: TakeoverRequest;
  }>('Checks that the cluster to be restored or rebuilt is still lost.'),
  /** Fails with `E2D_DATA_AT_STAKE` if the cluster to be rebuilt has accepted more writes. */
  installSnapshot: effect<{ readonly plan: BootstrapPlan }, { readonly movedTo: string | null }>(
    'Moves the old data aside, and moves the restored data into its place.',
  ),
  /** Ends only when all of the machines are gone. */
  awaitMachinesGone: effect<{ readonly machines: readonly string[] }>(
    'Asks the cloud provider whether the machines of missing members are permanently gone.',
  ),
  /** Only for restored data that has never served. A node that had no data has none again. */
  takeDataBack: effect<unknown, Identity>(
    'Puts the previous data back after a restore that too few nodes completed.',
  ),
};
