import type { RawKeys } from '../../adapters/etcd/client/raw-keys.ts';
import { type InspectedValue, inspectValue } from '../../adapters/kubernetes/object-summary.ts';

export type Read<T> = (key: string) => Promise<T>;

/** Many objects have the same namespace, owner or definition, so a plan reads each only once. */
export function readOnce<T>(read: Read<T>): Read<T> {
  const known = new Map<string, Promise<T>>();
  return (key) => {
    const result = known.get(key) ?? read(key);
    known.set(key, result);
    return result;
  };
}

export function liveSummaries(cluster: Pick<RawKeys, 'read'>): Read<InspectedValue | undefined> {
  return readOnce(async (key) => {
    const live = (await cluster.read([key])).get(key);
    return live && inspectValue(live.value);
  });
}
