import type { SegmentName } from '../../../../../machines/backup/change-log-segments.ts';

/**
 * An object that compaction wrote for a range of segments. It always has an index of their keys.
 * S26: every reader works without it. Its copies also take the place of deleted segments.
 */
export interface MergedName {
  readonly first: number;
  readonly last: number;
  /** Level 1 is made from segments, and each higher level from the one below. */
  readonly level: number;
  /** False if the object has only the index, and no copies of the segments. */
  readonly hasCopies: boolean;
}

export interface MergedObject extends MergedName {
  readonly key: string;
  readonly storedBytes: number;
}

/** How many segments, or objects of the level below, are merged into one object. */
export const sourcesPerMerge = 12;
/** How many segments may keep their keys in memory, before and after their upload. */
export const maxSegmentsWithKeys = 2 * sourcesPerMerge;

const NAME = /^(\d{12,16})-(merged|index)-([1-9])-(\d{12,16})$/;

/** `000000000101-merged-1-000000000796`. Released versions ignore these names. */
export function nameOfMerged({ first, last, level, hasCopies }: MergedName): string {
  const [from, to] = [first, last].map((revision) => String(revision).padStart(12, '0'));
  return `${from}-${hasCopies ? 'merged' : 'index'}-${level}-${to}`;
}

/** Returns null for any other name. */
export function parseMergedName(name: string): MergedName | null {
  const [, first, kind, level, last] = NAME.exec(name) ?? [];
  if (kind === undefined) return null;
  const range = { first: Number(first), last: Number(last) };
  return { ...range, level: Number(level), hasCopies: kind === 'merged' };
}

export function isWithin({ first, last }: MergedName, segment: SegmentName): boolean {
  return segment.first >= first && segment.last <= last;
}

/** Returns the last part of an object's key. */
export function fileNameOf({ key }: { readonly key: string }): string {
  return key.slice(key.lastIndexOf('/') + 1);
}
