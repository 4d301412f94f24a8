import { digestOf } from '../digest.ts';
import type { ClusterRecord, Identity } from '../facts.ts';
import type { Ancestor, LineageParent } from '../lineage-facts.ts';

/** The number of ancestors in a record: more restores than any machine is away for. */
const remembered = 8;
/** The number of ancestors in gossip, which has less room. */
const told = 4;

type Restored = Pick<ClusterRecord, 'parent' | 'ancestors'>;

/**
 * Returns the lineages that a restored one took the place of, the latest first. A copy that was
 * restored by hand, maybe beside its own cluster, takes the place of none, unless an operator gave
 * that one up for it.
 */
export function ancestorsOf({ parent, ancestors = [] }: Restored): readonly Ancestor[] {
  const { lineage = null, replaces, isByHand } = parent ?? {};
  return merged([
    ...(replaces === undefined ? [] : [{ lineage: replaces, isGivenUp: true } as const]),
    ...(lineage === null || isByHand ? [] : [{ lineage }]),
    ...ancestors,
  ]);
}

/**
 * Returns a node's lineage. That of a cluster which has just begun, and has not yet written it
 * down, is the id of the plan by which it began.
 */
export function lineageOfNode({
  lineage,
  plan,
}: Pick<Identity, 'lineage'> & Partial<Pick<Identity, 'plan'>>): string | null {
  return lineage ?? (plan?.stage === 'launched' ? plan.plan.id : null);
}

/** S15: tells whether an operator gave up this lineage for the cluster that the record is of. */
export function wasGivenUpFor(record: Restored | null, lineage: string | null): boolean {
  return ancestorsOf(record ?? {}).some((one) => one.lineage === lineage && one.isGivenUp);
}

/**
 * S15: tells whether two clusters were built in the place of the same one, each on the word of an
 * operator who did not know of the other.
 */
export function areRivalHeirs(a: Restored, b: Restored): boolean {
  return ancestorsOf(a).some((one) => one.isGivenUp && wasGivenUpFor(b, one.lineage));
}

/** Returns the lineages before the parent, for the record of a restored lineage. */
export function ancestorsBefore(
  parent: LineageParent,
  ...known: readonly (Restored | null)[]
): readonly Ancestor[] {
  if (parent.isByHand && parent.replaces === undefined) return [];
  return merged(known.flatMap((one) => (one === null ? [] : ancestorsOf(one))));
}

/** A lineage and those before it, as gossip has room for them. */
export interface Descent {
  readonly lineage: string | null;
  readonly parentLineage?: string;
  /** Those before the parent, each as its `kinMark`. */
  readonly kin?: readonly string[];
  /** An operator gave up one of those before it for this one. */
  readonly isHeir?: true;
}

function kinMark(lineage: string): string {
  return digestOf(lineage).slice(-8);
}

/** Returns the descent of a lineage, as a node remembers it or as a cluster's record has it. */
export function descentOf(known: Restored & Pick<Identity, 'lineage' | 'parentLineage'>): Descent {
  const { lineage, parent } = known;
  const parentLineage = parent?.replaces ?? known.parentLineage ?? parent?.lineage;
  const earlier = ancestorsOf(known).filter((one) => one.lineage !== parentLineage);
  return {
    lineage,
    ...(parentLineage ? { parentLineage } : {}),
    ...(earlier.length === 0
      ? {}
      : { kin: earlier.slice(0, told).map((one) => kinMark(one.lineage)) }),
    ...(ancestorsOf(known).some((one) => one.isGivenUp) ? { isHeir: true } : {}),
  };
}

/** Tells whether one lineage came of the other, whichever is the older. */
export function areKin(a: Descent, b: Descent): boolean {
  return comesOf(a, b) || comesOf(b, a);
}

/**
 * Tells whether two lineages may stand for one cluster: one came of the other, or both were built
 * in the place of a third. Copies that were restored by hand have no say in one another's affairs.
 */
export function mayContend(a: Descent, b: Descent): boolean {
  return areKin(a, b) || (a.isHeir === true && b.isHeir === true && haveOneOrigin(a, b));
}

/**
 * Tells whether two lineages have one origin: one came of the other, or both came of a third. The
 * same lineage in another cluster does not count: somebody has copied the record there.
 */
export function haveOneOrigin(a: Descent, b: Descent): boolean {
  const known = marksOf(b);
  return a.lineage !== b.lineage && marksOf(a).some((mark) => known.includes(mark));
}

function marksOf({ lineage, parentLineage, kin = [] }: Descent): readonly string[] {
  const named = [lineage, parentLineage].flatMap((one) => (one ? [kinMark(one)] : []));
  return [...named, ...kin];
}

/** Tells whether the first lineage came of the second. */
export function comesOf({ parentLineage, kin = [] }: Descent, { lineage }: Descent): boolean {
  return lineage !== null && (parentLineage === lineage || kin.includes(kinMark(lineage)));
}

/** Tells whether a lineage is one of these, or came of one. */
export function comesOfAny(one: Descent, lineages: readonly string[]): boolean {
  return lineages.some((lineage) => one.lineage === lineage || comesOf(one, { lineage }));
}

function merged(all: readonly Ancestor[]): readonly Ancestor[] {
  const givenUp = new Set(all.flatMap((one) => (one.isGivenUp ? [one.lineage] : [])));
  return [...new Set(all.map(({ lineage }) => lineage))]
    .map((lineage): Ancestor => (givenUp.has(lineage) ? { lineage, isGivenUp: true } : { lineage }))
    .slice(0, remembered);
}
