import { resolve } from 'node:path';
import { type Authority, type KeyPair, openCa } from '../../adapters/x509/authority.ts';
import { readCertificates } from '../../adapters/x509/read-certificates.ts';
import { systemClock } from '../../base/clock/clock.ts';
import { badConfig } from '../../base/config/bad-config.ts';
import type { NodeConfig } from '../../base/config/node-config.ts';
import { E2dError } from '../../base/errors/e2d-error.ts';
import { sanitize } from '../../base/errors/sanitize.ts';
import { RotationEtcd } from '../../cluster/certificates/rotation/rotation-etcd.ts';
import type { RotationState } from '../../cluster/certificates/rotation/rotation-operations.ts';
import {
  type RotationEvent,
  runRotation,
} from '../../cluster/certificates/rotation/run-rotation.ts';
import type { Invocation } from '../command.ts';
import { resolveNodeAccess } from '../etcd/own-cluster.ts';
import { helpOf, isOn, refuseBadFlags } from '../own-flags.ts';
import { inSession, type Session } from '../session.ts';
import { rotationJson, rotationLines } from './render-rotation.ts';
import { RotationProgress } from './rotation-progress.ts';
import { readPemFile, textFlag } from './session.ts';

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
      const request = {
        ca,
        loadOldCa: () => loadOldCa(invocation, session, config),
        isAbort: isOn('abort', invocation),
        mayDropOld: isOn('drop-old', invocation),
      };
      const onEvent = (event: RotationEvent) => showEvent(event, progress);
      const deps = { etcd, clock: systemClock, signal: session.signal, onEvent };
      return printState(await runRotation(request, deps), invocation);
    } catch (problem) {
      if (session.signal.aborted) invocation.terminal.err(`${resumeHint}\n`);
      throw problem;
    } finally {
      etcd.close();
    }
  });
}

const resumeHint = 'Run the command again at any time to resume the CA rotation.';

function showEvent(event: RotationEvent, progress: RotationProgress): void {
  if (event.kind === 'state') progress.show(event.state, systemClock.wallTime());
  else if (event.kind === 'started') progress.print('CA rotation started.');
  else if (event.kind === 'awaits-clients') progress.print(dropOldHint);
  else if (event.kind === 'failed') {
    progress.warn(`The request to etcd failed (${event.error.message}). Retrying.`);
  } else {
    const { role, member, subject } = event;
    progress.print(sanitize(`Reissued the ${role} certificate of ${member} ("${subject}").`));
  }
}

const dropOldHint =
  'All members now use certificates from the new CA. Give every client one too, then run this ' +
  'command again with --drop-old. After that, certificates from the old CA are rejected.';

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
