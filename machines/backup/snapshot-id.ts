const ID = /^(\d{4}-\d\d-\d\dT\d\d:\d\d:\d\dZ)-(\d{12,16})-([0-9a-f]{6})$/;
const NAME_WITH_TIME = /^(\d{4}-\d\d-\d\dT\d\d:\d\d:\d\dZ)-/;

export interface SnapshotIdParts {
  readonly takenAtMs: number;
  readonly revision: number;
  /** Six random hexadecimal digits: two leaders at the same time get folders of their own. */
  readonly suffix: string;
}

/** Ids sort as their times do, and then as their revisions. */
export function makeSnapshotId({ takenAtMs, revision, suffix }: SnapshotIdParts): string {
  return `${utcSeconds(takenAtMs)}-${String(revision).padStart(12, '0')}-${suffix}`;
}

/** Null when the name is not one that e2d makes. */
export function parseSnapshotId(id: string): SnapshotIdParts | null {
  const [, time = '', revision = '', suffix = ''] = ID.exec(id) ?? [];
  const takenAtMs = Date.parse(time);
  if (Number.isNaN(takenAtMs)) return null;
  return { takenAtMs, revision: Number(revision), suffix };
}

const ownData = 'data-of-';

/** The id of a snapshot that is made of a member's own data, to rebuild its cluster (S15). */
export function ownDataId(memberId: string): string {
  return `${ownData}${memberId}`;
}

/** Tells whether a snapshot was made of a member's own data: it is in no store. */
export function isOwnData(id: string): boolean {
  return id.startsWith(ownData);
}

/** Returns the member whose own data such a snapshot is of; null for one that is in a store. */
export function ownerOfData(id: string): string | null {
  return isOwnData(id) ? id.slice(ownData.length) : null;
}

/**
 * Returns the name of the moment to which the changes after a snapshot lead, up to a revision:
 * `<id>@<revision>`. An e2d that knows nothing of changes finds no snapshot of that name.
 */
export function nameOfMoment(snapshotId: string, revision: number): string {
  return `${snapshotId}@${revision}`;
}

/** Reads the name of a snapshot, or of a moment after it; then `revision` is not null. */
export function parseMomentName(name: string) {
  const [, id = name, revision] = /^(.+)@(\d{1,16})$/.exec(name) ?? [];
  return { id, revision: revision === undefined ? null : Number(revision) };
}

/** The random digits of an id: enough to find it among those of its lineage. */
export function markOf(id: string): string {
  return id.slice(-6);
}

/** Returns the time that a folder's name begins with, as all tools write it; else null. */
export function timeOfName(name: string): number | null {
  const timeMs = Date.parse(NAME_WITH_TIME.exec(name)?.[1] ?? '');
  return Number.isNaN(timeMs) ? null : timeMs;
}

/** `2026-11-21T10:00:00Z`: UTC, whole seconds. */
export function utcSeconds(timeMs: number): string {
  return `${new Date(timeMs).toISOString().slice(0, 19)}Z`;
}
