import type { Fault } from '../faults.ts';

/** An operator restores the backup on other machines, which keep the original's backup store. */
export interface CopyPlan {
  readonly kind: 'copy';
  readonly size: 1 | 3;
  /** Absent if the copy has no gossip label. */
  readonly gossipLabel?: string;
  /** When the copy can reach the original. */
  readonly reaches: 'always' | 'after-restore' | 'never';
  /** True if the original gets no writes until the first loss. */
  readonly isOriginalIdle: boolean;
  readonly prunesAncestors: boolean;
  /** How long both clusters run. Null means until they have had the time to notice each other. */
  readonly overlapMs: number | null;
  /** True if the copy then shuts down cleanly. */
  readonly stops: boolean;
  /** The total losses that follow, each after the recovery from the one before. */
  readonly losses: readonly Loss[];
  /** Faults of the original and of the backup store. Their times count from the copy's start. */
  readonly faults: readonly Fault[];
}

export interface Loss {
  readonly of: 'original' | 'copy';
  /** The strength of the fault `total-loss`, which decides what the machines remember. */
  readonly strength: number;
}

/** The first node starts a new cluster alone. The others then return with their old volumes. */
export interface OldVolumesPlan {
  readonly kind: 'old-volumes';
  /** True if the others had left the old cluster. Otherwise they still have its quorum. */
  readonly wasShrunk: boolean;
  /** Their times count from the return of the old volumes. */
  readonly faults: readonly Fault[];
}

export type SecondDeployment = CopyPlan | OldVolumesPlan;

/** Describes a second deployment in one sentence. */
export function describePlan(plan: SecondDeployment): string {
  if (plan.kind === 'old-volumes') {
    const how = plan.wasShrunk ? 'shrinks to n1' : 'is uninstalled';
    return `Then the cluster ${how}, n1 starts a new one, and the old volumes return.`;
  }
  const { size, reaches, overlapMs, stops, losses } = plan;
  const parts = [
    `Then a copy with ${size} ${size === 1 ? 'node' : 'nodes'} shares the backup store`,
    `reaches the original: ${reaches}`,
    `runs ${overlapMs === null ? 'until it is noticed' : `for ${overlapMs / 1_000} s`}`,
    ...(stops ? ['stops'] : []),
    ...losses.map(({ of }) => `the ${of} is lost`),
  ];
  return `${parts.join('; ')}.`;
}
