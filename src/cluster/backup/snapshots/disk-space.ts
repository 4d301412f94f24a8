import { dirname } from 'node:path';
import type { SnapshotEntry } from '../../../../machines/backup/snapshot-entry.ts';
import type { SpaceDemand } from '../../../../machines/preflight/disk-space.ts';
import { probeDiskSpace } from '../../../base/preflight/disk-space.ts';
import { enforcePreflight } from '../../../base/preflight/enforce.ts';

/** Throws `E2D_DISK_FULL` unless the disk has enough free space. */
export async function requireDiskSpace(demand: SpaceDemand): Promise<void> {
  enforcePreflight(await probeDiskSpace(demand));
}

/**
 * Checks the disk space for a snapshot file. A missing directory is reported when the file is
 * created.
 */
export async function requireSpaceForFile(
  path: string,
  bytes: number,
  operation = 'the snapshot file',
): Promise<void> {
  const demand = { directory: dirname(path), bytes, operation };
  enforcePreflight(await probeDiskSpace(demand).catch(() => []));
}

/**
 * Returns the size of a snapshot's content. If e2d did not take it, only the stored size is known.
 */
export function contentBytesOf(entry: SnapshotEntry): number {
  return entry.kind === 'e2d' ? entry.record.content.sizeBytes : entry.storedBytes;
}

/** Returns the disk space for a snapshot's content and the database that is made from it. */
export function restoreSpaceForEntry(entry: SnapshotEntry, { withChanges = false } = {}): number {
  const contentBytes = contentBytesOf(entry);
  return withChanges ? replaySpaceBytes(contentBytes) : 2 * contentBytes;
}

/** The builder writes a batch of changes twice. Afterwards, etcd's WAL needs less than that. */
const changesBytes = 256 * 2 ** 20;

/** Returns the disk space needed to replay changes onto a snapshot of this size. */
export function replaySpaceBytes(contentBytes: number): number {
  return 2 * contentBytes + changesBytes;
}
