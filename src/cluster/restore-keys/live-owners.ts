import type { RawKeys } from '../../adapters/etcd/client/raw-keys.ts';
import type { InspectedValue, Owner } from '../../adapters/kubernetes/object-summary.ts';
import { parseObjectKey } from '../../adapters/kubernetes/storage-key.ts';
import { directoryOfKind } from '../../adapters/kubernetes/type-names.ts';
import { definitionKey } from '../../adapters/kubernetes/undo-rules.ts';
import { liveSummaries, type Read } from './read-once.ts';

/** Finds the owners of objects in the running cluster, and reads each key once. */
export class LiveOwners {
  readonly read: Read<InspectedValue | undefined>;
  readonly #root: string;

  constructor(cluster: Pick<RawKeys, 'read'>, root: string) {
    this.read = liveSummaries(cluster);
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
}
