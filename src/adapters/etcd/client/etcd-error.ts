import { option } from '../../../../machines/advice/wording.ts';
import type { ErrorInfo } from '../../../../machines/facts.ts';
import { textOf, textOfUnexpected } from '../../../base/errors/e2d-error.ts';
import { truncateText } from '../../../base/errors/sanitize.ts';
import { say } from '../../../base/errors/say.ts';
import { plainReason } from './plain-reason.ts';

/**
 * Why a call to etcd failed, as a stable code:
 * - `unavailable`: nothing answers at the endpoint, or etcd is stopping
 * - `deadline`: no answer in time (no quorum, a slow disk or a lost connection)
 * - `no-leader`: the endpoint answers, but its cluster currently has no leader
 * - `unhealthy-cluster`: etcd's health check refused a member change; retry in a few seconds
 * - `corrupt`: etcd rejects writes because its members' data differs
 * - `permission`: etcd knows the user, but the user lacks the permission
 * - `unauthenticated`: auth is enabled, and etcd does not know the user
 * - `wrong-password`: etcd rejected `--etcd-user` or its password, or the file is unreadable
 * - `no-login`: etcd answers and requires a login, which is not possible now, as without quorum
 * - `no-http`: the member answers gRPC, but serves no HTTP that this machine can reach
 * - `aborted`: the caller's signal cancelled the call
 */
export type EtcdErrorCode =
  | 'unavailable'
  | 'deadline'
  | 'no-leader'
  | 'not-leader'
  | 'not-found'
  | 'learner-not-ready'
  | 'not-learner'
  | 'too-many-learners'
  | 'learner-refuses'
  | 'unhealthy-cluster'
  | 'already-exists'
  | 'no-space'
  | 'corrupt'
  | 'compacted'
  | 'permission'
  | 'unauthenticated'
  | 'wrong-password'
  | 'no-login'
  | 'auth-disabled'
  | 'wrong-member'
  | 'wrong-cluster'
  | 'unexpected-answer'
  | 'revision-too-high'
  | 'no-http'
  | 'lock-lost'
  | 'aborted'
  | 'unknown';

/** Messages are truncated to this many characters, because a server can send any length. */
const maxMessageLength = 2000;

/** The only error type that the etcd client throws. `toInfo()` returns it as plain data. */
export class EtcdError extends Error {
  override readonly name = 'EtcdError';
  readonly code: EtcdErrorCode;

  constructor(code: EtcdErrorCode, message: string, cause?: unknown) {
    super(truncateText(message, maxMessageLength), cause === undefined ? undefined : { cause });
    this.code = code;
  }

  toInfo(): ErrorInfo {
    return { code: this.code, message: this.message };
  }
}

/** A watch cannot deliver the revisions before `oldestRevision`, because etcd compacted them. */
export class CompactedError extends EtcdError {
  readonly oldestRevision: number;

  constructor(oldestRevision: number) {
    super('compacted', `etcd has compacted its history before revision ${oldestRevision}.`);
    this.oldestRevision = oldestRevision;
  }
}

/** Returns true for an auth error: etcd is healthy and would have answered another user. */
export function isEtcdAuthError({ code }: Pick<EtcdError, 'code'>): boolean {
  return code === 'permission' || code === 'unauthenticated' || code === 'wrong-password';
}

/** Returns true if a running server refused e2d's credentials, or could not check them now. */
export function isAccessRefused(error: EtcdError): boolean {
  return isCertificateError(error) || isEtcdAuthError(error) || error.code === 'no-login';
}

/** Returns true if a token has expired or is outdated. etcd has no status for just these errors. */
export function isStaleToken({ code, message }: EtcdError): boolean {
  return code === 'unauthenticated' && /invalid auth token|auth store is old/.test(message);
}

/**
 * Ignores a permission error of a read. etcd checks permissions only after the read has passed
 * through the quorum, so the error proves quorum and the member's health as well as a result does.
 */
export function ignoreAuthError(error: unknown): void {
  if (!isEtcdAuthError(toEtcdError(error))) throw error;
}

const refusalCodes: readonly EtcdErrorCode[] = [
  ...(['unhealthy-cluster', 'too-many-learners', 'already-exists'] as const),
  ...(['learner-refuses', 'permission', 'unauthenticated', 'wrong-password', 'no-login'] as const),
];

/** Returns true if etcd definitely refused a membership change, so it cannot take effect later. */
export function isRefusal(error: unknown): boolean {
  return error instanceof EtcdError && refusalCodes.includes(error.code);
}

/** Returns true if either side rejected the other's certificate, or received none. */
export function isCertificateError({ code, message }: ErrorInfo): boolean {
  return code === 'unavailable' && certificateProblemIn(message) !== null;
}

/**
 * Returns the part of a connection error that says why a certificate was rejected, or null. It
 * reads the text, because gRPC does not pass on the code of a TLS error.
 */
export function certificateProblemIn(message: string): string | null {
  const part = message.split(/[:()\n]/).find((one) => /certificate|unknown ca/i.test(one));
  return part?.trim() ?? null;
}

/** Returns true if no connection could be made, so etcd cannot have received the request. */
export function wasNeverSent({ code, cause }: EtcdError): boolean {
  return code === 'unavailable' && notConnected.test(grpcStatusIn(textOf(cause)).message ?? '');
}

/**
 * A new gRPC channel shares the failed connection of its predecessor, but has no cause to report
 * until the next attempt. This returns the earlier error of the same endpoint in that case.
 */
export function withKnownCause(error: EtcdError, previous: EtcdError | null): EtcdError {
  const [, cause] = notConnected.exec(grpcStatusIn(textOf(error.cause)).message ?? '') ?? [];
  return cause === 'null' && previous !== null ? previous : error;
}

/** Adds the endpoint to the error message, and a hint if it is an auth error. */
export function errorAtEndpoint(url: string, { code, message, cause }: EtcdError): EtcdError {
  const hint = code === 'permission' || code === 'unauthenticated' ? authErrorHint : '';
  return new EtcdError(code, `${url}: ${message}${hint}`, cause);
}

const authErrorHint =
  say` (etcd authentication is enabled: set ${{ action: 'login-options' }}, or use a ` +
  say`${option('client-cert')} whose CN is a user with this permission)`;

/** Converts any thrown value to an `ErrorInfo`, which is plain data. */
export function plainErrorOf(thrown: unknown): ErrorInfo {
  return toEtcdError(thrown).toInfo();
}

/**
 * Fragments of etcd's error messages, with their codes. They take precedence over the gRPC status,
 * which several errors share.
 */
const codesByMessage: readonly (readonly [string, EtcdErrorCode])[] = [
  ['in sync with leader', 'learner-not-ready'],
  ['can only promote a learner', 'not-learner'],
  ['too many learner members', 'too-many-learners'],
  ['not supported for learner', 'learner-refuses'],
  ['not enough started members', 'unhealthy-cluster'],
  ['unhealthy cluster', 'unhealthy-cluster'],
  ['no leader', 'no-leader'],
  ['leader changed', 'no-leader'],
  ['previous leader failure', 'no-leader'],
  ['not leader', 'not-leader'],
  ['request timed out', 'deadline'],
  ['took too long', 'deadline'],
  ['already exist', 'already-exists'],
  ['member not found', 'not-found'],
  ['requested lease not found', 'not-found'],
  ['no inflight downgrade', 'not-found'],
  ['unknown method Downgrade', 'not-found'],
  ['downgrade job in progress', 'already-exists'],
  ['database space exceeded', 'no-space'],
  ['corrupt cluster', 'corrupt'],
  ['revision has been compacted', 'compacted'],
  ['permission denied', 'permission'],
  ['user name is empty', 'unauthenticated'],
  ['user name not found', 'unauthenticated'],
  ['auth: user not found', 'unauthenticated'],
  ['revision of auth store is old', 'unauthenticated'],
  ['invalid auth token', 'unauthenticated'],
  ['authentication failed', 'wrong-password'],
  ['authentication is not enabled', 'auth-disabled'],
];

/**
 * Maps gRPC statuses to codes. Unless e2d cancelled the call, `CANCELLED` means that the server saw
 * the deadline pass first.
 */
const codesByStatus: Readonly<Record<string, EtcdErrorCode>> = {
  CANCELLED: 'deadline',
  DEADLINE_EXCEEDED: 'deadline',
  NOT_FOUND: 'not-found',
  ALREADY_EXISTS: 'already-exists',
  PERMISSION_DENIED: 'permission',
  UNAVAILABLE: 'unavailable',
  UNAUTHENTICATED: 'unauthenticated',
};

/** Extracts the cause of a failed connection from the text that gRPC wraps around it. */
const notConnected =
  /^No connection established\. Last error: (?:Error: )?(.*?)\.? Resolution note: ?.*$/s;

/** Converts an etcd3 error, which has the gRPC status only as a prefix of its message. */
export function toEtcdError(thrown: unknown): EtcdError {
  if (thrown instanceof EtcdError) return thrown;
  const text = textOfUnexpected(thrown);
  const { status, message = text } = grpcStatusIn(text);
  const [, cause] = notConnected.exec(message) ?? [];
  const details =
    cause === undefined ? plainReason(message) : `no connection (${plainReason(cause)})`;
  const matched = codesByMessage.find(([part]) => details.includes(part));
  const code =
    matched?.[1] ?? (status === undefined ? undefined : codesByStatus[status]) ?? 'unknown';
  return new EtcdError(code, details, thrown);
}

function grpcStatusIn(text: string) {
  const [, status, message] = /^(?:\w+: )?\d+ ([A-Z_]+): (.*)$/s.exec(text) ?? [];
  return { status, message };
}
