import { randomUUID } from 'node:crypto';
import {
  nextRotationAction,
  type RotationAction,
} from '../../../../machines/certificates/next-rotation-action.ts';
import {
  isPastRotationAbort,
  isUnderWay,
  type RotationPhase,
} from '../../../../machines/certificates/progress.ts';
import type { Member } from '../../../../machines/facts.ts';
import type { CallOptions, EtcdEndpoint } from '../../../adapters/etcd/client/endpoint.ts';
import type { Authority, KeyPair } from '../../../adapters/x509/authority.ts';
import { readCertificates } from '../../../adapters/x509/read-certificates.ts';
import { E2dError } from '../../../base/errors/e2d-error.ts';
import { progressOf, readMemberReports } from './member-reports.ts';
import { trustOf } from './read-progress.ts';
import type { Rotation } from './rotation.ts';
import {
  changeRotation,
  type RotationRegister,
  readRotationRegister,
} from './rotation-register.ts';
import { isSignedByOldCa, signRotation } from './rotation-signature.ts';

/** The state of a CA rotation: the register, and the members, which must all take part. */
export interface RotationState extends RotationRegister {
  readonly members: readonly Member[];
}

/** Rejects with an `EtcdError`. */
export async function readRotationState(
  endpoint: EtcdEndpoint,
  bounds: CallOptions,
): Promise<RotationState> {
  const register = await readRotationRegister(endpoint, bounds);
  return { ...register, members: (await endpoint.memberList(bounds)).members };
}

export interface RotationOptions {
  readonly endpoint: EtcdEndpoint;
  /** The new CA, used for signing. Null if nothing is reissued, for example during an abort. */
  readonly ca: Authority | null;
  /** Allows dropping the old CA once no member needs it. */
  readonly mayDropOld: boolean;
  readonly now: () => Date;
  readonly bounds: CallOptions;
}

/**
 * Starts a CA rotation. `old` is the current CA's certificate and key (PEM). Returns false if
 * another rotation was started concurrently. Throws `E2D_ROTATION_REFUSED`.
 */
export async function beginRotation(
  state: RotationState,
  old: KeyPair,
  { endpoint, ca, now, bounds }: RotationOptions & { readonly ca: Authority },
): Promise<boolean> {
  const currentTime = now();
  const from = parseSingleCa(old.certificate);
  const to = parseSingleCa(ca.certificate);
  throwIfProblems([
    ...caProblems(from, to, currentTime),
    ...memberProblems(state, { old: from, new: to }),
  ]);
  const at = currentTime.toISOString();
  const change = { id: randomUUID(), old: toStoredCa(from), new: toStoredCa(to) };
  const rotation: Rotation = {
    ...change,
    phase: 'trust-both',
    warrant: signWithOldCa(change, old.key),
    beganAt: at,
    phaseBeganAt: at,
  };
  const { revision } = state;
  return changeRotation(endpoint, { revision, rotation, clearReissued: true }, bounds);
}

/**
 * Performs the rotation's next step, if any, and returns it. `overtaken` means that the state was
 * changed concurrently, and must be read again. `held` means that the old CA may not be dropped
 * yet.
 */
export async function advanceRotation(
  state: RotationState & { readonly rotation: Rotation },
  { endpoint, ca, mayDropOld, now, bounds }: RotationOptions,
): Promise<RotationAction | { readonly kind: 'overtaken' | 'held' }> {
  const { rotation, revision, members, reports } = state;
  const currentTime = now();
  const action = nextRotationAction(rotation, readMemberReports(state, currentTime));
  if (action.kind === 'wait') return action;
  if (action.kind === 'reissue') {
    if (ca === null) return { kind: 'wait' };
    const trusted = rotation.old.certificate;
    const issued = action.certificates.map(({ fingerprint, certificate }) => {
      const signed = ca.reissue(certificate, { trusted, now: currentTime });
      return [fingerprint, signed.certificate] as const;
    });
    // Writing the rotation again raises its revision, so a second operator cannot also succeed.
    const change = { revision, rotation, reissued: new Map(issued) };
    return (await changeRotation(endpoint, change, bounds)) ? action : { kind: 'overtaken' };
  }
  if (action.to === 'drop-old' && !mayDropOld) return { kind: 'held' };
  const isFinalPhase = !isUnderWay(action.to);
  const memberIds = new Set(members.map(({ id }) => id));
  const change = {
    revision,
    rotation: withPhase(rotation, action.to, currentTime),
    clearReissued: isFinalPhase,
    forget: isFinalPhase
      ? [...reports.keys()].filter((id) => !memberIds.has(id)).slice(0, 100)
      : [],
  };
  return (await changeRotation(endpoint, change, bounds)) ? action : { kind: 'overtaken' };
}

/**
 * Aborts the rotation, so that all nodes trust only the old CA again. Throws
 * `E2D_ROTATION_REFUSED`.
 */
export async function abortRotation(
  { rotation, revision, ...view }: RotationState,
  { endpoint, now, bounds }: Pick<RotationOptions, 'endpoint' | 'now' | 'bounds'>,
): Promise<boolean> {
  if (rotation?.phase === 'abort') return true;
  if (rotation?.phase !== 'trust-both') {
    const reason =
      rotation === null || !isUnderWay(rotation.phase)
        ? 'No CA rotation is in progress.'
        : 'Cannot abort the CA rotation, because the new CA has already issued certificates. ' +
          'Complete it instead.';
    throwIfProblems([reason]);
    return false;
  }
  const pastAbort = progressOf({ ...view, rotation }, now())
    .filter(({ standing }) => standing !== null && isPastRotationAbort(standing))
    .map(({ name }) => name);
  if (pastAbort.length > 0) {
    throwIfProblems([
      'Cannot abort the CA rotation, because some members already have certificates from the ' +
        `new CA or trust only that CA (${pastAbort.join(', ')}). Complete it instead.`,
    ]);
  }
  return changeRotation(
    endpoint,
    { revision, rotation: withPhase(rotation, 'abort', now()) },
    bounds,
  );
}

function withPhase(rotation: Rotation, phase: RotationPhase, now: Date): Rotation {
  return { ...rotation, phase, phaseBeganAt: now.toISOString() };
}

type CaCertificate = ReturnType<typeof readCertificates>[number];

function parseSingleCa(pem: string): CaCertificate {
  const [certificate, ...more] = readCertificates(pem);
  if (certificate !== undefined && more.length === 0) return certificate;
  const contents = more.length === 0 ? 'contains no certificate' : 'contains several certificates';
  throw rotationRefusedError(
    `The old CA file ${contents}.`,
    'Pass a file that contains only the old CA with --old-ca-cert.',
  );
}

function toStoredCa({ x509, fingerprint }: CaCertificate): Rotation['old'] {
  return { certificate: x509.toString(), fingerprint };
}

function signWithOldCa(change: Pick<Rotation, 'id' | 'old' | 'new'>, key: string): string {
  const remedy = "Pass the old CA's private key (PEM) with --old-ca-key.";
  try {
    const signature = signRotation(change, key);
    if (isSignedByOldCa({ ...change, warrant: signature })) return signature;
  } catch {
    throw rotationRefusedError('Cannot read the private key of the old CA.', remedy);
  }
  throw rotationRefusedError('The private key does not match the old CA.', remedy);
}

function caProblems(from: CaCertificate, to: CaCertificate, now: Date): readonly string[] {
  if (from.fingerprint === to.fingerprint) return ['The new CA is the same as the old CA.'];
  const problems = [from, to]
    .filter(({ usages }) => !usages.ca)
    .map(({ subject }) => `"${subject}" is not a CA certificate.`);
  const hasSameKey = from.x509.publicKey.equals(to.x509.publicKey);
  if (from.subject === to.subject && !hasSameKey) {
    problems.push(
      `Both CAs are named "${to.subject}", so clients could confuse them. Create the new CA ` +
        'with another name (e2d pki init --name).',
    );
  }
  if (now < to.notBefore || now >= to.notAfter)
    problems.push('The new CA has expired or is not valid yet.');
  return problems;
}

/**
 * Returns the blockers among the members. All must take part, and at least one must trust the old
 * CA.
 */
function memberProblems(
  { members, reports }: RotationState,
  rotation: { readonly old: CaCertificate; readonly new: CaCertificate },
): readonly string[] {
  const unreported = members.filter(({ id }) => !reports.has(id));
  const problems = unreported.map(
    ({ id, name }) =>
      `Member ${name === '' ? id : name} has not reported which CAs it trusts. Run this ` +
      'version of e2d there, with TLS.',
  );
  const caCertificates = { old: toStoredCa(rotation.old), new: toStoredCa(rotation.new) };
  const trustedFiles = members.flatMap(({ id }) => reports.get(id)?.trusted ?? []);
  const isTrusted = trustedFiles.some(({ authorities: fingerprints }) =>
    ['old', 'both'].includes(trustOf(fingerprints, caCertificates)),
  );
  if (isTrusted || trustedFiles.length === 0) return problems;
  return [...problems, `No node trusts the old CA "${rotation.old.subject}".`];
}

function throwIfProblems(problems: readonly string[]): void {
  if (problems.length > 0) throw rotationRefusedError(problems.join(' '));
}

function rotationRefusedError(message: string, remedy?: string): E2dError {
  return new E2dError(message, {
    code: 'E2D_ROTATION_REFUSED',
    remedy:
      remedy ?? 'Nothing was changed. See docs/security/ca-rotation.md for the prerequisites.',
  });
}
