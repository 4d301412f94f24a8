import { E2dError, textOf } from '../../errors/e2d-error.ts';
import { type StoreProblem, storeError } from './store-error.ts';

/** The details of an SDK failure that say what happened; all of them are optional in the SDK. */
interface S3Failure {
  /** The code of the service, e.g. `NoSuchKey`, or of the SDK itself. */
  readonly name: string;
  /** null when no answer came. */
  readonly status: number | null;
  readonly attempts: number;
}

function propertyOf(value: unknown, name: string): unknown {
  return typeof value === 'object' && value !== null && name in value
    ? Object.getOwnPropertyDescriptor(value, name)?.value
    : undefined;
}

export function failureOf(error: unknown): S3Failure {
  const metadata = propertyOf(error, '$metadata');
  const status = propertyOf(metadata, 'httpStatusCode');
  const attempts = propertyOf(metadata, 'attempts');
  return {
    name: error instanceof Error ? error.name : '',
    status: typeof status === 'number' ? status : null,
    attempts: typeof attempts === 'number' ? attempts : 1,
  };
}

/** The error names that services use for a full disk or an exhausted quota. */
const FULL = new Set(['XMinioStorageFull', 'QuotaExceeded', 'InsufficientStorage']);
/** The errors that the SDK throws before it asks the service, when it finds no credentials. */
const NO_CREDENTIALS = new Set(['CredentialsProviderError', 'TokenProviderError']);

function problemOf({ name, status }: S3Failure): StoreProblem {
  if (NO_CREDENTIALS.has(name) || status === 401 || status === 403) return 'denied';
  if (FULL.has(name) || status === 507) return 'full';
  if (status === 404) return 'missing';
  if (status === 412) return 'exists';
  return status === null ? 'unreachable' : 'failed';
}

/**
 * Tells whether the service does not know the condition "only if there is none". Most services
 * answer 501; some take the header for a mistake and answer 400. A 400 can also mean something
 * else: then the request fails again without the condition.
 */
export function refusesCondition(error: unknown): boolean {
  const { name, status } = failureOf(error);
  const isMistake = ['InvalidArgument', 'InvalidRequest', 'BadRequest'].includes(name);
  return status === 501 || (status === 400 && isMistake);
}

/** Tells whether a write collided with another request for its key. It stored nothing then. */
export function isConflict(error: unknown): boolean {
  const { name, status } = failureOf(error);
  return status === 409 && ['ConditionalRequestConflict', 'OperationAborted'].includes(name);
}

/**
 * Tells whether a write may have been done although it seems to have failed, because an answer was
 * lost.
 */
export function isUnsettled(error: unknown): boolean {
  const { status, attempts } = failureOf(error);
  return status === null || status >= 500 || attempts > 1;
}

/**
 * Returns what may be told of a failure of the SDK: status and code. What the service writes beside
 * them, or a program that is asked for credentials, may hold anything (S20).
 */
export function reasonOf(error: unknown): string {
  const { name, status } = failureOf(error);
  // Errors of Node.js itself, as those of the network, have a code and tell addresses alone.
  const isOwn = typeof propertyOf(error, 'code') === 'string' && !NO_CREDENTIALS.has(name);
  if (status === null && isOwn) return textOf(error);
  const isNamed = /^\w{1,64}$/.test(name) && !['Error', 'UnknownError'].includes(name);
  const reason = isNamed ? name : 'no reason given';
  return status === null ? reason : `${status} ${reason}`;
}

export interface S3Act {
  readonly place: string;
  /** The end of "cannot ...". */
  readonly doing: string;
}

/** Returns the `E2dError` for a failure of the SDK. An error that is one already stays as it is. */
export function s3Error(error: unknown, act: S3Act): E2dError {
  if (error instanceof E2dError) return error;
  const failure = failureOf(error);
  const problem = problemOf(failure);
  return storeError(problem, {
    ...act,
    cause: error,
    detail: reasonOf(error),
    ...(NO_CREDENTIALS.has(failure.name)
      ? { remedy: 'Give credentials by a profile, the environment, an instance role or flags.' }
      : {}),
  });
}
