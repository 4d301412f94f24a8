import type { PinnedSnapshot } from '../../facts.ts';

/** A node's claim that our cluster is to go back, which the cluster did not confirm (S2). */
export interface RefusedClaim {
  readonly planId: string;
  readonly name: string;
  readonly problem: string;
}

/** What the charts that take part in a restore publish. */
export interface RestoreFacts {
  /** The snapshot that this node, as a coordinator, has chosen and found to be sound (S4). */
  readonly choice: PinnedSnapshot | null;
  /** The newest snapshot that this node then found to be sound; the coordinator asks for it. */
  readonly fit: string | null;
  /** The plan to go back whose order the running cluster itself confirmed (S2). */
  readonly vouchedPlan: string | null;
  /** The number of failed steps of a restore, in a row. */
  readonly failedRestores: number;
  /** The latest claims in gossip that our cluster did not confirm, oldest first. */
  readonly refusedClaims: readonly RefusedClaim[];
  /** True once the data of before a restore could not be put back. */
  readonly wayBackIsGone: boolean;
}
