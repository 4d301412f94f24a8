import { resourceName } from '../../adapters/kubernetes/resources.ts';
import { parseObjectKey } from '../../adapters/kubernetes/storage-key.ts';
import { printableKey } from '../backup/key-history/key-names.ts';

// Keys and prefixes are in latin1 here. `printableKey` gives the form to show.

export interface Grouping {
  /** Only keys with this prefix count. Empty for all keys. */
  readonly prefix: string;
  /** The API server's `--etcd-prefix` without a final slash, or null without Kubernetes. */
  readonly kubernetesRoot: string | null;
  /** Prefixes that hold too much to be one group. */
  readonly opened?: ReadonlySet<string>;
}

export interface KeyGroup {
  /** Identifies the group. It ends with a slash, or is the whole key if no slash follows. */
  readonly prefix: string;
  /** As kubectl names it, such as `pods` or `widgets.example.com`. Null outside Kubernetes. */
  readonly kind: string | null;
  readonly namespace: string | null;
}

/**
 * Returns a key's group, or null if the key lacks the prefix. A Kubernetes object belongs to its
 * kind and namespace. Any other key, and an object once the prefix is as narrow as that, belongs to
 * the next path component after the prefix.
 */
export function groupOf(
  key: string,
  { prefix, kubernetesRoot, opened }: Grouping,
): KeyGroup | null {
  if (!key.startsWith(prefix)) return null;
  const object = kubernetesRoot === null ? null : parseObjectKey(key, kubernetesRoot);
  const directory = object === null ? '' : key.slice(0, key.length - object.name.length);
  if (object !== null && directory.length > prefix.length) {
    return { prefix: directory, kind: resourceName(object.resource), namespace: object.namespace };
  }
  let next = nextPrefix(key, prefix.length);
  while (next !== key && opened?.has(next)) next = nextPrefix(key, next.length);
  return { prefix: next, kind: null, namespace: null };
}

/** Returns the shorter prefixes of a key that end with a slash. */
export function parentsOf(key: string): string[] {
  return [...key.slice(0, -1).matchAll(/\//g)].map(({ index }) => key.slice(0, index + 1));
}

/** Cuts a key after the first path component that follows its first `length` characters. */
export function nextPrefix(key: string, length: number): string {
  const slash = key.indexOf('/', length + 1);
  return slash < 0 ? key : key.slice(0, slash + 1);
}

/** Returns a name that is safe to print, such as `pods in default` or `/app/`. */
export function groupName({ prefix, kind, namespace }: KeyGroup): string {
  if (kind === null) return printableKey(prefix);
  return printableKey(kind) + (namespace === null ? '' : ` in ${printableKey(namespace)}`);
}
