/** An operator's request that e2d make no changes to the cluster for now, as stored in etcd. */
export interface Pause {
  /**
   * Who paused the cluster, and why. Both are null if the value is unreadable. The pause still
   * applies.
   */
  readonly by: string | null;
  readonly why: string | null;
  /** When it was requested, by the operator's clock. Absent if that was not recorded. */
  readonly at?: string;
}

/** The cluster's pause, as it was last observed. */
export interface SeenPause extends Pause {
  /** When the pause expires, on this node's clock. Null if that is unknown. */
  readonly untilMs: number | null;
  /** It has no lease, because a client wrote an old value back. Only an operator can end it. */
  readonly isEndless?: true;
}
