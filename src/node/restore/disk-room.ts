import { statfs } from 'node:fs/promises';
import type { SnapshotEntry } from '../../../machines/snapshots/snapshot-entry.ts';
import { E2dError } from '../../errors/e2d-error.ts';

/** The free space that is demanded, as a multiple of what will be written. */
const roomFactor = 1.1;

export interface RoomDemand {
  /** An existing folder on the disk. */
  readonly folder: string;
  /** The size of all that will be written there. */
  readonly bytes: number;
  /** The bytes that stay free for others who write to the same disk. */
  readonly reserveBytes?: number;
  /** The work to name in the error, e.g. `the restore`. */
  readonly work: string;
}

/** Throws `E2D_DISK_FULL` unless the disk has room for so many bytes and a tenth more. */
export async function requireRoom(demand: RoomDemand): Promise<void> {
  const { folder, bytes, reserveBytes = 0, work } = demand;
  const { bavail, bsize } = await statfs(folder);
  const [free, needed] = [bavail * bsize, Math.ceil(bytes * roomFactor) + reserveBytes];
  if (free >= needed) return;
  const left = reserveBytes === 0 ? '' : `, of which ${mebibytes(reserveBytes)} MiB stay free`;
  throw new E2dError(
    `The disk of ${folder} has ${mebibytes(free)} MiB left, and ${work} needs ${mebibytes(needed)} MiB${left}.`,
    {
      code: 'E2D_DISK_FULL',
      remedy: 'Make room there: old data that was moved aside is one place.',
    },
  );
}

/**
 * Returns the size of a snapshot's content in bytes. For one that e2d did not take only the size as
 * stored is known.
 */
export function contentBytesOf(entry: SnapshotEntry): number {
  return entry.kind === 'e2d' ? entry.record.content.sizeBytes : entry.storedBytes;
}

/** etcd allots its log beforehand, and is given a part of the changes in it. */
const logBytes = 256 * 2 ** 20;

/** Returns the bytes that it takes to make changes after a snapshot with this content. */
export function roomForChanges(contentBytes: number): number {
  return 2 * contentBytes + logBytes;
}

function mebibytes(bytes: number): number {
  return Math.round(bytes / 2 ** 20);
}
