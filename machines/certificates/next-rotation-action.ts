import {
  phaseAfter,
  type RotationPhase,
  type RotationProgress,
  type RotationStep,
  stepOf,
} from './progress.ts';

/** A certificate to reissue, together with the certificates that follow it in its file. */
export interface ToReissue {
  readonly member: string;
  readonly role: string;
  readonly subject: string;
  readonly fingerprint: string;
  readonly certificate: string;
}

/** A CA rotation and its current phase. */
export interface RotationInPhase {
  readonly id: string;
  readonly phase: RotationPhase;
}

/** What a member last reported about its progress in a CA rotation. */
export interface MemberRotationReport {
  /** The rotation and phase of the report. Null if there is no readable report. */
  readonly reportedIn: RotationInPhase | null;
  /** The progress that the member has reported. */
  readonly standing: RotationProgress | null;
  /** The member's certificates from the old CA that can be reissued now. */
  readonly reissuable: readonly ToReissue[];
}

export type RotationAction =
  | { readonly kind: 'wait' }
  | { readonly kind: 'reissue'; readonly certificates: readonly ToReissue[] }
  | { readonly kind: 'advance'; readonly to: RotationPhase };

/**
 * Returns a member's next step. It is `unheard` until the member has reported in the current phase,
 * because earlier reports do not count.
 */
export function reportedStep(
  { id, phase }: RotationInPhase,
  { reportedIn, standing }: Omit<MemberRotationReport, 'reissuable'>,
): RotationStep | 'unheard' {
  const isFresh = reportedIn?.id === id && reportedIn.phase === phase;
  return isFresh && standing !== null ? stepOf(standing, phase) : 'unheard';
}

/**
 * Returns the next action for the holder of the new CA's key. A phase ends only when every member
 * has reported that it is done.
 */
export function nextRotationAction(
  rotation: RotationInPhase,
  members: readonly MemberRotationReport[],
): RotationAction {
  const to = phaseAfter(rotation.phase);
  if (to === null) return { kind: 'wait' };
  const isPhaseDone = members.every((member) => reportedStep(rotation, member) === 'done');
  if (isPhaseDone) return { kind: 'advance', to };
  const allReissuable = members.flatMap(({ reissuable }) => reissuable);
  const certificates = [...new Map(allReissuable.map((one) => [one.fingerprint, one])).values()];
  return certificates.length === 0 ? { kind: 'wait' } : { kind: 'reissue', certificates };
}

/**
 * Tells whether the old CA may be dropped: every member presents certificates from the new CA, so
 * clients can be given new ones too.
 */
export function mayDropOldCa(
  rotation: RotationInPhase,
  members: readonly MemberRotationReport[],
): boolean {
  const { phase } = rotation;
  return (
    phase !== 'trust-both' &&
    (phase !== 'reissue' || nextRotationAction(rotation, members).kind === 'advance')
  );
}
