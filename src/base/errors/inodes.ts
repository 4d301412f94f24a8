import { type StatsFs, statfsSync } from 'node:fs';
import { statfs } from 'node:fs/promises';
import { dirname } from 'node:path';

/** Above 0, because a failed operation frees the inodes of its temporary files. */
const minFreeInodes = 16;
const shortage =
  "has run out of inodes, so new files cannot be created. Delete other programs' files on it, " +
  'and check with "df -i"';

/** Explains a disk that has free space but cannot hold more files. Null for any other disk. */
export function inodeShortage(directory: string): Promise<string | null> {
  return statfs(directory).then(
    (disk) => (lacksInodes(disk) ? `the disk of ${directory} ${shortage}` : null),
    () => null,
  );
}

/** The same as a remedy, for a path that could not be created. Blocks, so it is only for errors. */
export function inodeRemedy(path: string): string | null {
  try {
    return lacksInodes(statfsSync(path)) ? `The disk of ${path} ${shortage}.` : null;
  } catch {
    return dirname(path) === path ? null : inodeRemedy(dirname(path));
  }
}

function lacksInodes({ files, ffree, bavail }: StatsFs): boolean {
  // Btrfs reports no inodes at all. XFS and ZFS have none left whenever they are full.
  return files > 0 && bavail > 0 && ffree < minFreeInodes;
}
