import type { RawKeys } from '../../adapters/etcd/client/raw-keys.ts';
import type { KubernetesObject } from '../../adapters/kubernetes/decode.ts';
import { decodeAsServed } from '../../adapters/kubernetes/served-version.ts';
import { definitionKey } from '../../adapters/kubernetes/undo-rules.ts';

/** Reads each CustomResourceDefinition of the running cluster once. */
export class Definitions {
  readonly #cluster: Pick<RawKeys, 'read'>;
  readonly #root: string;
  readonly #known = new Map<string, KubernetesObject | undefined>();

  constructor(cluster: Pick<RawKeys, 'read'>, root: string) {
    this.#cluster = cluster;
    this.#root = root;
  }

  /** Undefined for a built-in resource, and if the definition is missing or encrypted. */
  async of(resource: string): Promise<KubernetesObject | undefined> {
    const key = definitionKey(resource, this.#root);
    if (key !== undefined && !this.#known.has(resource)) {
      const live = (await this.#cluster.read([key])).get(key);
      this.#known.set(resource, live && (await decodeAsServed(live.value)));
    }
    return this.#known.get(resource);
  }
}
