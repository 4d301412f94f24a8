/** The directories in etcd of the resources that need special handling. */
export const resources = {
  claims: 'persistentvolumeclaims',
  definitions: 'apiextensions.k8s.io/customresourcedefinitions',
  endpoints: 'services/endpoints',
  namespaces: 'namespaces',
  services: 'services/specs',
  volumes: 'persistentvolumes',
} as const;

const shortLived: ReadonlySet<string> = new Set([
  ...['events', 'leases', 'pods', 'jobs', 'replicasets', 'controllerrevisions'],
  ...['endpointslices', 'csistoragecapacities', resources.endpoints],
]);

/** Tells whether controllers delete objects of this resource during normal operation. */
export function isShortLived(resource: string): boolean {
  return shortLived.has(resource);
}

const routine: ReadonlySet<string> = new Set([
  'events',
  'leases',
  'masterleases',
  'peerserverleases',
]);

/** Tells whether Kubernetes writes this resource all the time, even if nothing happens. */
export function isRoutine(resource: string): boolean {
  return routine.has(resource);
}

/**
 * Policies come before the workloads that they restrict, and so does everything that pods mount. A
 * claim comes before its volume, because a volume without its claim is released and may be deleted.
 */
const restoreOrder: readonly string[] = [
  ...[resources.definitions, 'namespaces', 'serviceaccounts'],
  ...['resourcequotas', 'limitranges', 'networkpolicies', 'roles', 'rolebindings'],
  ...['secrets', 'configmaps', resources.claims, resources.volumes],
  ...[resources.services, resources.endpoints, 'endpointslices'],
  // Custom resources come next, because they often own workloads.
  '*',
  ...['deployments', 'statefulsets', 'daemonsets', 'cronjobs', 'controllers'],
  ...['replicasets', 'controllerrevisions', 'jobs', 'pods'],
];

/** Tells whether other objects need this resource before they can exist. */
export function isPrerequisite(resource: string): boolean {
  return resource === resources.definitions || resource === 'namespaces';
}

export function restoreRank(resource: string): number {
  return restoreOrder.indexOf(restoreOrder.includes(resource) ? resource : '*');
}

/** The resources whose directory in etcd differs from their name. */
const renamed: ReadonlyMap<string, string> = new Map([
  ['controllers', 'replicationcontrollers'],
  ['ingress', 'ingresses'],
  ['minions', 'nodes'],
  [resources.endpoints, 'endpoints'],
  [resources.services, 'services'],
]);

/** Returns kubectl's name for a directory, such as `widgets.example.com`. */
export function resourceName(resource: string): string {
  return renamed.get(resource) ?? resource.split('/').reverse().join('.');
}
