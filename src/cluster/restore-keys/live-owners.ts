import type { RawKeys } from '../../adapters/etcd/client/raw-keys.ts';
import {
  type InspectedValue,
  inspectValue,
  type Owner,
} from '../../adapters/kubernetes/object-summary.ts';
import { parseObjectKey } from '../../adapters/kubernetes/storage-key.ts';
import { directoryOfKind } from '../../adapters/kubernetes/type-names.ts';
import { definitionKey } from '../../adapters/kubernetes/undo-rules.ts';

/** Finds the owners of objects in the running cluster, and reads each key once. */
export class LiveOwners {
  readonly #cluster: Pick<RawKeys, 'read'>;
  readonly #root: string;
  readonly #known = new Map<string, InspectedValue | undefined>();

  constructor(cluster: Pick<RawKeys, 'read'>, root: string) {
    this.#cluster = cluster;
    this.#root = root;
  }

  /** Returns the keys at which Kubernetes looks for an owner. None if e2d does not know its kind. */
  async keysOf({ apiVersion, kind, name }: Owner, dependent: string): Promise<readonly string[]> {
    const parsed = parseObjectKey(dependent, this.#root);
    if (apiVersion === undefined || parsed === null) return [];
    const { directory, isGuess } = directoryOfKind(apiVersion, kind);
    const definition = definitionKey(directory, this.#root);
    if (isGuess && (definition === undefined || !(await this.read(definition)))) return [];
    const scopes = parsed.namespace === null ? [''] : [`${parsed.namespace}/`, ''];
    return scopes.map((scope) => `${this.#root}/${directory}/${scope}${name}`);
  }

  async read(key: string): Promise<InspectedValue | undefined> {
    if (!this.#known.has(key)) {
      const live = (await this.#cluster.read([key])).get(key);
      this.#known.set(key, live && (await inspectValue(live.value)));
    }
    return this.#known.get(key);
  }
}
