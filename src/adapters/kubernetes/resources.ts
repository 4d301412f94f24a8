/** The directories in etcd of the resources that need special handling. */
export const resources = {
  apiServices: 'apiregistration.k8s.io/apiservices',
  claims: 'persistentvolumeclaims',
  definitions: 'apiextensions.k8s.io/customresourcedefinitions',
  endpoints: 'services/endpoints',
  jobs: 'jobs',
  namespaces: 'namespaces',
  pods: 'pods',
  services: 'services/specs',
  statefulSets: 'statefulsets',
  volumes: 'persistentvolumes',
} as const;

/** The resources whose directory in etcd differs from their name. */
const renamed: ReadonlyMap<string, string> = new Map([
  ['controllers', 'replicationcontrollers'],
  ['ingress', 'ingresses'],
  ['minions', 'nodes'],
  [resources.endpoints, 'endpoints'],
  [resources.services, 'services'],
]);

/** Returns the directory of a built-in resource, given its plural. */
export function directoryOf(plural: string): string {
  return [...renamed].find(([, name]) => name === plural)?.[0] ?? plural;
}

/** Returns kubectl's name for a directory, such as `widgets.example.com`. */
export function resourceName(resource: string): string {
  return renamed.get(resource) ?? resource.split('/').reverse().join('.');
}
