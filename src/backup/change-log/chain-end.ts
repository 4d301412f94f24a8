import { CompactedFault } from '../../etcd/client/etcd-fault.ts';

/** The reason why the change log of a snapshot cannot be continued, as a clause. */
export class ChainEnd extends Error {
  /** Set if segments were lost: the last revision that this change log can still restore. */
  readonly restorableUpTo: number | undefined;

  constructor(message: string, restorableUpTo?: number) {
    super(message);
    this.restorableUpTo = restorableUpTo;
  }
}

/** etcd's history differs from the stored one: the cluster was rolled back. */
export class ChainAbandoned extends ChainEnd {}

/** Another node has started a change log after a newer snapshot. */
export class ChainSuperseded extends ChainEnd {}

/** Returns why the change log cannot be continued, or null if the error may be temporary. */
export function whyEnded(problem: unknown): string | null {
  if (problem instanceof ChainEnd) return problem.message;
  return problem instanceof CompactedFault
    ? 'etcd compacted revisions before e2d could read them'
    : null;
}
