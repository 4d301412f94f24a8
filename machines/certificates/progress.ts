import type { RotationWork } from './facts.ts';

/**
 * The phases of a CA rotation. First every member trusts both CAs, then every member presents only
 * certificates from the new CA, and then the old CA is dropped. `abort` is possible only before any
 * certificate was reissued. `done` and `aborted` are final.
 */
export const rotationPhases = [
  'trust-both',
  'reissue',
  'drop-old',
  'done',
  'abort',
  'aborted',
] as const;
export type RotationPhase = (typeof rotationPhases)[number];

/**
 * Which of the two CAs a trust list contains. `neither` means that it is for an unrelated CA.
 * `unread` means that the file is unreadable or has no CA.
 */
export type Trust = 'old' | 'new' | 'both' | 'neither' | 'unread';
/** The CA that signed a certificate. `other` is a CA that is not being rotated. */
export type Issuer = 'old' | 'new' | 'other' | 'unread';

/** A node's progress in a rotation. */
export interface RotationProgress {
  readonly files: readonly Trust[];
  /** The CAs that the running etcd started with. Null while etcd is not running. */
  readonly etcd: readonly Trust[] | null;
  readonly certificates: readonly Issuer[];
}

/** A node's next step in the current phase, or `done`. */
export type RotationStep = 'files' | 'etcd' | 'certificates' | 'done';

const desiredTrust = {
  'trust-both': 'both',
  reissue: 'both',
  'drop-old': 'new',
  done: 'new',
  abort: 'old',
  aborted: 'old',
} as const satisfies Record<RotationPhase, Trust>;

const nextPhase = {
  'trust-both': 'reissue',
  reissue: 'drop-old',
  'drop-old': 'done',
  abort: 'aborted',
} as const satisfies Partial<Record<RotationPhase, RotationPhase>>;

/** Returns the phase that follows once every member is done, or null after a final phase. */
export function phaseAfter(phase: RotationPhase): RotationPhase | null {
  return phase === 'done' || phase === 'aborted' ? null : nextPhase[phase];
}

/** Tells whether nodes still have work to do for the rotation. */
export function isUnderWay(phase: RotationPhase): boolean {
  return phaseAfter(phase) !== null;
}

/** Returns a node's next step, as the other nodes see it. */
export function stepOf(progress: RotationProgress, phase: RotationPhase): RotationStep {
  const areCertificatesNew = areCertificatesDone(progress, phase);
  if (!areCertificatesNew && phase === 'drop-old') return 'certificates';
  if (!areFilesDone(progress, phase)) return 'files';
  if (!isEtcdDone(progress, phase)) return 'etcd';
  return areCertificatesNew ? 'done' : 'certificates';
}

/**
 * Returns a node's next action, or null if it has nothing to do now. It installs new certificates
 * only once both its files and its running etcd trust them, because its own e2d must accept them
 * too.
 */
export function rotationWork(phase: RotationPhase, node: RotationProgress): RotationWork | null {
  switch (phase) {
    case 'trust-both':
      return areFilesDone(node, phase) ? null : 'trust-both';
    case 'reissue':
      if (!areFilesDone(node, phase)) return 'trust-both';
      return isEtcdDone(node, phase) && !areCertificatesDone(node, phase)
        ? 'take-certificates'
        : null;
    case 'drop-old':
      if (!areCertificatesDone(node, phase)) return 'take-certificates';
      return areFilesDone(node, phase) ? null : 'drop-old';
    // A member that was down still has old files, which trust the CA that all others have dropped.
    case 'done':
      return areFilesDone(node, phase) || !areCertificatesDone(node, phase) ? null : 'drop-old';
    case 'abort':
    case 'aborted':
      return areFilesDone(node, phase) || !areCertificatesDone(node, phase) ? null : 'drop-new';
  }
}

/** The work that a CA rotation needs from this node. Null if it needs nothing more. */
export type RotationDemand = { readonly work: RotationWork | null } | null;

/** What else a node knows about its own part in the rotation. */
export interface OwnRotationState {
  /** True once the node has reported that it dropped the outgoing CA. */
  readonly hasFinished: boolean;
  /** True if new certificates are ready for the node. */
  readonly isReissued: boolean;
}

export function rotationDemand(
  phase: RotationPhase,
  node: RotationProgress,
  { hasFinished, isReissued }: OwnRotationState,
): RotationDemand {
  const work = rotationWork(phase, node);
  if (!isUnderWay(phase) && (work === null || hasFinished)) return null;
  return { work: work === 'take-certificates' && !isReissued ? null : work };
}

/** Tells whether a CA that the cluster has dropped is back in this node's files. */
export function isDroppedCaBack(
  phase: RotationPhase,
  node: RotationProgress,
  { hasFinished }: Pick<OwnRotationState, 'hasFinished'>,
): boolean {
  return !isUnderWay(phase) && hasFinished && rotationWork(phase, node) !== null;
}

/**
 * Tells whether a node's files no longer use the outgoing CA. Once the node has reported that, a
 * finished rotation needs nothing more from it. If that CA returns later, it is taken as
 * deliberate.
 */
export function hasDroppedOutgoingCa(phase: RotationPhase, node: RotationProgress): boolean {
  return (
    desiredTrust[phase] !== 'both' && areFilesDone(node, phase) && areCertificatesDone(node, phase)
  );
}

/**
 * Tells whether a node is past the phase in which a rotation can be aborted, as may happen after a
 * restore during the rotation. It cannot get certificates from the old CA back.
 */
export function isPastRotationAbort({ files, certificates }: RotationProgress): boolean {
  return files.includes('new') || certificates.includes('new');
}

function areFilesDone({ files }: RotationProgress, phase: RotationPhase): boolean {
  return allMatchPhase(files, phase);
}

/** The running etcd read its CA files when it started. */
function isEtcdDone({ etcd }: RotationProgress, phase: RotationPhase): boolean {
  return etcd !== null && allMatchPhase(etcd, phase);
}

function areCertificatesDone({ certificates }: RotationProgress, phase: RotationPhase): boolean {
  if (phase === 'trust-both') return true;
  const unwanted = desiredTrust[phase] === 'old' ? 'new' : 'old';
  return !certificates.includes(unwanted) && !certificates.includes('unread');
}

/**
 * A member may already trust only the new CA, because it was down and was given new files, or after
 * a restore during the rotation. Such a member is ahead, and must not block the others.
 */
function allMatchPhase(lists: readonly Trust[], phase: RotationPhase): boolean {
  const isAhead = (list: Trust) => desiredTrust[phase] === 'both' && list === 'new';
  return lists.every((list) => list === desiredTrust[phase] || list === 'neither' || isAhead(list));
}
