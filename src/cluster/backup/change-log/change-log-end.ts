import { CompactedError } from '../../../adapters/etcd/client/etcd-error.ts';

/** The reason why the change log of a snapshot cannot be continued, as a clause. */
export class ChangeLogEndedError extends Error {
  /** Set if segments were lost: the last revision that this change log can still restore. */
  readonly restorableUpTo: number | undefined;

  constructor(message: string, restorableUpTo?: number) {
    super(message);
    this.restorableUpTo = restorableUpTo;
  }
}

/** A change log that lacks the segment after a revision, although it has later objects. */
export interface ChangeLogGap {
  readonly snapshotId: string;
  readonly afterRevision: number;
}

/** The backup store has lost the segment after `revision`. */
export function missingSegmentError(revision: number): ChangeLogEndedError {
  return new ChangeLogEndedError(`the segment after revision ${revision} is missing`, revision);
}

/** etcd's history differs from the stored one: the cluster was rolled back. */
export class ChangeLogDivergedError extends ChangeLogEndedError {}

/** Another node has started a newer change log, or another member must supply this one (S38). */
export class ChangeLogSupersededError extends ChangeLogEndedError {}

/** Returns why the change log cannot be continued, or null if the error may be temporary. */
export function changeLogEndReason(error: unknown): string | null {
  if (error instanceof ChangeLogEndedError) return error.message;
  return error instanceof CompactedError
    ? 'etcd compacted revisions before e2d could read them'
    : null;
}
