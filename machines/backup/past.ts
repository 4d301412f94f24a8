import type { Member, PinnedSnapshot } from '../facts.ts';
import { largest } from '../largest.ts';
import { electorateOf } from '../quorum.ts';
import { defectOf } from './defects.ts';
import type { SnapshotEntry, UnknownSnapshot } from './snapshot-entry.ts';
import { markOf, parseSnapshotId, timeOfName } from './snapshot-id.ts';
import {
  areOfOneHistory,
  type E2dEntry,
  histories,
  isBehind,
  isUnchanged,
  type LogPosition,
  takenAtMs,
} from './snapshot-order.ts';
import type { SnapshotRecord } from './snapshot-record.ts';

/** The state of a lineage in the store's listing, for a node that adds a snapshot to it. */
export interface Past {
  readonly newest: E2dEntry | null;
  /** True when there is a snapshot that cannot be read and may be newer. */
  readonly isInDoubt: boolean;
  /** The changes that are stored after its snapshots; absent where there are none. */
  readonly changes?: {
    /** The last revision of them. */
    readonly upTo: number;
    /** True where etcd is known to have others of the same revisions. */
    readonly differ: boolean;
  };
}

/** The content of a store, as it was listed. */
interface Seen {
  readonly entries: readonly SnapshotEntry[];
  readonly unknown: readonly UnknownSnapshot[];
}

/** More than the number of times that a cluster is ever rolled back. */
const BEYOND_DOUBT = 1_000;

export function pastOf({ entries, unknown }: Seen, lineage: string): Past {
  const newest = histories(entries).get(lineage)?.[0] ?? null;
  const own = unknown.filter((one) => one.isOwn && (one.lineage ?? lineage) === lineage);
  return { newest, isInDoubt: own.some((one) => newest === null || mayBeNewer(one, newest)) };
}

/** The cluster as it is now, and the key that its next snapshot would be encrypted with. */
interface Present extends LogPosition, Pick<SnapshotRecord, 'encryptionKeyId'> {
  readonly members: readonly Member[];
}

/**
 * Returns the newest snapshot if it is sound, as far as is known, under the present key, and the
 * cluster is still as it was then: another one would hold nothing more. Else null.
 */
export function newestIfCurrent(
  { newest }: Pick<Past, 'newest'>,
  now: Present,
): SnapshotRecord | null {
  if (newest === null || defectOf(newest) !== null) return null;
  if (newest.proof?.withoutChanges !== undefined) return null;
  const { record } = newest;
  // Who has changed the key may give up the one before.
  if (record.encryptionKeyId !== now.encryptionKeyId) return null;
  const isOfThese = electorateOf(record.members) === electorateOf(now.members);
  return isOfThese && isUnchanged(now, record) ? record : null;
}

/**
 * Returns the newest snapshot if the changes since may be stored instead of another one: it is
 * sound as far as is known, of the same members, under the present key, and not old. Else null.
 */
export function newestToContinue(
  { newest, isInDoubt }: Past,
  now: Present,
  { nowMs, withinMs }: { readonly nowMs: number; readonly withinMs: number },
): SnapshotRecord | null {
  if (newest === null || isInDoubt || defectOf(newest) !== null) return null;
  const { record } = newest;
  if (record.encryptionKeyId !== now.encryptionKeyId || isBehind(now, record)) return null;
  // One of the future was dated by a clock that was wrong.
  if (Math.abs(nowMs - takenAtMs(newest)) >= withinMs) return null;
  return electorateOf(record.members) === electorateOf(now.members) ? record : null;
}

/**
 * Returns what a restore of this snapshot leaves behind: the mark of the newest one of its lineage,
 * if that is beyond the revision that is restored, or if an operator chose how far to go: there may
 * be changes after it. It is told when the snapshot is chosen: whatever comes later shows that the
 * cluster lives on.
 */
export function leftBehindBy(
  entry: SnapshotEntry,
  entries: readonly SnapshotEntry[],
  { revision, isNamed }: { readonly revision: number; readonly isNamed: boolean },
): Pick<PinnedSnapshot, 'leftBehind'> {
  if (entry.kind !== 'e2d') return {};
  const newest = histories(entries).get(entry.record.lineage)?.[0];
  if (newest === undefined) return {};
  const isPassed = areOfOneHistory(newest, entry) && newest.record.revision < revision;
  if (!isNamed && (newest.id === entry.id || isPassed)) return {};
  return { leftBehind: markOf(newest.id) };
}

/** The number by which a restore raises revisions, so that watchers notice it (S5). */
export const revisionJump = 1_000_000_000;

/**
 * Returns how many such jumps a restore of this snapshot takes to get beyond all of these
 * revisions: clients may have seen them, and a snapshot of before an earlier restore is far below.
 */
export function jumpsBeyond(
  seen: readonly number[],
  { revision, jumps }: Pick<PinnedSnapshot, 'revision' | 'jumps'>,
): Pick<PinnedSnapshot, 'jumps'> {
  if (jumps === 0) return { jumps };
  const jumpsIn = (one: number) => Math.floor(one / revisionJump);
  const needed = jumpsIn(largest(seen, revision)) - jumpsIn(revision) + 1;
  return needed > 1 ? { jumps: needed } : {};
}

/** Returns the revisions of these snapshots, of those that tell it. */
export function revisionsOf(entries: readonly SnapshotEntry[]): readonly number[] {
  return entries.flatMap((entry) => (entry.kind === 'e2d' ? [entry.record.revision] : []));
}

/**
 * Returns the highest revision that a lineage is known to have reached. A snapshot that cannot be
 * read counts by its name.
 */
export function revisionReached({ entries, unknown }: Seen, lineage: string): number {
  const newest = histories(entries).get(lineage)?.[0]?.record.revision ?? 0;
  const missed = unknown.filter((one) => one.isOwn && one.lineage === lineage);
  const revisions = missed.map(({ id }) => parseSnapshotId(id)?.revision ?? 0);
  return largest(revisions, newest);
}

/** Tells whether a snapshot that cannot be read may be newer, by all that its name tells. */
export function mayBeNewer(
  { id, isOwn }: Pick<UnknownSnapshot, 'id' | 'isOwn'>,
  than: SnapshotEntry,
): boolean {
  const timeMs = timeOfName(id);
  const isLater = timeMs === null || timeMs > takenAtMs(than);
  if (than.kind !== 'e2d') return isLater;
  const revision = parseSnapshotId(id)?.revision ?? Number.POSITIVE_INFINITY;
  return isOwn && (isLater || revision > than.record.revision);
}

/** Returns the number of the history that a running cluster writes on: see `ordinal`. */
export function ordinalAfter(past: Past, now: LogPosition): number {
  const { newest, isInDoubt } = past;
  const latest = newest?.record.ordinal ?? 0;
  if (isInDoubt) return latest + BEYOND_DOUBT;
  return wasRolledBack(past, now) ? latest + 1 : latest;
}

/** Tells whether the cluster does not go on from all that is stored of it. */
export function wasRolledBack({ newest, changes }: Past, now: LogPosition): boolean {
  if (newest === null) return false;
  const { upTo = 0, differ = false } = changes ?? {};
  return differ || now.revision < upTo || isBehind(now, newest.record);
}
