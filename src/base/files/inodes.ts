import { type StatsFs, statfsSync } from 'node:fs';
import { statfs } from 'node:fs/promises';
import { dirname } from 'node:path';
import { capitalize } from '../../../machines/phrases.ts';
import { shellWords } from '../../../machines/shell-quote.ts';

/** Above 0, because a failed operation frees the inodes of its temporary files. */
const minFreeInodes = 16;

/** Explains a disk that has free space but cannot hold more files. Null for any other disk. */
export function inodeShortage(directory: string): Promise<string | null> {
  return statfs(directory).then(
    (disk) => describe(directory, disk),
    () => null,
  );
}

/** The same as a remedy, for a path that could not be created. Blocks, so it is only for errors. */
export function inodeRemedy(path: string): string | null {
  try {
    const shortage = describe(path, statfsSync(path));
    return shortage && `${capitalize(shortage)}.`;
  } catch {
    return dirname(path) === path ? null : inodeRemedy(dirname(path));
  }
}

function describe(directory: string, { files, ffree, bavail }: StatsFs): string | null {
  // Btrfs reports no inodes at all. XFS and ZFS have none left whenever they are full.
  if (files === 0 || bavail === 0 || ffree >= minFreeInodes) return null;
  return (
    `the disk of ${directory} has run out of inodes, so new files cannot be created. Delete ` +
    `other programs' files on it, and check with "${shellWords(['df', '-i', directory])}"`
  );
}
