import { commandOption, words } from '../../../machines/advice/wording.ts';
import { E2dError, textOf } from './e2d-error.ts';

class CorruptDataError extends E2dError {
  readonly reason: string;

  constructor(reason: string, cause: unknown) {
    super(`The snapshot is damaged: ${reason}.`, {
      code: 'E2D_SNAPSHOT_CORRUPT',
      remedy: 'Use another snapshot. Run "e2d snapshot list" to see them, newest first.',
      cause,
    });
    this.reason = reason;
  }
}

/** Creates the error for corrupt stored data. `reason` completes the message after a colon. */
export function corruptError(reason: string, cause?: unknown): E2dError {
  return new CorruptDataError(reason, cause);
}

/** Like `textOf`, for a sentence about a segment, where the snapshot may be intact. */
export function segmentProblemOf(thrown: unknown): string {
  return thrown instanceof CorruptDataError ? thrown.reason : textOf(thrown);
}

export function snapshotKeyError(message: string): E2dError {
  return new E2dError(message, {
    code: 'E2D_SNAPSHOT_KEY',
    remedy: words`Pass its key with ${commandOption('snapshot-encryption-key-file')} or --ca-key, and any further keys with ${commandOption('snapshot-decryption-key-file')}.`,
  });
}

export function emptySnapshotError(): E2dError {
  return new E2dError('The snapshot is empty: it contains no database.', {
    code: 'E2D_SNAPSHOT_EMPTY',
    remedy: 'Use another snapshot. Run "e2d snapshot list" to see them, newest first.',
  });
}

/** S24: an unknown format cannot be told apart from damage to the first bytes. */
export class UnknownFormatError extends E2dError {
  constructor(
    message = 'The snapshot cannot be read: it is not an etcd database, or any format that e2d knows.',
  ) {
    super(message, {
      code: 'E2D_SNAPSHOT_CORRUPT',
      remedy:
        'If another tool packed or encrypted it, unpack it with that tool. Otherwise use another ' +
        'snapshot from "e2d snapshot list".',
    });
  }
}
