/**
 * A fault with all its random choices made. Removing other faults does not change it, so a failing
 * list of faults can be shrunk.
 */
export interface DrawnFault {
  readonly atMs: number;
  readonly forMs: number;
  /** Machine indexes in the order drawn. There is at least one. */
  readonly machines: readonly number[];
  /** A number in [0, 1). Each kind of fault interprets it, as a rate, a count or a speed. */
  readonly strength: number;
}

/** Returns the time at which the last fault ends. */
export function endOfFaults(faults: readonly DrawnFault[]): number {
  return Math.max(0, ...faults.map(({ atMs, forMs }) => atMs + forMs));
}
