import {
  changeLogDirectory,
  joinChain,
  nameOfSegment,
  parseSegmentName,
  type Segment,
  type SegmentName,
} from '../../../../../machines/backup/change-log-segments.ts';
import {
  type CoverageRecord,
  nameOfCoverageRecord,
  parseCoverageRecordName,
} from '../../../../../machines/backup/coverage-records.ts';
import type { ChangeLog } from '../../../../../machines/backup/planner/types.ts';
import type { SnapshotRecord } from '../../../../../machines/backup/snapshot-record.ts';
import type {
  Bounds,
  ObjectStore,
  StoredObject,
} from '../../../../adapters/object-stores/object-store.ts';
import { snapshotKeyError } from '../../../../base/errors/format-errors.ts';
import type { SnapshotKey } from '../../formats/snapshot-key.ts';
import { type MergedObject, parseMergedName } from './merged-names.ts';
import { type ChangeLogBase, RunningHash } from './running-hash.ts';

/** The directory for all change logs of a lineage, with a trailing slash. */
export const lineageDirectory = (lineage: string): string =>
  `${changeLogDirectory}/${encodeURIComponent(lineage)}/`;

export const changeLogDirectoryOf = ({
  lineage,
  snapshotId,
}: Pick<ChangeLogBase, 'lineage' | 'snapshotId'>): string =>
  `${lineageDirectory(lineage)}${snapshotId}/`;

export const segmentKey = (start: ChangeLogBase, name: SegmentName): string =>
  `${changeLogDirectoryOf(start)}${nameOfSegment(name)}`;

export const coverageRecordKey = (start: ChangeLogBase, record: CoverageRecord): string =>
  `${changeLogDirectoryOf(start)}${nameOfCoverageRecord(record)}`;

/** A full snapshot and its stored change log. */
export interface StoredChangeLog extends ChangeLog {
  readonly start: ChangeLogBase;
  /** The encryption key of the snapshot and its segments, or null if they are unencrypted. */
  readonly key: SnapshotKey | null;
  /** The size of all stored segments, including redundant ones. */
  readonly storedBytes: number;
  /** The objects that compaction made from the segments. */
  readonly merged: readonly MergedObject[];
}

/**
 * Lists a snapshot's segments and joins them with `buildChangeLog`. Backup store errors are passed
 * through.
 */
export async function listChangeLog(
  objects: ObjectStore,
  record: SnapshotRecord,
  { keys, signal }: Bounds & { readonly keys: readonly SnapshotKey[] },
): Promise<StoredChangeLog> {
  const directory = changeLogDirectoryOf({ lineage: record.lineage, snapshotId: record.id });
  return buildChangeLog(record, await objects.list(directory, { signal }), keys);
}

/** Returns null for an unencrypted snapshot. Throws `E2D_SNAPSHOT_KEY` if its key is missing. */
export function keyOfSnapshot(
  { id, encryptionKeyId }: Pick<SnapshotRecord, 'id' | 'encryptionKeyId'>,
  keys: readonly SnapshotKey[],
): SnapshotKey | null {
  const key = keys.find((candidate) => candidate.id === encryptionKeyId) ?? null;
  if (key !== null || encryptionKeyId === null) return key;
  throw snapshotKeyError(
    `Snapshot ${id} is encrypted with key ${encryptionKeyId}, which was not provided.`,
  );
}

/**
 * Joins a snapshot's listed segments into a change log, using only their names. Throws
 * `E2D_SNAPSHOT_KEY` if the snapshot is encrypted and its key is not in `keys`.
 */
export function buildChangeLog(
  {
    id,
    lineage,
    revision,
    encryptionKeyId,
  }: Pick<SnapshotRecord, 'id' | 'lineage' | 'revision' | 'encryptionKeyId'>,
  found: readonly StoredObject[],
  keys: readonly SnapshotKey[],
): StoredChangeLog {
  const key = keyOfSnapshot({ id, encryptionKeyId }, keys);
  const start = { lineage, snapshotId: id, revision };
  const directory = changeLogDirectoryOf(start);
  const listed: Segment[] = [];
  const coverage: CoverageRecord[] = [];
  const merged: MergedObject[] = [];
  for (const { key: path, sizeBytes } of found) {
    const file = path.slice(directory.length);
    const name = parseSegmentName(file);
    const record = name === null ? parseCoverageRecordName(file) : null;
    const mergedName = name === null && record === null ? parseMergedName(file) : null;
    if (name !== null) listed.push({ ...name, key: path, storedBytes: sizeBytes });
    if (record !== null) coverage.push(record);
    if (mergedName !== null) merged.push({ ...mergedName, key: path, storedBytes: sizeBytes });
  }
  const storedBytes = listed.reduce((sum, segment) => sum + segment.storedBytes, 0);
  const { point } = RunningHash.from(start, key);
  return { ...joinChain(point, listed), start, key, storedBytes, listed, coverage, merged };
}
