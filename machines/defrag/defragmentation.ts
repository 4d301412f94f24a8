import type { Member, MemberId, MemberStatus, MembersObservation } from '../facts.ts';
import { leaderStatus, memberName, votersOf } from '../quorum.ts';

/** A database is defragmented by itself once more than both of these are free in it. */
const worthShare = 0.45;
const worthBytes = 100_000_000;

/** The pace until one was measured: a disk has to be slow to do worse. */
const assumedBytesPerSecond = 40_000_000;
/** However little is in use, the file is closed, renamed and opened again. */
const leastStallMs = 500;
/** A database of which less is in use tells nothing of the pace in a large one. */
const tellingBytes = 50_000_000;

/** What a member's database takes up on disk, and what of that is in use. */
export interface DatabaseUse {
  readonly sizeBytes: number;
  readonly inUseBytes: number;
}

/** What the latest defragmentation of a member was like. */
export interface LatestDefragmentation {
  /** Its pace; null where none was measured. */
  readonly bytesPerSecond: number | null;
  /** The size before it, for a day; null after that, and where there was none. */
  readonly formerSizeBytes: number | null;
}

/** A voter's database, with what a defragmentation would cost. */
export interface MemberDatabase extends DatabaseUse {
  readonly memberId: MemberId;
  readonly name: string;
  /** The time for which the member is expected to serve nobody. */
  readonly expectedMs: number;
  /** Within the day it was defragmented, and has not outgrown the size that it had before. */
  readonly isRegrowing?: true;
  /** Why it is not defragmented automatically: its free disk space is too low, or unknown. */
  readonly blocker?: string;
}

/** A database that was defragmented: the sizes are those of before. */
export interface Defragmented extends MemberDatabase {
  readonly laterBytes: number;
  readonly stallMs: number;
}

/**
 * Tells whether a database is to be defragmented by itself. One that fills up again within hours
 * needs the space, and would give it back every hour.
 */
export function isWorthAStall(database: MemberDatabase): boolean {
  return isFragmented(database) && database.isRegrowing !== true;
}

export function isFragmented({ sizeBytes, inUseBytes }: DatabaseUse): boolean {
  const freeBytes = sizeBytes - inUseBytes;
  return freeBytes > worthBytes && freeBytes > worthShare * sizeBytes;
}

/** Tells whether a person who has the time can gain something: more than a tenth is free. */
export function hasMuchFree({ sizeBytes, inUseBytes }: DatabaseUse): boolean {
  return sizeBytes - inUseBytes > sizeBytes / 10;
}

/** Returns a member's use of its database; null for an etcd, or an event log, that lacks it. */
export function databaseUse(status: MemberStatus | undefined): DatabaseUse | null {
  const { dbSizeBytes: sizeBytes, dbSizeInUseBytes: inUseBytes } = status ?? {};
  return sizeBytes === undefined || inUseBytes === undefined ? null : { sizeBytes, inUseBytes };
}

/**
 * Returns the databases of the voters that answer, in the order in which they are defragmented: the
 * leader comes last, for then there is somebody to take over who is done.
 */
export function databasesOf(
  { members, statuses }: Pick<MembersObservation, 'members' | 'statuses'>,
  latestOf: (id: MemberId) => LatestDefragmentation,
): readonly MemberDatabase[] {
  const leaderId = leaderStatus(statuses)?.memberId;
  const leads = ({ id }: Member) => Number(id === leaderId);
  return votersOf(members)
    .toSorted((a, b) => (memberName(a) < memberName(b) ? -1 : 1))
    .toSorted((a, b) => leads(a) - leads(b))
    .flatMap((member) => {
      const use = databaseUse(statuses[member.id]);
      if (use === null) return [];
      const { bytesPerSecond, formerSizeBytes } = latestOf(member.id);
      const expectedMs = expectedStallMs(use, bytesPerSecond);
      const isRegrowing = formerSizeBytes !== null && use.sizeBytes <= 1.1 * formerSizeBytes;
      const database = { memberId: member.id, name: memberName(member), ...use, expectedMs };
      return [isRegrowing ? { ...database, isRegrowing } : database];
    });
}

/** etcd copies what is in use into a new file, and serves nobody meanwhile. */
export function expectedStallMs(
  { inUseBytes }: Pick<DatabaseUse, 'inUseBytes'>,
  bytesPerSecond: number | null,
): number {
  const copyingMs = (inUseBytes / (bytesPerSecond ?? assumedBytesPerSecond)) * 1_000;
  // Nobody knows it any better than that.
  return Math.ceil((leastStallMs + copyingMs) / 100) * 100;
}

/** Returns the pace, in bytes a second, for later expectations; null where it tells nothing. */
export function measuredPace({
  inUseBytes,
  stallMs,
}: Pick<Defragmented, 'inUseBytes' | 'stallMs'>): number | null {
  if (inUseBytes < tellingBytes) return null;
  return Math.round(inUseBytes / (Math.max(stallMs, 1) / 1_000));
}

/** Tells whether at least half of what was free is no longer taken up. */
export function hasGained({ sizeBytes, inUseBytes, laterBytes }: Defragmented): boolean {
  return laterBytes < (sizeBytes + inUseBytes) / 2;
}
