import type { RotationWork } from './facts.ts';

/**
 * The way from one authority to another: every member trusts both, then every member shows
 * certificates of the new one alone, then nobody trusts the old one any more. Only before anything
 * was issued anew is there a way back, `abort`. `done` and `aborted` are ends.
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
 * Which of the two authorities a list holds; `neither`: it is about another authority; `unread`:
 * the file could not be read, or holds none.
 */
export type Trust = 'old' | 'new' | 'both' | 'neither' | 'unread';
/** The authority that signed a certificate; `other`: one that is not changed. */
export type Issuer = 'old' | 'new' | 'other' | 'unread';

/** A node's progress in a rotation. */
export interface RotationProgress {
  readonly files: readonly Trust[];
  /** The authorities that the running etcd was started with; null while none runs. */
  readonly etcd: readonly Trust[] | null;
  readonly certificates: readonly Issuer[];
}

/** The part of a node's work that is next in the present phase, or `done`. */
export type RotationStep = 'files' | 'etcd' | 'certificates' | 'done';

const wanted = {
  'trust-both': 'both',
  reissue: 'both',
  'drop-old': 'new',
  done: 'new',
  abort: 'old',
  aborted: 'old',
} as const satisfies Record<RotationPhase, Trust>;

const following = {
  'trust-both': 'reissue',
  reissue: 'drop-old',
  'drop-old': 'done',
  abort: 'aborted',
} as const satisfies Partial<Record<RotationPhase, RotationPhase>>;

/** The phase after this one, once every member has done its part; null at an end. */
export function phaseAfter(phase: RotationPhase): RotationPhase | null {
  return phase === 'done' || phase === 'aborted' ? null : following[phase];
}

/** Tells whether nodes still have something to do for the change. */
export function isUnderWay(phase: RotationPhase): boolean {
  return phaseAfter(phase) !== null;
}

/** Returns the next part of a node's work, as others see it. */
export function stepOf(progress: RotationProgress, phase: RotationPhase): RotationStep {
  const areCertificatesNew = areCertificatesDone(progress, phase);
  if (!areCertificatesNew && phase === 'drop-old') return 'certificates';
  if (!areFilesDone(progress, phase)) return 'files';
  if (!isEtcdDone(progress, phase)) return 'etcd';
  return areCertificatesNew ? 'done' : 'certificates';
}

/**
 * Returns the next thing that a node does, one at a time; null for nothing, or nothing yet. New
 * certificates are taken only once the node itself trusts them, etcd included: its own e2d is shown
 * them, too.
 */
export function rotationWork(phase: RotationPhase, mine: RotationProgress): RotationWork | null {
  switch (phase) {
    case 'trust-both':
      return areFilesDone(mine, phase) ? null : 'trust-both';
    case 'reissue':
      if (!areFilesDone(mine, phase)) return 'trust-both';
      return isEtcdDone(mine, phase) && !areCertificatesDone(mine, phase)
        ? 'take-certificates'
        : null;
    case 'drop-old':
      if (!areCertificatesDone(mine, phase)) return 'take-certificates';
      return areFilesDone(mine, phase) ? null : 'drop-old';
    // A member that was away has files of before, which trust what everybody has given up.
    case 'done':
      return areFilesDone(mine, phase) || !areCertificatesDone(mine, phase) ? null : 'drop-old';
    case 'abort':
    case 'aborted':
      return areFilesDone(mine, phase) || !areCertificatesDone(mine, phase) ? null : 'drop-new';
  }
}

/** The work that a change of authorities asks of this node; null when it asks for nothing more. */
export type RotationDemand = { readonly work: RotationWork | null } | null;

/** What a node knows of its own part besides. */
export interface OwnPart {
  /** True once the node has reported that it was rid of the authority that goes. */
  readonly hasFinished: boolean;
  /** True when there are new certificates for the node to take. */
  readonly isReissued: boolean;
}

export function rotationDemand(
  phase: RotationPhase,
  mine: RotationProgress,
  { hasFinished, isReissued }: OwnPart,
): RotationDemand {
  const work = rotationWork(phase, mine);
  if (!isUnderWay(phase) && (work === null || hasFinished)) return null;
  return { work: work === 'take-certificates' && !isReissued ? null : work };
}

/** Tells whether an authority that the cluster has given up is back in the files of this node. */
export function isBroughtBack(
  phase: RotationPhase,
  mine: RotationProgress,
  { hasFinished }: Pick<OwnPart, 'hasFinished'>,
): boolean {
  return !isUnderWay(phase) && hasFinished && rotationWork(phase, mine) !== null;
}

/**
 * Tells whether a node's files are rid of the authority that goes. Once the node has reported that,
 * an ended change asks nothing more of it: who brings that authority back later means to.
 */
export function isRidOfOther(phase: RotationPhase, mine: RotationProgress): boolean {
  return wanted[phase] !== 'both' && areFilesDone(mine, phase) && areCertificatesDone(mine, phase);
}

/**
 * Tells whether a node has gone beyond the phase in which a change can be called off, as after a
 * restore amid it: nobody gives it certificates of the old authority back.
 */
export function isBeyondReturn({ files, certificates }: RotationProgress): boolean {
  return files.includes('new') || certificates.includes('new');
}

function areFilesDone({ files }: RotationProgress, phase: RotationPhase): boolean {
  return isAll(files, phase);
}

/** The running etcd read its files of authorities when it started. */
function isEtcdDone({ etcd }: RotationProgress, phase: RotationPhase): boolean {
  return etcd !== null && isAll(etcd, phase);
}

function areCertificatesDone({ certificates }: RotationProgress, phase: RotationPhase): boolean {
  if (phase === 'trust-both') return true;
  const unwanted = wanted[phase] === 'old' ? 'new' : 'old';
  return !certificates.includes(unwanted) && !certificates.includes('unread');
}

/**
 * A member may trust the new authority alone already, as one that was away and was given new files,
 * or all after a restore amid the change: it is ahead, and must not hold the others up.
 */
function isAll(lists: readonly Trust[], phase: RotationPhase): boolean {
  const isAhead = (list: Trust) => wanted[phase] === 'both' && list === 'new';
  return lists.every((list) => list === wanted[phase] || list === 'neither' || isAhead(list));
}
