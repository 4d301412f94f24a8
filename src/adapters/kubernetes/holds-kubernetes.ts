/** The API server creates this namespace. The other key exists with any `--etcd-prefix`. */
const KEYS = ['/registry/namespaces/default', 'compact_rev_key'];

/** Checks whether a Kubernetes API server keeps its data in this etcd. */
export async function holdsKubernetes(etcd: {
  get(key: string): Promise<unknown>;
}): Promise<boolean> {
  const pairs = await Promise.all(KEYS.map((key) => etcd.get(key)));
  return pairs.some((pair) => pair !== null);
}
