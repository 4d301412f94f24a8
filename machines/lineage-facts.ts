/** A lineage that a later one replaced. */
export interface Ancestor {
  readonly lineage: string;
  /** An operator discarded it or a descendant of it, so its remaining nodes step down (S15). */
  readonly isGivenUp?: true;
}

/** The snapshot that a lineage began with. */
export interface LineageParent {
  readonly lineage: string | null;
  readonly snapshotId: string;
  readonly revision: number;
  /** The lineage that an operator discarded for this one. Its remaining nodes step down (S15). */
  readonly replaces?: string;
  /** Restored manually, perhaps alongside the original cluster. No data is discarded for it. */
  readonly isByHand?: true;
  /** See `PinnedSnapshot.leftBehind`. */
  readonly leftBehind?: string;
}
