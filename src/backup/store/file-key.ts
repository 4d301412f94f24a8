import { storeError } from './store-error.ts';

/** This root-owned directory at the top of a disk cannot be listed, and never holds an object. */
const LOST_AND_FOUND = 'lost+found';
/**
 * The prefix for the names of files that are being written. A name that begins with a dot is never
 * an object.
 */
export const TEMPORARY_PREFIX = '.e2d-tmp-';

/**
 * Checks whether a file or directory name is valid in a key. Names that start with a dot are not:
 * '.', '..', e2d's temporary files, and names that file systems create (`.snapshot`, `.nfs...`).
 */
export function isKeyPart(name: string): boolean {
  return name !== '' && !name.startsWith('.') && name !== LOST_AND_FOUND && !/[/\0]/.test(name);
}

/**
 * Splits a key into its parts. Throws if the key would escape the backup store or be hidden in it.
 */
export function keyParts(key: string, storeUrl: string): readonly string[] {
  const parts = key.split('/');
  if (parts.every(isKeyPart)) return parts;
  throw storeError('failed', {
    place: storeUrl,
    doing: `use the key ${JSON.stringify(key)}`,
    detail: 'each part of a key must be a file name that does not start with a dot',
    remedy: 'Pass a snapshot ID from "e2d snapshot list".',
  });
}
