import { randomUUID } from 'node:crypto';
import { nextMove, type RotationMove } from '../../../machines/certificates/next-move.ts';
import {
  isPastRotationAbort,
  isUnderWay,
  type RotationPhase,
} from '../../../machines/certificates/progress.ts';
import type { Member } from '../../../machines/facts.ts';
import { E2dError } from '../../errors/e2d-error.ts';
import type { CallOptions, EtcdEndpoint } from '../../etcd/client/endpoint.ts';
import type { Rotation } from '../../etcd/pki/rotation.ts';
import {
  changeRotation,
  type RotationRegister,
  readRotationRegister,
} from '../../etcd/pki/rotation-register.ts';
import { isSignedByOldCa, signRotation } from '../../etcd/pki/warrant.ts';
import type { Authority, KeyPair } from '../../pki/authority.ts';
import { readCertificates } from '../../pki/read-certificates.ts';
import { trustOf } from './read-progress.ts';
import { progressOf, reportedParts } from './reported-parts.ts';

/** The state of a CA rotation: the register, and the members, which must all take part. */
export interface RotationState extends RotationRegister {
  readonly members: readonly Member[];
}

/** Rejects with an `EtcdFault`. */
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
  readonly authority: Authority | null;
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
  { endpoint, authority, now, bounds }: RotationOptions & { readonly authority: Authority },
): Promise<boolean> {
  const moment = now();
  const from = namedAuthority(old.certificate);
  const to = namedAuthority(authority.certificate);
  refuse([
    ...authorityProblems(from, to, moment),
    ...memberProblems(state, { old: from, new: to }),
  ]);
  const at = moment.toISOString();
  const change = { id: randomUUID(), old: written(from), new: written(to) };
  const rotation: Rotation = {
    ...change,
    phase: 'trust-both',
    warrant: warranted(change, old.key),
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
export async function moveOn(
  state: RotationState & { readonly rotation: Rotation },
  { endpoint, authority, mayDropOld, now, bounds }: RotationOptions,
): Promise<RotationMove | { readonly kind: 'overtaken' | 'held' }> {
  const { rotation, revision, members, reports } = state;
  const moment = now();
  const move = nextMove(rotation, reportedParts(state, moment));
  if (move.kind === 'wait') return move;
  if (move.kind === 'reissue') {
    if (authority === null) return { kind: 'wait' };
    const trusted = rotation.old.certificate;
    const issued = move.certificates.map(({ fingerprint, certificate }) => {
      const signed = authority.reissue(certificate, { trusted, now: moment });
      return [fingerprint, signed.certificate] as const;
    });
    // Writing the rotation again raises its revision, so a second operator cannot also succeed.
    const change = { revision, rotation, reissued: new Map(issued) };
    return (await changeRotation(endpoint, change, bounds)) ? move : { kind: 'overtaken' };
  }
  if (move.to === 'drop-old' && !mayDropOld) return { kind: 'held' };
  const isEnd = !isUnderWay(move.to);
  const present = new Set(members.map(({ id }) => id));
  const change = {
    revision,
    rotation: inPhase(rotation, move.to, moment),
    clearReissued: isEnd,
    forget: isEnd ? [...reports.keys()].filter((id) => !present.has(id)).slice(0, 100) : [],
  };
  return (await changeRotation(endpoint, change, bounds)) ? move : { kind: 'overtaken' };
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
    const why =
      rotation === null || !isUnderWay(rotation.phase)
        ? 'No CA rotation is in progress.'
        : 'Cannot abort the CA rotation, because the new CA has already issued certificates. ' +
          'Complete it instead.';
    refuse([why]);
    return false;
  }
  const beyond = progressOf({ ...view, rotation }, now())
    .filter(({ standing }) => standing !== null && isPastRotationAbort(standing))
    .map(({ name }) => name);
  if (beyond.length > 0) {
    refuse([
      'Cannot abort the CA rotation, because some members already have certificates from the ' +
        `new CA or trust only that CA (${beyond.join(', ')}). Complete it instead.`,
    ]);
  }
  return changeRotation(
    endpoint,
    { revision, rotation: inPhase(rotation, 'abort', now()) },
    bounds,
  );
}

function inPhase(rotation: Rotation, phase: RotationPhase, now: Date): Rotation {
  return { ...rotation, phase, phaseBeganAt: now.toISOString() };
}

type Named = ReturnType<typeof readCertificates>[number];

function namedAuthority(pem: string): Named {
  const [certificate, ...more] = readCertificates(pem);
  if (certificate !== undefined && more.length === 0) return certificate;
  const held = more.length === 0 ? 'contains no certificate' : 'contains several certificates';
  throw refusal(
    `The old CA file ${held}.`,
    'Pass a file that contains only the old CA with --old-ca-cert.',
  );
}

function written({ x509, fingerprint }: Named): Rotation['old'] {
  return { certificate: x509.toString(), fingerprint };
}

function warranted(change: Pick<Rotation, 'id' | 'old' | 'new'>, key: string): string {
  const remedy = "Pass the old CA's private key (PEM) with --old-ca-key.";
  try {
    const warrant = signRotation(change, key);
    if (isSignedByOldCa({ ...change, warrant })) return warrant;
  } catch {
    throw refusal('Cannot read the private key of the old CA.', remedy);
  }
  throw refusal('The private key does not match the old CA.', remedy);
}

function authorityProblems(from: Named, to: Named, now: Date): readonly string[] {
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
  rotation: { readonly old: Named; readonly new: Named },
): readonly string[] {
  const silent = members.filter(({ id }) => !reports.has(id));
  const problems = silent.map(
    ({ id, name }) =>
      `Member ${name === '' ? id : name} has not reported which CAs it trusts. Run this ` +
      'version of e2d there, with TLS.',
  );
  const authorities = { old: written(rotation.old), new: written(rotation.new) };
  const known = members.flatMap(({ id }) => reports.get(id)?.trusted ?? []);
  const isTrusted = known.some(({ authorities: held }) =>
    ['old', 'both'].includes(trustOf(held, authorities)),
  );
  if (isTrusted || known.length === 0) return problems;
  return [...problems, `No node trusts the old CA "${rotation.old.subject}".`];
}

function refuse(problems: readonly string[]): void {
  if (problems.length > 0) throw refusal(problems.join(' '));
}

function refusal(sentence: string, remedy?: string): E2dError {
  return new E2dError(sentence, {
    code: 'E2D_ROTATION_REFUSED',
    remedy: remedy ?? 'Nothing was changed. See docs/security/ca-rotation.md for the prerequisites.',
  });
}
