/** What the etcd key of a Kubernetes object says about the object. */
export interface ObjectKey {
  /** The prefix of the API server that stores the object. */
  readonly root: string;
  /** The directory of the resource, such as `secrets` or `example.com/widgets`. */
  readonly resource: string;
  /** Null for a cluster-scoped object. */
  readonly namespace: string | null;
  readonly name: string;
}

/** OpenShift has a second API server for its own kinds, such as Routes, in the same etcd. */
const openShift = { kubernetesRoot: '/kubernetes.io', root: '/openshift.io' };

/**
 * Parses `ROOT/RESOURCE[/NAMESPACE]/NAME`, where `given` is the API server's `--etcd-prefix`. The
 * resource has two components for Services and Endpoints, and if it starts with an API group, which
 * always contains a dot. Returns null for any other key.
 */
export function parseObjectKey(key: string, given: string): ObjectKey | null {
  const isOpenShift = given === openShift.kubernetesRoot && key.startsWith(`${openShift.root}/`);
  const root = isOpenShift ? openShift.root : given;
  if (!key.startsWith(`${root}/`)) return null;
  const parts = key.slice(root.length + 1).split('/');
  const [first = ''] = parts;
  const isGroup = first === (isOpenShift ? 'oauth' : 'services') || first.includes('.');
  const resource = parts.splice(0, isGroup ? 2 : 1).join('/');
  const name = parts.pop();
  if (name === undefined || parts.length > 1) return null;
  return { root, resource, namespace: parts[0] ?? null, name };
}

export function namespaceKey(namespace: string, root: string): string {
  return `${root}/namespaces/${namespace}`;
}

/** Tells whether a key holds the namespace itself or an object in it. */
export function isInNamespace(key: string, namespace: string, root: string): boolean {
  return (
    key === namespaceKey(namespace, root) || parseObjectKey(key, root)?.namespace === namespace
  );
}
