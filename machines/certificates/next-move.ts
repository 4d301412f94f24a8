import {
  phaseAfter,
  type RotationPhase,
  type RotationProgress,
  type RotationStep,
  stepOf,
} from './progress.ts';

/** A certificate to reissue, together with those that follow it in its file. */
export interface ToReissue {
  readonly member: string;
  readonly role: string;
  readonly subject: string;
  readonly fingerprint: string;
  readonly certificate: string;
}

/** A rotation in one of its phases. */
export interface RotationMoment {
  readonly id: string;
  readonly phase: RotationPhase;
}

/** What a member's latest report says of its part in a rotation. */
export interface ReportedPart {
  /** What the report is about; null where there is none, or none that can be read. */
  readonly reportedIn: RotationMoment | null;
  readonly standing: RotationProgress | null;
  /** The member's certificates of the old authority that can be reissued now. */
  readonly reissuable: readonly ToReissue[];
}

export type RotationMove =
  | { readonly kind: 'wait' }
  | { readonly kind: 'reissue'; readonly certificates: readonly ToReissue[] }
  | { readonly kind: 'advance'; readonly to: RotationPhase };

/**
 * Returns the next part of a member's work. It is `unheard` until the member has reported in this
 * very phase: a report from before counts for nothing.
 */
export function reportedStep(
  { id, phase }: RotationMoment,
  { reportedIn, standing }: Omit<ReportedPart, 'reissuable'>,
): RotationStep | 'unheard' {
  const isFresh = reportedIn?.id === id && reportedIn.phase === phase;
  return isFresh && standing !== null ? stepOf(standing, phase) : 'unheard';
}

/**
 * Returns the next move for the holder of the new authority's key. A phase is over only when every
 * member has reported that it has done its part.
 */
export function nextMove(rotation: RotationMoment, members: readonly ReportedPart[]): RotationMove {
  const to = phaseAfter(rotation.phase);
  if (to === null) return { kind: 'wait' };
  const isOver = members.every((member) => reportedStep(rotation, member) === 'done');
  if (isOver) return { kind: 'advance', to };
  const wanted = members.flatMap(({ reissuable }) => reissuable);
  const certificates = [...new Map(wanted.map((one) => [one.fingerprint, one])).values()];
  return certificates.length === 0 ? { kind: 'wait' } : { kind: 'reissue', certificates };
}

/**
 * Tells whether the old authority may go: every member shows certificates of the new one, so that
 * clients can be given theirs.
 */
export function oldMayGo(rotation: RotationMoment, members: readonly ReportedPart[]): boolean {
  const { phase } = rotation;
  return (
    phase !== 'trust-both' &&
    (phase !== 'reissue' || nextMove(rotation, members).kind === 'advance')
  );
}
