import { E2dError, textOf } from '../../../base/errors/e2d-error.ts';
import { say } from '../../../base/errors/say.ts';
import { type StoreErrorDetails, type StoreProblem, storeError } from '../store-error.ts';
import { permissionOf } from './permissions.ts';

/** The relevant details of an SDK error. All of them are optional in the SDK. */
interface S3Failure {
  /** The error code from the service, e.g. `NoSuchKey`, or from the SDK itself. */
  readonly name: string;
  /** Null if there was no response. */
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
const FULL_ERROR_NAMES = new Set(['XMinioStorageFull', 'QuotaExceeded', 'InsufficientStorage']);
/** The errors that the SDK throws before sending a request, if it finds no credentials. */
const NO_CREDENTIALS_ERROR_NAMES = new Set(['CredentialsProviderError', 'TokenProviderError']);

/** S3 rejects a session token with status 400 instead of 401 or 403. */
const BAD_TOKEN_ERROR_NAMES = new Set(['ExpiredToken', 'InvalidToken', 'TokenRefreshRequired']);

/** Tells whether the service refused the credentials, or denied them the request. */
export function isRejection({ name, status }: S3Failure): boolean {
  return status === 401 || status === 403 || BAD_TOKEN_ERROR_NAMES.has(name);
}

/** Tells whether a policy denied a request, as opposed to the credentials being invalid. */
export function isPolicyDenial(error: unknown): boolean {
  const { name, status } = failureOf(error instanceof E2dError ? error.cause : error);
  return status === 403 && name === 'AccessDenied';
}

/** S3 answers 403 for an object in an archive storage class, although access is allowed. */
export function isArchived({ name }: S3Failure): boolean {
  return name === 'InvalidObjectState';
}

function classifyFailure(failure: S3Failure): StoreProblem {
  const { name, status } = failure;
  if (isArchived(failure)) return 'archived';
  if (NO_CREDENTIALS_ERROR_NAMES.has(name) || isRejection(failure)) return 'denied';
  if (FULL_ERROR_NAMES.has(name) || status === 507) return 'full';
  if (status === 404) return 'missing';
  if (status === 412) return 'exists';
  return status === null ? 'unreachable' : 'failed';
}

/**
 * Checks whether the service does not support `If-None-Match`. Most such services return 501, but
 * some treat the header as invalid and return 400. If a 400 has another cause, the request fails
 * again without the condition.
 */
export function isConditionUnsupported(error: unknown): boolean {
  const { name, status } = failureOf(error);
  const isBadRequest = ['InvalidArgument', 'InvalidRequest', 'BadRequest'].includes(name);
  return status === 501 || (status === 400 && isBadRequest);
}

/** Tells whether a write collided with another request for its key. It stored nothing then. */
export function isConflict(error: unknown): boolean {
  const { name, status } = failureOf(error);
  return status === 409 && ['ConditionalRequestConflict', 'OperationAborted'].includes(name);
}

/** Checks whether a failed write may actually have succeeded, because a response was lost. */
export function isOutcomeUnknown(error: unknown): boolean {
  const { status, attempts } = failureOf(error);
  return status === null || status >= 500 || attempts > 1;
}

/**
 * Returns the parts of an SDK error that are safe to report: status and code. Text from the service
 * or from a credentials process could contain anything (S20).
 */
export function reasonOf(error: unknown): string {
  const { name, status } = failureOf(error);
  // Node.js errors, such as network errors, have a code and reveal only addresses.
  const isNodeError =
    typeof propertyOf(error, 'code') === 'string' && !NO_CREDENTIALS_ERROR_NAMES.has(name);
  if (status === null && isNodeError) return textOf(error);
  const isNamed = /^\w{1,64}$/.test(name) && !['Error', 'UnknownError'].includes(name);
  const reason = isNamed ? name : 'no reason given';
  return status === null ? reason : `${status} ${reason}`;
}

/** Converts an SDK error to an `E2dError`. An `E2dError` is returned unchanged. */
export function s3Error(
  error: unknown,
  context: Pick<StoreErrorDetails, 'place' | 'doing'>,
): E2dError {
  if (error instanceof E2dError) return error;
  const failure = failureOf(error);
  const problem = classifyFailure(failure);
  const details = { ...context, cause: error, detail: reasonOf(error) };
  if (NO_CREDENTIALS_ERROR_NAMES.has(failure.name)) {
    const remedy = say`${{ action: 'provide-credentials' }}.`;
    return storeError(problem, { ...details, remedy });
  }
  if (BAD_TOKEN_ERROR_NAMES.has(failure.name)) {
    const remedy =
      'Renew the S3 credentials, because their session token has expired or is invalid. ' +
      'e2d reads AWS_SESSION_TOKEN only when it starts, so prefer a role or a credentials file.';
    return storeError(problem, { ...details, remedy });
  }
  const permission = problem === 'denied' ? permissionOf(error) : undefined;
  if (permission === undefined) return storeError(problem, details);
  return storeError(problem, {
    ...details,
    detail: `${details.detail} for ${permission}`,
    ...(isPolicyDenial(error) && {
      remedy: 'Allow that action in the IAM policy, and check that no other policy denies it.',
    }),
  });
}
