import type { RawKeys } from '../../adapters/etcd/client/raw-keys.ts';
import type { KubernetesObject } from '../../adapters/kubernetes/decode.ts';
import { decodeAsServed } from '../../adapters/kubernetes/served-version.ts';
import { definitionKey } from '../../adapters/kubernetes/undo-rules.ts';
import { type Read, readOnce } from './read-once.ts';

/** Returns the live definition of a resource. Undefined if it is built in, missing or encrypted. */
export type Definitions = Read<KubernetesObject | undefined>;

export function liveDefinitions(cluster: Pick<RawKeys, 'read'>, root: string): Definitions {
  return readOnce(async (resource) => {
    const key = definitionKey(resource, root);
    const live = key === undefined ? undefined : (await cluster.read([key])).get(key);
    return live && decodeAsServed(live.value);
  });
}
