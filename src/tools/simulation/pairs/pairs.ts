import { createHash } from 'node:crypto';
import type { BackupFaultKind } from '../backup-only/faults.ts';
import type { FaultKind } from '../faults.ts';
import { backupRoles, nodeRoles, type Role } from './roles.ts';

export type Part<Kind> = Role & { readonly kind: Kind };

interface PairOf<Target, Kind> {
  /** Such as `three:disk-full+store-down`. The kinds are in alphabetical order. */
  readonly name: string;
  readonly target: Target;
  readonly parts: readonly [Part<Kind>, Part<Kind>];
}

export type NodePair = PairOf<'one' | 'three', FaultKind>;
export type BackupPair = PairOf<'backup', BackupFaultKind>;
/** Two kinds of fault that overlap on one node, on three nodes or for `e2d backup`. */
export type Pair = NodePair | BackupPair;

export function hashOf(text: string): number {
  return createHash('sha256').update(text).digest().readUInt32BE();
}

function pairsOf<Target extends string, Kind extends string>(
  target: Target,
  roles: Readonly<Record<Kind, Role | null>>,
): readonly PairOf<Target, Kind>[] {
  const parts = (Object.keys(roles) as Kind[]).sort().flatMap((kind): Part<Kind>[] => {
    const role: Role | null = roles[kind];
    return role === null || (target === 'one' && role.needsPeers) ? [] : [{ ...role, kind }];
  });
  return parts.flatMap((first, at) =>
    parts.slice(at + 1).map((second) => ({
      name: `${target}:${first.kind}+${second.kind}`,
      target,
      parts: [first, second] as const,
    })),
  );
}

/** Splits a name into its target and its kinds of fault. */
export function wordsOf(name: string): readonly string[] {
  return name.split(/[:+]/);
}

/**
 * Returns `all` pairs, or those that have each part of a name, such as `one` or `three:disk-full`.
 * Their order is fixed but shuffled, so that any range of them is a fair sample.
 */
export function pairsNamed(selection: string): readonly Pair[] {
  const wanted = selection === 'all' ? [] : wordsOf(selection);
  return [
    ...pairsOf('one', nodeRoles),
    ...pairsOf('three', nodeRoles),
    ...pairsOf('backup', backupRoles),
  ]
    .filter(({ name }) => wanted.every((word) => wordsOf(name).includes(word)))
    .map((pair) => ({ pair, place: hashOf(pair.name) }))
    .sort((a, b) => a.place - b.place)
    .map(({ pair }) => pair);
}
