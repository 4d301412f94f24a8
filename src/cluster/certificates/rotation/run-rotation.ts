import { mayDropOldCa } from '../../../../machines/certificates/next-rotation-action.ts';
import { isUnderWay } from '../../../../machines/certificates/progress.ts';
import { EtcdError } from '../../../adapters/etcd/client/etcd-error.ts';
import type { Authority, KeyPair } from '../../../adapters/x509/authority.ts';
import { readCertificates } from '../../../adapters/x509/read-certificates.ts';
import type { Clock } from '../../../base/clock/clock.ts';
import { pause } from '../../../base/clock/pause.ts';
import { E2dError } from '../../../base/errors/e2d-error.ts';
import { readMemberReports } from './member-reports.ts';
import type { Rotation } from './rotation.ts';
import type { RotationEtcd, RotationRead } from './rotation-etcd.ts';
import {
  abortRotation,
  advanceRotation,
  beginRotation,
  type RotationState,
} from './rotation-operations.ts';

const pollIntervalMs = 1_000;

export interface RotationRequest {
  /** The new CA. Null if it was not given, or if the rotation is to be aborted. */
  readonly ca: Authority | null;
  /** Loads the old CA and its key, which are needed only to start a rotation. */
  readonly loadOldCa: () => Promise<KeyPair>;
  readonly isAbort: boolean;
  /** True if the operator confirms that all clients have certificates from the new CA. */
  readonly mayDropOld: boolean;
}

export type RotationEvent =
  | { readonly kind: 'state'; readonly state: RotationState }
  | { readonly kind: 'started' }
  | { readonly kind: 'awaits-clients' }
  | { readonly kind: 'failed'; readonly error: EtcdError }
  | {
      readonly kind: 'reissued';
      readonly member: string;
      readonly role: string;
      readonly subject: string;
    };

interface RotationDeps {
  readonly etcd: Pick<RotationEtcd, 'state'>;
  readonly clock: Clock;
  readonly signal: AbortSignal;
  readonly onEvent: (event: RotationEvent) => void;
}

/** The result of one step: it started a rotation, more steps follow, or the command is done. */
type Outcome = 'begun' | 'goes-on' | 'over';

/** Advances the CA rotation as far as the request allows, and returns its last state. */
export async function runRotation(
  request: RotationRequest,
  deps: RotationDeps,
): Promise<RotationState> {
  const { etcd, clock, signal, onEvent } = deps;
  let hasStarted = false;
  for (let isFirst = true; ; isFirst = false) {
    const current = await etcd.state();
    if (isFirst && request.mayDropOld) refuseEarlyDrop(current.state, request.ca, clock.wallTime());
    onEvent({ kind: 'state', state: current.state });
    const outcome: Outcome = await step(current, request, { ...deps, hasBegun: hasStarted }).catch(
      (problem: unknown) => {
        if (!(problem instanceof EtcdError)) throw problem;
        onEvent({ kind: 'failed', error: problem });
        return 'goes-on';
      },
    );
    if (outcome === 'over') return current.state;
    const { rotation } = current.state;
    hasStarted ||= outcome === 'begun' || (rotation !== null && !isEnded(rotation, true));
    await pause(pollIntervalMs, clock, signal);
  }
}

/**
 * Throws `E2D_ROTATION_REFUSED` if `--drop-old` is given too early. Clients need new certificates
 * between the phases, and a single flag must not skip that step.
 */
function refuseEarlyDrop(state: RotationState, ca: Authority | null, now: Date): void {
  const { rotation } = state;
  const hasStarted = rotation !== null && !isEnded(rotation, isDifferentCa(ca, rotation));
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
  { ca, loadOldCa, isAbort, mayDropOld }: RotationRequest,
  { clock, onEvent, hasBegun }: RotationDeps & { readonly hasBegun: boolean },
): Promise<Outcome> {
  const now = () => clock.wallTime();
  const { rotation } = state;
  if (isAbort && rotation?.phase !== 'abort' && rotation?.phase !== 'aborted') {
    await abortRotation(state, { endpoint, now, bounds });
    return 'goes-on';
  }
  const context = { endpoint, now, bounds, mayDropOld };
  const isOtherCa = isDifferentCa(ca, rotation);
  // If another operator aborted the rotation meanwhile, do not start a new one.
  const isAborted = rotation?.phase === 'abort' || (hasBegun && rotation?.phase === 'aborted');
  if (!isAbort && isAborted) throw abortedError();
  if (ca !== null && (rotation === null || isEnded(rotation, isOtherCa))) {
    const begun = await beginRotation(state, await loadOldCa(), { ...context, ca });
    if (begun) onEvent({ kind: 'started' });
    return begun ? 'begun' : 'goes-on';
  }
  if (rotation === null) return 'over';
  if (!isAbort && isOtherCa) throw otherRotationError(rotation);
  const result = await advanceRotation({ ...state, rotation }, { ...context, ca });
  for (const { member, role, subject } of result.kind === 'reissue' ? result.certificates : []) {
    onEvent({ kind: 'reissued', member, role, subject });
  }
  if (result.kind === 'held') onEvent({ kind: 'awaits-clients' });
  const isOver = result.kind === 'held' || !isUnderWay(rotation.phase);
  return isOver ? 'over' : 'goes-on';
}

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
