import { option } from '../../../machines/advice/wording.ts';
import { E2dError, textOf } from '../../base/errors/e2d-error.ts';
import { sanitize, truncateText } from '../../base/errors/sanitize.ts';
import { say } from '../../base/errors/say.ts';

/** The kinds of backup store problem. Each has its own error code. */
export type StoreProblem =
  'unreachable' | 'denied' | 'missing' | 'exists' | 'full' | 'locked' | 'archived' | 'failed';

export interface StoreErrorDetails {
  /** The backup store's location for display, without secrets. */
  readonly place: string;
  /** The action that failed, as the end of "cannot ...": `list "a/"`. */
  readonly doing: string;
  readonly cause?: unknown;
  /** Replaces the text of `cause`. */
  readonly detail?: string;
  readonly remedy?: string;
}

interface ProblemDescription {
  readonly code: string;
  /** The problem as a clause for the error message. */
  readonly is: string;
  readonly remedy: string;
}

const problems: Readonly<Record<StoreProblem, ProblemDescription>> = {
  unreachable: {
    code: 'E2D_STORE_UNREACHABLE',
    is: 'no response',
    remedy: 'Check the address and the network. A running node keeps trying.',
  },
  denied: {
    code: 'E2D_STORE_DENIED',
    is: 'access denied',
    remedy: say`${{ action: 'grant-store-access' }}.`,
  },
  missing: {
    code: 'E2D_STORE_MISSING',
    is: 'not found',
    remedy: say`Correct ${option('snapshot-backup-url')}, or create the bucket or directory.`,
  },
  exists: {
    code: 'E2D_STORE_EXISTS',
    is: 'it already exists, and e2d never overwrites backups',
    remedy: 'Another e2d wrote it. No action is needed.',
  },
  full: {
    code: 'E2D_STORE_FULL',
    is: 'no space left',
    remedy: 'Free some space, or keep fewer snapshots.',
  },
  locked: {
    code: 'E2D_STORE_LOCKED',
    is: 'the storage service has locked it',
    remedy: 'No action is needed. e2d removes it after the lock expires.',
  },
  archived: {
    code: 'E2D_STORE_ARCHIVED',
    is: 'it is archived',
    remedy:
      'Restore it from the archive tier (on S3: "aws s3api restore-object"), and exclude the ' +
      'backup store from rules that archive objects.',
  },
  failed: {
    code: 'E2D_STORE_FAILED',
    is: 'the operation failed',
    remedy: "Check the backup store's service or disk. A running node keeps trying.",
  },
};

/**
 * Creates an `E2dError` for `problem`. Its message gives the location, the action and the cause.
 */
export function storeError(problem: StoreProblem, details: StoreErrorDetails): E2dError {
  const { code, is: summary, remedy } = problems[problem];
  const rawDetail = details.detail ?? (details.cause === undefined ? '' : textOf(details.cause));
  // Text from services and listings is untrusted.
  const detail = sanitize(truncateText(rawDetail, 500));
  const doing = sanitize(truncateText(details.doing, 1200));
  const reason = detail === '' ? summary : `${summary} (${detail.replace(/\.$/, '')})`;
  return new E2dError(`Backup store ${details.place}: cannot ${doing}: ${reason}.`, {
    code,
    remedy: details.remedy ?? remedy,
    cause: details.cause,
  });
}

/** S6: only files shared with other tools may be overwritten, so snapshots never are. */
export function refuseReplacing(key: string, place: string): void {
  if (!key.startsWith('control/')) throw storeError('exists', { place, doing: `replace "${key}"` });
}

/** Tells whether a `create` failed because the key exists. */
export function isAlreadyExistsError(error: unknown): boolean {
  return error instanceof E2dError && error.code === problems.exists.code;
}

export function isMissingError(error: unknown): boolean {
  return error instanceof E2dError && error.code === problems.missing.code;
}

export function isFullError(error: unknown): boolean {
  return error instanceof E2dError && error.code === problems.full.code;
}

export function isUnreachableError(error: unknown): boolean {
  return error instanceof E2dError && error.code === problems.unreachable.code;
}

/** Tells whether an error concerns the backup store as a whole, and may pass. */
export function isStoreOutage(error: unknown): boolean {
  const { unreachable, denied, full, failed } = problems;
  const codes = [unreachable, denied, full, failed].map(({ code }) => code);
  return error instanceof E2dError && codes.includes(error.code);
}

/** The backup store cannot be opened, because its account setting is missing or invalid. */
export class StoreAccountError extends E2dError {}

export function listAction(prefix: string): string {
  return prefix === '' ? 'list its contents' : `list ${JSON.stringify(prefix)}`;
}
