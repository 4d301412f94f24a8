import type { RestoringNodes } from '../../../machines/backup/graph/owners.ts';
import type { EtcdSettings } from '../../../machines/desired-state.ts';
import type { NodeEffects } from '../../../machines/effects.ts';
import type { BootstrapPlan, PinnedSnapshot } from '../../../machines/facts.ts';
import type { SnapshotManager } from '../backup/host.ts';
import type { DiskHost } from '../disk/host.ts';
import type { EtcdHost } from '../local-member/host.ts';
import type { RecordHost } from '../membership/host.ts';
import type { NodeResources } from '../shared/resources.ts';
import type { HasShutdownHost } from '../shutdown/host.ts';

export interface ChosenSnapshot {
  readonly choice: PinnedSnapshot;
  /** A message for each newer snapshot that was skipped. */
  readonly passedOver: readonly string[];
}

export type SnapshotChoiceRequest = Pick<
  NodeEffects['chooseSnapshot']['input'],
  'order' | 'lineages' | 'foundFit' | 'isFromSource'
> & { readonly nodes?: RestoringNodes };

/** The steps of a restore, on a real or a simulated machine. */
export interface RestoreHost extends RecordHost {
  /** Downloads and opens the snapshot to restore, and changes nothing else (S4). */
  chooseSnapshot(request: SnapshotChoiceRequest, signal: AbortSignal): Promise<ChosenSnapshot>;
  /**
   * Fetches the snapshot that a node with these lineages would choose first, and returns its id;
   * null when there is none.
   */
  fetchAhead(
    lineages: readonly string[],
    signal: AbortSignal,
    nodes?: RestoringNodes,
  ): Promise<string | null>;
  /** Restores the plan's snapshot into the staging directory, and returns the settings in it. */
  stageSnapshot(plan: BootstrapPlan, signal: AbortSignal): Promise<EtcdSettings | undefined>;
  /** Returns true if the plan's snapshot is staged but not yet installed. */
  hasStaged(plan: BootstrapPlan): Promise<boolean>;
  /** S3: moves the current data aside, and the staged data into its place. */
  installSnapshot(plan: BootstrapPlan): Promise<{ readonly movedTo: string | null }>;
  /** Removes what earlier restores fetched and staged, except for this plan. */
  discardStaged(keep: BootstrapPlan | null): Promise<void>;
}

interface RecordsRollbacks {
  readonly snapshots: Pick<SnapshotManager, 'recordRollback'> | null;
}

export type RestoreResources = NodeResources<
  RestoreHost & DiskHost & EtcdHost & HasShutdownHost & RecordsRollbacks
>;
