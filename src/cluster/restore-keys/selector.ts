import { volatilePrefix } from '../../adapters/etcd/e2d-keys/keys.ts';
import { isInNamespace } from '../../adapters/kubernetes/storage-key.ts';
import { type KeySelection, latin1Of, matcherOf } from '../backup/key-history/key-selection.ts';

/** The keys that an operator selected. All keys that it takes and holds are in latin1. */
export interface Selector {
  /** What to read from the backup. For a namespace, this is a superset of the selected keys. */
  readonly selection: KeySelection;
  readonly namespace: string | null;
  /** The API server's `--etcd-prefix`, without a slash at the end. */
  readonly root: string;
  matches(key: string): boolean;
  /** True if a name or a prefix selects the key, and not only its namespace. */
  isExplicit(key: string): boolean;
  /** True if the operator gave the whole key. */
  isNamed(key: string): boolean;
}

export function selectorOf({
  names = [],
  prefixes = [],
  namespace = null,
  kubernetesPrefix = '/registry',
}: {
  readonly names?: readonly string[];
  readonly prefixes?: readonly string[];
  readonly namespace?: string | null;
  readonly kubernetesPrefix?: string | undefined;
}): Selector {
  const root = latin1Of(kubernetesPrefix.replace(/\/+$/, ''));
  const isExplicit = matcherOf({ names, prefixes, component: null });
  return {
    selection: { names, prefixes, component: namespace },
    namespace,
    root,
    isExplicit,
    isNamed: matcherOf({ names, prefixes: [], component: null }),
    matches: (key) =>
      isExplicit(key) || (namespace !== null && isInNamespace(key, namespace, root)),
  };
}

/** S5: e2d's own keys hold locks and requests, which must never come back from a backup. */
export function isReserved(key: string): boolean {
  return key.startsWith(volatilePrefix);
}

export { printableKey } from '../backup/key-history/key-names.ts';
