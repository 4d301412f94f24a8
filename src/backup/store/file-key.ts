import { storeError } from './store-error.ts';

/**
 * A folder at the root of a disk that belongs to the root user: it cannot be listed, and never
 * holds an object.
 */
const FOREIGN = 'lost+found';
/**
 * The prefix for the names of files that are being written. A name that begins with a dot is never
 * an object.
 */
export const TEMPORARY = '.e2d-tmp-';

/**
 * Tells whether the name of a file or folder can be a part of a key. It must not begin with a dot:
 * such names are '.', '..', e2d's own temporary files, and those that file systems put into folders
 * (`.snapshot`, `.nfs...`).
 */
export function isKeyPart(name: string): boolean {
  return name !== '' && !name.startsWith('.') && name !== FOREIGN && !/[/\0]/.test(name);
}

/**
 * Returns the parts of a key. Throws for a key that would lead out of the store, or be hidden in
 * it.
 */
export function keyParts(key: string, place: string): readonly string[] {
  const parts = key.split('/');
  if (parts.every(isKeyPart)) return parts;
  throw storeError('failed', {
    place,
    doing: `keep an object as ${JSON.stringify(key)}`,
    detail: 'each part of a key is a file name that does not begin with a dot',
    remedy: 'Give a snapshot id as "e2d snapshot list" shows it.',
  });
}
