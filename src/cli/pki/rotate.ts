import { resolve } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { mayDropOldCa } from '../../../machines/certificates/next-rotation-action.ts';
import { isUnderWay } from '../../../machines/certificates/progress.ts';
import { readMemberReports } from '../../certificates/rotation/member-reports.ts';
import {
  abortRotation,
  advanceRotation,
  beginRotation,
  type RotationState,
} from '../../certificates/rotation/rotation-operations.ts';
import { systemClock } from '../../clock/clock.ts';
import { badConfig } from '../../config/bad-config.ts';
import type { NodeConfig } from '../../config/node-config.ts';
import { E2dError } from '../../errors/e2d-error.ts';
import { sanitize } from '../../errors/sanitize.ts';
import { EtcdError } from '../../etcd/client/etcd-error.ts';
import type { Rotation } from '../../etcd/pki/rotation.ts';
import { type Authority, type KeyPair, openCa } from '../../pki/authority.ts';
import { readCertificates } from '../../pki/read-certificates.ts';
import type { Invocation } from '../command.ts';
import { resolveNodeAccess } from '../etcd/own-cluster.ts';
import { helpOf, isOn, refuseBadFlags } from '../own-flags.ts';
import { inSession, type Session } from '../session.ts';
import { rotationJson, rotationLines } from './render-rotation.ts';
import { RotationProgress } from './rotation-progress.ts';
import { RotationEtcd, type RotationRead } from './rotation-session.ts';
import { readPemFile, textFlag } from './session.ts';

const pollIntervalMs = 1_000;

export async function run(invocation: Invocation): Promise<number> {
  refuseBadFlags(invocation);
  refuseConflictingFlags(invocation);
  return inSession(invocation, async (session) => {
    const { config, url, options } = await resolveNodeAccess(invocation, session);
    const ca = await loadNewCa(invocation, session);
    const progress = new RotationProgress(invocation.terminal);
    const etcd = new RotationEtcd({
      url,
      options,
      tls: config.tls,
      ca,
      signal: session.signal,
      onProblem: (message) => progress.warn(message),
    });
    try {
      if (isOn('status', invocation)) return printState((await etcd.state()).state, invocation);
      const old = ca === null ? null : () => loadOldCa(invocation, session, config);
      const context = { etcd, ca: ca, old, progress, session, invocation };
      const ended = await runRotation(context);
      return printState(ended, invocation);
    } catch (problem) {
      if (session.signal.aborted) invocation.terminal.err(`${resumeHint}\n`);
      throw problem;
    } finally {
      etcd.close();
    }
  });
}

const resumeHint = 'Run the command again at any time to resume the CA rotation.';

interface RotationContext {
  readonly etcd: RotationEtcd;
  /** The new CA, or null if it was not given or the command aborts the rotation. */
  readonly ca: Authority | null;
  /** Loads the old CA and its key. Null if `ca` is null. */
  readonly old: (() => Promise<KeyPair>) | null;
  readonly progress: RotationProgress;
  readonly session: Session;
  readonly invocation: Invocation;
}

/** The result of one step: it started a rotation, more steps follow, or the command is done. */
type Outcome = 'begun' | 'goes-on' | 'over';

/** Advances the CA rotation until this command has nothing left to do. */
async function runRotation(deps: RotationContext): Promise<RotationState> {
  const { etcd, progress, session, invocation } = deps;
  let hasStarted = false;
  for (let isFirst = true; ; isFirst = false) {
    const current = await etcd.state();
    if (isFirst && isOn('drop-old', invocation)) refuseEarlyDrop(current.state, deps.ca);
    progress.show(current.state, systemClock.wallTime());
    const outcome: Outcome = await step(current, { ...deps, hasBegun: hasStarted }).catch(
      (problem: unknown) => {
        if (!(problem instanceof EtcdError)) throw problem;
        progress.warn(`The request to etcd failed (${problem.message}). Retrying.`);
        return 'goes-on';
      },
    );
    if (outcome === 'over') return current.state;
    const { rotation } = current.state;
    hasStarted ||= outcome === 'begun' || (rotation !== null && !isEnded(rotation, true));
    await pause(pollIntervalMs, undefined, { signal: session.signal });
  }
}

/**
 * Throws `E2D_ROTATION_REFUSED` if `--drop-old` is given too early. Clients need new certificates
 * between the phases, and a single flag must not skip that step.
 */
function refuseEarlyDrop(state: RotationState, ca: Authority | null): void {
  const { rotation } = state;
  const hasStarted = rotation !== null && !isEnded(rotation, isDifferentCa(ca, rotation));
  const now = systemClock.wallTime();
  if (hasStarted && mayDropOldCa(rotation, readMemberReports({ ...state, rotation }, now))) return;
  throw new E2dError(
    'Cannot drop the old CA yet: clients first need certificates from the new CA.',
    {
      code: 'E2D_ROTATION_REFUSED',
      remedy:
        'Run this command without --drop-old first, then give every client a certificate from ' +
        'the new CA.',
    },
  );
}

async function step(
  { state, endpoint, bounds }: RotationRead,
  stepContext: RotationContext & { readonly hasBegun: boolean },
): Promise<Outcome> {
  const { ca, old, progress, invocation, hasBegun } = stepContext;
  const now = () => systemClock.wallTime();
  const { rotation } = state;
  const isAbort = isOn('abort', invocation);
  if (isAbort && rotation?.phase !== 'abort' && rotation?.phase !== 'aborted') {
    await abortRotation(state, { endpoint, now, bounds });
    return 'goes-on';
  }
  const context = { endpoint, now, bounds, mayDropOld: isOn('drop-old', invocation) };
  const isOtherCa = isDifferentCa(ca, rotation);
  // If another operator aborted the rotation meanwhile, do not start a new one.
  const isAborted = rotation?.phase === 'abort' || (hasBegun && rotation?.phase === 'aborted');
  if (!isAbort && isAborted) throw abortedError();
  if (ca !== null && old !== null && (rotation === null || isEnded(rotation, isOtherCa))) {
    const begun = await beginRotation(state, await old(), { ...context, ca });
    if (begun) progress.print('CA rotation started.');
    return begun ? 'begun' : 'goes-on';
  }
  if (rotation === null) return 'over';
  if (!isAbort && isOtherCa) throw otherRotationError(rotation);
  const result = await advanceRotation({ ...state, rotation }, { ...context, ca });
  for (const { member, role, subject } of result.kind === 'reissue' ? result.certificates : []) {
    progress.print(sanitize(`Reissued the ${role} certificate of ${member} ("${subject}").`));
  }
  if (result.kind === 'held') progress.print(dropOldHint);
  const isOver = result.kind === 'held' || !isUnderWay(rotation.phase);
  return isOver ? 'over' : 'goes-on';
}

const dropOldHint =
  'All members now use certificates from the new CA. Give every client one too, then run this ' +
  'command again with --drop-old. After that, certificates from the old CA are rejected.';

/** Checks whether a CA is given and differs from the rotation's new CA. */
function isDifferentCa(ca: Authority | null, rotation: Rotation | null): boolean {
  return ca !== null && fingerprintOf(ca) !== rotation?.new.fingerprint;
}

/**
 * Checks whether a rotation is over, so that a new one may start. A completed rotation counts only
 * if a different CA is given. Otherwise the command just reports it.
 */
function isEnded({ phase }: Rotation, isOtherCa: boolean): boolean {
  return phase === 'aborted' || (phase === 'done' && isOtherCa);
}

function printState(state: RotationState, invocation: Invocation): number {
  const now = systemClock.wallTime();
  const text = isOn('json', invocation)
    ? JSON.stringify(rotationJson(state, now), null, 2)
    : rotationLines(state, now).join('\n');
  invocation.terminal.out(`${text}\n`);
  return 0;
}

function refuseConflictingFlags(invocation: Invocation): void {
  const modes = ['status', 'abort', 'drop-old'].filter((name) => isOn(name, invocation));
  const given = ['new-ca-cert', 'new-ca-key'].filter((name) => textFlag(name, invocation));
  const problems: string[] = [];
  if (modes.length > 1) {
    problems.push(`${modes.map((name) => `--${name}`).join(' and ')} cannot be used together.`);
  }
  const needsNewCa = modes.length === 0 || modes[0] === 'drop-old';
  if (needsNewCa && given.length < 2) {
    problems.push('--new-ca-cert and --new-ca-key are required to sign the new certificates.');
  }
  if (problems.length > 0) throw badConfig({ problems, warnings: [] }, helpOf(invocation.command));
}

async function loadNewCa(
  invocation: Invocation,
  { environment }: Session,
): Promise<Authority | null> {
  const certFile = textFlag('new-ca-cert', invocation);
  const keyFile = textFlag('new-ca-key', invocation);
  if (certFile === undefined || keyFile === undefined || isOn('abort', invocation)) return null;
  const certificate = await readPemFile(resolve(environment.cwd, certFile));
  const key = await readPemFile(resolve(environment.cwd, keyFile));
  return openCa({ certificate, key });
}

/**
 * Returns the old CA with its key: the one named by a flag, or else the only one in `--ca-cert`
 * that is not the new CA.
 */
async function loadOldCa(
  invocation: Invocation,
  { environment }: Session,
  { tls, caKeyFile }: Pick<NodeConfig, 'tls' | 'caKeyFile'>,
): Promise<KeyPair> {
  const namedKey = textFlag('old-ca-key', invocation);
  const keyFile = namedKey === undefined ? caKeyFile : resolve(environment.cwd, namedKey);
  if (keyFile === null) throw missingOldKeyError();
  const named = textFlag('old-ca-cert', invocation);
  const path = named === undefined ? tls?.caCertFile : resolve(environment.cwd, named);
  const pem = path === undefined ? '' : await readPemFile(path);
  const newPem = await readPemFile(
    resolve(environment.cwd, textFlag('new-ca-cert', invocation) ?? ''),
  );
  const newFingerprints = new Set(readCertificates(newPem).map(({ fingerprint }) => fingerprint));
  const others = readCertificates(pem).filter(
    ({ fingerprint }) => !newFingerprints.has(fingerprint),
  );
  const certificate = others.map(({ x509 }) => x509.toString()).join('');
  return { certificate, key: await readPemFile(keyFile) };
}

function missingOldKeyError(): E2dError {
  return new E2dError('The key of the old CA is required to authorize the new CA.', {
    code: 'E2D_ROTATION_REFUSED',
    remedy: 'Pass it with --old-ca-key. If the key is lost, see docs/security/ca-rotation.md.',
  });
}

function fingerprintOf({ certificate }: Authority): string | undefined {
  return readCertificates(certificate)[0]?.fingerprint;
}

function abortedError(): E2dError {
  return new E2dError('The CA rotation was aborted.', {
    code: 'E2D_ROTATION_REFUSED',
    remedy: 'If --status shows that the abort is incomplete, finish it with --abort.',
  });
}

function otherRotationError(rotation: Rotation): E2dError {
  return new E2dError(
    'Another CA rotation is in progress, to the CA with SHA-256 fingerprint ' +
      `${rotation.new.fingerprint}.`,
    {
      code: 'E2D_ROTATION_REFUSED',
      remedy:
        'Finish that rotation first, using its --new-ca-cert and --new-ca-key. Pass --status ' +
        'to see its progress.',
    },
  );
}
