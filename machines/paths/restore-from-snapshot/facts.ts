import type { PinnedSnapshot } from '../../facts.ts';

/** A rollback that a node announced and the cluster did not confirm (S2). */
interface RefusedClaim {
  readonly planId: string;
  readonly name: string;
  readonly problem: string;
}

/** What the charts that take part in a restore publish. */
export interface RestoreFacts {
  /** The snapshot that this node has chosen and validated as the coordinator (S4). */
  readonly choice: PinnedSnapshot | null;
  /** The newest snapshot that this node found to be valid. The coordinator needs it. */
  readonly fit: string | null;
  /** The rollback plan that the running cluster has confirmed (S2). */
  readonly vouchedPlan: string | null;
  /** The number of consecutive failed restore steps. */
  readonly failedRestores: number;
  /** The latest rollbacks in gossip that the cluster did not confirm, oldest first. */
  readonly refusedClaims: readonly RefusedClaim[];
  /** True if the data from before a restore could not be put back. */
  readonly wayBackIsGone: boolean;
}
