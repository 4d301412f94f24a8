import type { Fault } from '../../../machines/facts.ts';
import { textOf } from '../../errors/e2d-error.ts';
import { shortened } from '../../errors/shown.ts';

/**
 * The reason why a call to etcd failed, as a stable code:
 * - `unavailable` nothing answers at the endpoint, or it is stopping
 * - `deadline` no answer in time: no quorum, a slow disk, or a lost connection
 * - `no-leader` the endpoint answers, but its cluster has no leader just now
 * - `unhealthy-cluster` etcd's own gate refused a member change; worth trying again in seconds
 * - `corrupt` etcd takes no writes, because the data of its members differs
 * - `permission` etcd knows the user who asks, and does not let it do so
 * - `unauthenticated` etcd answers its users only, and knows no user of the name it was shown
 * - `aborted` the caller's signal ended the call
 */
export type EtcdFaultCode =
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
  | 'wrong-member'
  | 'wrong-cluster'
  | 'unexpected-answer'
  | 'lock-lost'
  | 'aborted'
  | 'unknown';

/** The most characters to keep of a message: a server may send any number. */
const longestMessage = 2000;

/** The one error that leaves the etcd client. `fault()` is the same as plain data. */
export class EtcdFault extends Error {
  override readonly name = 'EtcdFault';
  readonly code: EtcdFaultCode;

  constructor(code: EtcdFaultCode, message: string, cause?: unknown) {
    super(shortened(message, longestMessage), cause === undefined ? undefined : { cause });
    this.code = code;
  }

  fault(): Fault {
    return { code: this.code, message: this.message };
  }
}

/** A watch cannot deliver the revisions before `oldestRevision`, because etcd compacted them. */
export class CompactedFault extends EtcdFault {
  readonly oldestRevision: number;

  constructor(oldestRevision: number) {
    super('compacted', `etcd has compacted its history before revision ${oldestRevision}.`);
    this.oldestRevision = oldestRevision;
  }
}

/**
 * Tells whether etcd refused the user who asked: it is well, and would have answered another one.
 */
export function isForUsers({ code }: Pick<EtcdFault, 'code'>): boolean {
  return code === 'permission' || code === 'unauthenticated';
}

/**
 * Ignores a permission error of a read. etcd checks permissions only after the read has passed
 * through the quorum, so the error proves quorum and the member's health as well as a result does.
 */
export function unlessRefused(problem: unknown): void {
  if (!isForUsers(toEtcdFault(problem))) throw problem;
}

const refusals: readonly EtcdFaultCode[] = [
  ...(['unhealthy-cluster', 'too-many-learners', 'already-exists'] as const),
  ...(['learner-refuses', 'permission', 'unauthenticated'] as const),
];

/** Tells whether etcd refused a change of members for certain: it is not made later either. */
export function isRefusal(problem: unknown): boolean {
  return problem instanceof EtcdFault && refusals.includes(problem.code);
}

/** Tells whether one end did not accept the certificate of the other, or missed it. */
export function isDistrust({ code, message }: Fault): boolean {
  return code === 'unavailable' && /certificate|unknown ca/i.test(message);
}

/**
 * Returns the same fault with its endpoint in the message, and with a hint when etcd refused the
 * user.
 */
export function faultAt(url: string, { code, message, cause }: EtcdFault): EtcdFault {
  const hint = isForUsers({ code }) ? wantsUser : '';
  return new EtcdFault(code, `${url}: ${message}${hint}`, cause);
}

const wantsUser =
  ' (etcd answers its users only: give e2d a --client-cert whose CN is a user with these rights)';

/** Turns anything thrown into a fault, as plain data. */
export function faultOf(thrown: unknown): Fault {
  return toEtcdFault(thrown).fault();
}

/**
 * Parts of etcd's own messages, with their codes. They come before the gRPC status, which several
 * of them share.
 */
const sentences: readonly (readonly [string, EtcdFaultCode])[] = [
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
];

/**
 * The codes of gRPC statuses. Unless we cancelled it ourselves, a server reports `CANCELLED` for a
 * call whose deadline it saw pass before we did.
 */
const statuses: Readonly<Record<string, EtcdFaultCode>> = {
  CANCELLED: 'deadline',
  DEADLINE_EXCEEDED: 'deadline',
  NOT_FOUND: 'not-found',
  ALREADY_EXISTS: 'already-exists',
  PERMISSION_DENIED: 'permission',
  UNAVAILABLE: 'unavailable',
  UNAUTHENTICATED: 'unauthenticated',
};

/** The text that gRPC puts around the cause of a failed connection, the only part worth telling. */
const notConnected =
  /^No connection established\. Last error: (?:Error: )?(.*?)\.? Resolution note: ?.*$/s;

/**
 * Maps an error of etcd3 to a fault. Such an error carries the gRPC status only as the start of its
 * text.
 */
export function toEtcdFault(thrown: unknown): EtcdFault {
  if (thrown instanceof EtcdFault) return thrown;
  const text = textOf(thrown);
  const [, status, told] = /^(?:\w+: )?\d+ ([A-Z_]+): (.*)$/s.exec(text) ?? [];
  const details = told?.replace(notConnected, 'no connection ($1)');
  const said = sentences.find(([part]) => (details ?? text).includes(part));
  const code = said?.[1] ?? (status === undefined ? undefined : statuses[status]) ?? 'unknown';
  return new EtcdFault(code, details ?? text, thrown);
}
