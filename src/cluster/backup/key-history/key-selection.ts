import { keyNamed } from './key-names.ts';

/**
 * The keys that a reader of the backup wants: those that match any of the fields. It is data rather
 * than a predicate, so that a reader can tell which parts of the backup it may skip.
 */
export interface KeySelection {
  /** Names and prefixes are as an operator passes them: see `keyNamed`. */
  readonly names: readonly string[];
  readonly prefixes: readonly string[];
  /** A whole path component after a slash, such as a Kubernetes namespace. */
  readonly component: string | null;
  /** What follows the last slash, in latin1, such as the name of a Kubernetes object. */
  readonly baseNames?: ReadonlySet<string>;
}

export const allKeys: KeySelection = { names: [], prefixes: [''], component: null };

/** Returns a key as a string with one character for each byte, because keys need not be UTF-8. */
export function latin1Of(key: Uint8Array | string): string {
  return Buffer.from(key).toString('latin1');
}

/** Returns a function that tells whether a key, in latin1, is selected. */
export function matcherOf(selection: KeySelection): (key: string) => boolean {
  const names = new Set(selection.names.map(keyNamed));
  const prefixes = selection.prefixes.map(keyNamed);
  const component = selection.component === null ? null : `/${latin1Of(selection.component)}/`;
  return (key) =>
    names.has(key) ||
    selection.baseNames?.has(key.slice(key.lastIndexOf('/') + 1)) ||
    prefixes.some((prefix) => key.startsWith(prefix)) ||
    (component !== null && `${key}/`.includes(component));
}
