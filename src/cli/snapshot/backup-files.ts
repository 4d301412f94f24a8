import { readdir, rm } from 'node:fs/promises';
import { join } from 'node:path';

const backupNamePattern = /^etcd-\d{8}-\d{6}\.backup$/;

/** Returns a name like `etcd-20261121-100000.backup`, in UTC, so that names sort by time. */
export function backupName(takenAt: Date): string {
  const digits = takenAt.toISOString().slice(0, 19).replaceAll(/[-:]/g, '');
  return `etcd-${digits.replace('T', '-')}.backup`;
}

/**
 * Removes the oldest backup files until `most` remain, and returns their names. `latest` was just
 * written, so files with a later date come from a wrong clock and are removed first.
 */
export async function rotateBackups(
  directory: string,
  { latest, most }: { readonly latest: string; readonly most: number },
): Promise<readonly string[]> {
  const dated = (await readdir(directory)).filter((name) => backupNamePattern.test(name)).sort();
  const isLater = (name: string) => name > latest;
  const names = [...dated.filter(isLater), ...dated.filter((name) => !isLater(name))];
  const surplus = names.slice(0, Math.max(0, names.length - most));
  for (const name of surplus) await rm(join(directory, name));
  return surplus;
}
