import { E2dError, textOf } from '../../errors/e2d-error.ts';
import { harmless, shortened } from '../../errors/shown.ts';

/** The kinds of backup store problem. Each has its own error code. */
export type StoreProblem =
  | 'unreachable'
  | 'denied'
  | 'missing'
  | 'exists'
  | 'full'
  | 'locked'
  | 'failed';

export interface StoreFault {
  /** The backup store's location for display, without secrets. */
  readonly place: string;
  /** The action that failed, as the end of "cannot ...": `list "a/"`. */
  readonly doing: string;
  readonly cause?: unknown;
  /** Replaces the text of `cause`. */
  readonly detail?: string;
  readonly remedy?: string;
}

interface Meaning {
  readonly code: string;
  readonly is: string;
  readonly remedy: string;
}

const problems: Readonly<Record<StoreProblem, Meaning>> = {
  unreachable: {
    code: 'E2D_STORE_UNREACHABLE',
    is: 'it does not answer',
    remedy: 'Check the address and the network; e2d goes on trying.',
  },
  denied: {
    code: 'E2D_STORE_DENIED',
    is: 'access is denied',
    remedy: 'Give e2d credentials, or ownership, that allow listing, reading and writing there.',
  },
  missing: {
    code: 'E2D_STORE_MISSING',
    is: 'it is not there',
    remedy: 'Correct --snapshot-backup-url, or make what it names.',
  },
  exists: {
    code: 'E2D_STORE_EXISTS',
    is: 'it is there already, and nothing in a store is written over',
    remedy: 'Another e2d has written it; nothing needs to be done.',
  },
  full: {
    code: 'E2D_STORE_FULL',
    is: 'there is no space left',
    remedy: 'Make space, or let fewer snapshots be kept.',
  },
  locked: {
    code: 'E2D_STORE_LOCKED',
    is: 'the service keeps it until its lock ends',
    remedy: 'Nothing needs to be done: it is removed later.',
  },
  failed: {
    code: 'E2D_STORE_FAILED',
    is: 'the store failed',
    remedy: 'Look at the service or the disk of the store; e2d goes on trying.',
  },
};

/**
 * Creates an `E2dError` for `problem`. Its message gives the location, the action and the cause.
 */
export function storeError(problem: StoreProblem, fault: StoreFault): E2dError {
  const { code, is, remedy } = problems[problem];
  const told = fault.detail ?? (fault.cause === undefined ? '' : textOf(fault.cause));
  // Text from services and listings is untrusted.
  const detail = harmless(shortened(told, 500));
  const doing = harmless(shortened(fault.doing, 1200));
  const reason = detail === '' ? is : `${is} (${detail.replace(/\.$/, '')})`;
  return new E2dError(`The snapshot store ${fault.place} cannot ${doing}: ${reason}.`, {
    code,
    remedy: fault.remedy ?? remedy,
    cause: fault.cause,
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
