import type { Member, MemberId, MemberStatus, MembersObservation } from '../facts.ts';
import { leaderStatus, memberName, votersOf } from '../quorum.ts';

/** A database is defragmented automatically once its free space exceeds both of these limits. */
const minFreeRatio = 0.45;
const minFreeBytes = 100_000_000;

/** The speed to assume until one is measured. Only a slow disk does worse. */
const assumedBytesPerSecond = 40_000_000;
/** Even a nearly empty database file must be closed, renamed and reopened. */
const minStallMs = 500;
/** A database with less live data than this says nothing about the speed of a large one. */
const minMeasurableBytes = 50_000_000;

/** The size of a member's database on disk, and how much of it is in use. */
export interface DatabaseUse {
  readonly sizeBytes: number;
  readonly inUseBytes: number;
}

/** What is known about a member's last defragmentation. */
export interface LatestDefragmentation {
  /** Null if the speed was not measured. */
  readonly bytesPerSecond: number | null;
  /** The size before the defragmentation. Null after a day, or if there was no defragmentation. */
  readonly formerSizeBytes: number | null;
}

/** A voter's database, with what a defragmentation would cost. */
export interface MemberDatabase extends DatabaseUse {
  readonly memberId: MemberId;
  readonly name: string;
  /** How long the member is expected to be unavailable. */
  readonly expectedMs: number;
  /** It was defragmented within the last day, and has not outgrown its previous size. */
  readonly isRegrowing?: true;
  /** Why it is not defragmented automatically: its free disk space is too low, or unknown. */
  readonly blocker?: string;
}

/** A database that was defragmented. The inherited sizes are those from before. */
export interface Defragmented extends MemberDatabase {
  /** The size of the database after the defragmentation. */
  readonly laterBytes: number;
  /** How long the member was unavailable. */
  readonly stallMs: number;
}

/**
 * Tells whether a database should be defragmented automatically. One that grows back within hours
 * needs the space, and would otherwise be defragmented every hour.
 */
export function shouldDefragmentAutomatically(database: MemberDatabase): boolean {
  return isFragmented(database) && database.isRegrowing !== true;
}

export function isFragmented({ sizeBytes, inUseBytes }: DatabaseUse): boolean {
  const freeBytes = sizeBytes - inUseBytes;
  return freeBytes > minFreeBytes && freeBytes > minFreeRatio * sizeBytes;
}

/** Tells whether a manual defragmentation is worthwhile: more than a tenth is free. */
export function hasMuchFree({ sizeBytes, inUseBytes }: DatabaseUse): boolean {
  return sizeBytes - inUseBytes > sizeBytes / 10;
}

/** Returns null if etcd, or the event log, does not provide both sizes. */
export function databaseUse(status: MemberStatus | undefined): DatabaseUse | null {
  const { dbSizeBytes: sizeBytes, dbSizeInUseBytes: inUseBytes } = status ?? {};
  return sizeBytes === undefined || inUseBytes === undefined ? null : { sizeBytes, inUseBytes };
}

/**
 * Returns the databases of the reachable voters, in the order of defragmentation. The leader comes
 * last, so that a member that is already done can take over.
 */
export function databasesOf(
  { members, statuses }: Pick<MembersObservation, 'members' | 'statuses'>,
  latestOf: (id: MemberId) => LatestDefragmentation,
): readonly MemberDatabase[] {
  const leaderId = leaderStatus(statuses)?.memberId;
  const isLeader = ({ id }: Member) => Number(id === leaderId);
  return votersOf(members)
    .toSorted((a, b) => (memberName(a) < memberName(b) ? -1 : 1))
    .toSorted((a, b) => isLeader(a) - isLeader(b))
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

/** etcd copies the live data into a new file, and serves no requests during that time. */
export function expectedStallMs(
  { inUseBytes }: Pick<DatabaseUse, 'inUseBytes'>,
  bytesPerSecond: number | null,
): number {
  const copyingMs = (inUseBytes / (bytesPerSecond ?? assumedBytesPerSecond)) * 1_000;
  // The estimate is no more precise than 100 ms.
  return Math.ceil((minStallMs + copyingMs) / 100) * 100;
}

/** Returns the speed in bytes per second, or null if the database is too small to measure it. */
export function measuredDefragSpeed({
  inUseBytes,
  stallMs,
}: Pick<Defragmented, 'inUseBytes' | 'stallMs'>): number | null {
  if (inUseBytes < minMeasurableBytes) return null;
  return Math.round(inUseBytes / (Math.max(stallMs, 1) / 1_000));
}

/** Tells whether the defragmentation released at least half of the free space. */
export function hasReleasedSpace({ sizeBytes, inUseBytes, laterBytes }: Defragmented): boolean {
  return laterBytes < (sizeBytes + inUseBytes) / 2;
}
