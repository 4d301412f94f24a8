import { E2dError } from '../../errors/e2d-error.ts';

/** Creates the error for corrupt stored data. `what` completes the message after a colon. */
export function corrupt(what: string, cause?: unknown): E2dError {
  return new E2dError(`The snapshot is damaged: ${what}.`, {
    code: 'E2D_SNAPSHOT_CORRUPT',
    remedy: 'Take another one: "e2d snapshot list" shows them, newest first.',
    cause,
  });
}

export function snapshotKeyError(message: string): E2dError {
  return new E2dError(message, {
    code: 'E2D_SNAPSHOT_KEY',
    remedy:
      'Pass its key with --snapshot-encryption-key-file or --ca-key, and any further keys with ' +
      '--snapshot-decryption-key-file.',
  });
}

export function empty(): E2dError {
  return new E2dError('The snapshot is empty: there is no database in it.', {
    code: 'E2D_SNAPSHOT_EMPTY',
    remedy: 'Take another one: "e2d snapshot list" shows them, newest first.',
  });
}
