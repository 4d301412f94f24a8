import type { ClusterRecord, Identity } from '../facts.ts';
import type { Ancestor, LineageParent } from '../lineage-facts.ts';
import { digestOf, memoize, memoizeText } from '../plain-data.ts';

/** The number of ancestors in a cluster record. No machine misses that many restores. */
const maxRecordedAncestors = 8;
/** The number of ancestors in gossip, where space is tighter. */
const maxGossipedAncestors = 4;

/** The part of a cluster record or an identity that says what its lineage was restored from. */
type Restored = Pick<ClusterRecord, 'parent' | 'ancestors'>;

/**
 * Returns the lineages that a restored lineage replaced, latest first. A manually restored copy may
 * run alongside the original cluster, so it replaces only a lineage that an operator discarded for
 * it.
 */
export function ancestorsOf({ parent, ancestors = [] }: Restored): readonly Ancestor[] {
  if (!parent && ancestors.length === 0) return ancestors;
  const { lineage = null, replaces, isByHand } = parent ?? {};
  return mergeAncestors([
    ...(replaces === undefined ? [] : [{ lineage: replaces, isGivenUp: true } as const]),
    ...(lineage === null || isByHand ? [] : [{ lineage }]),
    ...ancestors,
  ]);
}

/** Returns a node's lineage. Until a new cluster has recorded it, this is the id of its plan. */
export function lineageOfNode({
  lineage,
  plan,
}: Pick<Identity, 'lineage'> & Partial<Pick<Identity, 'plan'>>): string | null {
  return lineage ?? (plan?.stage === 'launched' ? plan.plan.id : null);
}

/** S15: tells whether an operator discarded this lineage in favour of the record's cluster. */
export function wasDiscardedFor(record: Restored | null, lineage: string | null): boolean {
  return ancestorsOf(record ?? {}).some((one) => one.lineage === lineage && one.isGivenUp);
}

/**
 * S15: tells whether two clusters were built to replace the same one, each by an operator who did
 * not know about the other.
 */
export function areRivalReplacements(a: Restored, b: Restored): boolean {
  return ancestorsOf(a).some((one) => one.isGivenUp && wasDiscardedFor(b, one.lineage));
}

/** Returns the lineages before the parent, for the record of a restored lineage. */
export function ancestorsBefore(
  parent: LineageParent,
  ...sources: readonly (Restored | null)[]
): readonly Ancestor[] {
  if (parent.isByHand && parent.replaces === undefined) return [];
  return mergeAncestors(sources.flatMap((one) => (one === null ? [] : ancestorsOf(one))));
}

/** A lineage and its ancestors, in the compact form that fits into gossip. */
export interface Ancestry {
  readonly lineage: string | null;
  readonly parentLineage?: string;
  /** The `ancestorHash` of each ancestor before the parent. */
  readonly kin?: readonly string[];
  /** An operator discarded one of the ancestors in favour of this lineage. */
  readonly isHeir?: true;
}

const ancestorHash = memoizeText((lineage) => digestOf(lineage).slice(-8));

/** Returns the ancestry of a lineage, from a node's identity or from a cluster record. */
export const descentOf = memoize(ancestryOf);

function ancestryOf(known: Restored & Pick<Identity, 'lineage' | 'parentLineage'>): Ancestry {
  const { lineage, parent } = known;
  const parentLineage = parent?.replaces ?? known.parentLineage ?? parent?.lineage;
  const earlier = ancestorsOf(known).filter((one) => one.lineage !== parentLineage);
  return {
    lineage,
    ...(parentLineage ? { parentLineage } : {}),
    ...(earlier.length === 0
      ? {}
      : { kin: earlier.slice(0, maxGossipedAncestors).map((one) => ancestorHash(one.lineage)) }),
    ...(ancestorsOf(known).some((one) => one.isGivenUp) ? { isHeir: true } : {}),
  };
}

/** Tells whether either lineage descends from the other. */
export function areRelatedLineages(a: Ancestry, b: Ancestry): boolean {
  return descendsFrom(a, b) || descendsFrom(b, a);
}

/**
 * Tells whether two lineages may both claim to be the same cluster: one descends from the other, or
 * both were built to replace a third. Manually restored copies do not affect each other.
 */
export function mayConflict(a: Ancestry, b: Ancestry): boolean {
  return (
    areRelatedLineages(a, b) || (a.isHeir === true && b.isHeir === true && haveCommonOrigin(a, b))
  );
}

/**
 * Tells whether two lineages have a common origin: one descends from the other, or both from a
 * third. The same lineage in another cluster does not count, because that is a copied record.
 */
export function haveCommonOrigin(a: Ancestry, b: Ancestry): boolean {
  const known = lineageHashes(b);
  return a.lineage !== b.lineage && lineageHashes(a).some((hash) => known.includes(hash));
}

function lineageHashes({ lineage, parentLineage, kin = [] }: Ancestry): readonly string[] {
  const hashes = [lineage, parentLineage].flatMap((one) => (one ? [ancestorHash(one)] : []));
  return [...hashes, ...kin];
}

/** Tells whether the first lineage descends from the second. */
export function descendsFrom(
  { parentLineage, kin = [] }: Ancestry,
  { lineage }: Ancestry,
): boolean {
  return lineage !== null && (parentLineage === lineage || kin.includes(ancestorHash(lineage)));
}

/** Tells whether a lineage is one of these, or descends from one. */
export function descendsFromAny(one: Ancestry, lineages: readonly string[]): boolean {
  return lineages.some((lineage) => one.lineage === lineage || descendsFrom(one, { lineage }));
}

function mergeAncestors(all: readonly Ancestor[]): readonly Ancestor[] {
  const discarded = new Set(all.flatMap((one) => (one.isGivenUp ? [one.lineage] : [])));
  return [...new Set(all.map(({ lineage }) => lineage))]
    .map(
      (lineage): Ancestor => (discarded.has(lineage) ? { lineage, isGivenUp: true } : { lineage }),
    )
    .slice(0, maxRecordedAncestors);
}
