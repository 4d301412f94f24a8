import type { MemberDatabase } from './defragmentation.ts';
import type { DefragmentationOutcome, SpaceOutcome } from './outcomes.ts';

/** The databases that were selected for defragmentation, and the result. */
export interface DefragmentationFacts {
  readonly databases: readonly MemberDatabase[];
  /** The fragmented databases that have a blocker. Absent if there are none. */
  readonly skipped?: readonly MemberDatabase[];
  /** Absent until the defragmentation has started. */
  readonly outcome?: DefragmentationOutcome;
}

export interface DefragFacts {
  /** The result of the last attempt to free space in a full database, or null. */
  readonly space: SpaceOutcome | null;
  /** The last defragmentation by this node, if any. */
  readonly defragmentation: DefragmentationFacts | undefined;
}
