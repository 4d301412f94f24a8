import { compactionKey } from './holds-kubernetes.ts';
import type { ObjectSummary, Owner } from './object-summary.ts';
import { resources } from './resources.ts';
import { namespaceKey, type ObjectKey, parseObjectKey } from './storage-key.ts';

/** What `e2d undo` knows about the habits of Kubernetes and Helm. */
export const undoRules = {
  /** The managers whose writes are reactions, and not actions. k3s runs them all under its name. */
  controllers: ['kube-controller-manager', 'kube-scheduler', 'kube-apiserver', 'kubelet', 'k3s'],
  /** Controllers rewrite these annotations, so a change to them is no conflict. */
  annotations: [
    'deployment.kubernetes.io/revision',
    'deployment.kubernetes.io/desired-replicas',
    'deployment.kubernetes.io/max-replicas',
    'deprecated.daemonset.template.generation',
  ],
  /** Kubernetes writes these all the time, even if nothing happens. */
  routine: ['events', 'leases', 'masterleases', 'peerserverleases'],
  /** Controllers delete these during normal operation. */
  shortLived: [
    ...['events', 'leases', 'pods', 'jobs', 'replicasets', 'controllerrevisions'],
    ...['endpointslices', 'csistoragecapacities', resources.endpoints],
  ],
  /** Nothing recreates these if they have no owner, so their deletion is an action after all. */
  oneOff: [resources.pods, resources.jobs],
  /** The list shows the text in these fields. Any other text may be a password. */
  shownFields: [
    ...['image', 'labels', 'selector', 'nodeSelector', 'resources', 'schedule', 'type'],
    ...['storageClassName', 'persistentVolumeReclaimPolicy', 'serviceAccountName'],
  ],
  /** These are renewed every 2 to 10 s, so they show how time passed between other writes. */
  heartbeats: ['leases', 'masterleases'],
  /** The API server's records of the addresses of Services, which it repairs itself. */
  allocations: ['ipaddresses', 'ranges'],
  /** Every namespace gets these, without a manager that shows who created them. */
  defaults: ['serviceaccounts/default', 'configmaps/kube-root-ca.crt'],
  /** Kubernetes creates this again as soon as the deletion of its namespace is cancelled. */
  defaultAccount: 'serviceaccounts/default',
  /** Kubernetes recreates or expires these, and the Pods and endpoints that a controller manages. */
  recreated: ['events', 'leases', 'csistoragecapacities', 'configmaps/kube-root-ca.crt'],
  sliceControllers: ['endpointslice-controller.k8s.io', 'endpointslicemirroring-controller.k8s.io'],
  /** A controller empties these in passes, with a request or two for each resource. */
  sweep: {
    resources: [resources.namespaces, resources.definitions],
    passMs: 10_000,
    maxPasses: 30,
  },
  /** To delete one of these stops no pod, and releases nothing outside Kubernetes. */
  disposable: [
    ...['configmaps', 'secrets', 'rolebindings', 'clusterrolebindings', 'resourcequotas'],
    ...['storageclasses', 'priorityclasses', 'ingressclasses', 'runtimeclasses'],
  ],
  /** The kubelet stops these as soon as they are marked, so that cannot be cancelled. */
  stoppedWhenMarked: ['pods'],
  /** Kubernetes sets this annotation when it binds a claim. */
  boundClaim: 'pv.kubernetes.io/bind-completed',
  /** These are the first that an operator encrypts. */
  oftenEncrypted: ['secrets'],
  /** Other objects cannot exist without these. */
  prerequisites: [resources.definitions, resources.namespaces],
  /**
   * Policies come before the workloads that they restrict, and so does everything that pods mount. A
   * claim comes before its volume, because a volume without its claim is released and may be deleted.
   */
  restoreOrder: [
    ...[resources.definitions, 'namespaces', 'serviceaccounts'],
    ...['resourcequotas', 'limitranges', 'networkpolicies', 'roles', 'rolebindings'],
    ...['secrets', 'configmaps', resources.claims, resources.volumes],
    ...[resources.services, resources.endpoints, 'endpointslices'],
    // Custom resources come next, because they often own workloads.
    '*',
    ...['deployments', 'statefulsets', 'daemonsets', 'cronjobs', 'controllers'],
    ...['replicasets', 'controllerrevisions', 'jobs', 'pods'],
  ],
  helm: {
    manager: 'helm',
    /** Helm updates this Secret before it uninstalls a release, and deletes it afterwards. */
    record: /^sh\.helm\.release\.v1\.(.+)\.v\d+$/,
    /** The objects of a release have these, but not its hooks. */
    annotations: ['meta.helm.sh/release-namespace', 'meta.helm.sh/release-name'],
  },
  /** Kubernetes and k3s keep their keys here by default, whichever prefix was given. */
  prefixes: ['/registry/', '/kubernetes.io/', '/openshift.io/', '/bootstrap/'],
} as const;

/** Tells whether Kubernetes writes a key all the time, even if nothing happens. */
export function isRoutineKey(key: string, root: string): boolean {
  const resource = parseObjectKey(key, root)?.resource;
  return key === compactionKey || undoRules.routine.some((one) => one === resource);
}

export function isShortLived(resource: string): boolean {
  return undoRules.shortLived.some((one) => one === resource);
}

export function isOneOff(object: ObjectKey | null): boolean {
  return undoRules.oneOff.some((one) => one === object?.resource);
}

/** Tells whether Kubernetes deletes a Pod or a Job itself: for its controller, or after its TTL. */
export function isCleanedUp({ metadata, spec, status }: ObjectSummary): boolean {
  if (metadata.ownerReferences?.some(({ controller }) => controller)) return true;
  return spec?.ttlSecondsAfterFinished !== undefined && status?.isFinished === true;
}

/** Tells whether other data goes with such an object, which a new one of its name does not have. */
export function holdsData(resource: string): boolean {
  return (
    isPrerequisite(resource) || resource === resources.claims || resource === resources.volumes
  );
}

/** Tells whether the controller of an object makes a new one that is just as good. */
export function isReplaceable(resource: string, object: ObjectSummary | undefined): boolean {
  const owners = object?.metadata.ownerReferences ?? [];
  return isShortLived(resource) && owners.some(({ controller }) => controller);
}

/** A volume names its claim by UID, so a new object cannot stand in for the old one. */
export function isBoundByUid(resource: string): boolean {
  return resource === resources.claims || resource === resources.volumes;
}

export function isPrerequisite(resource: string): boolean {
  return undoRules.prerequisites.some((one) => one === resource);
}

export function restoreRank(resource: string): number {
  const restoreOrder: readonly string[] = undoRules.restoreOrder;
  return restoreOrder.indexOf(restoreOrder.includes(resource) ? resource : '*');
}

export function isHeartbeat(key: string, root: string): boolean {
  const resource = parseObjectKey(key, root)?.resource;
  return undoRules.heartbeats.some((one) => one === resource);
}

/** Tells whether a write of this object is nearly always a reaction, whatever its value. */
export function isReaction({ resource, name }: ObjectKey, isCreated: boolean): boolean {
  return (
    isShortLived(resource) ||
    undoRules.allocations.some((one) => one === resource) ||
    (isCreated && undoRules.defaults.some((one) => one === `${resource}/${name}`))
  );
}

/** Tells whether Kubernetes recreates or expires an object, so the old one would only be stale. */
export function isRecreated(
  key: string,
  root: string,
  objectAt: (key: string) => ObjectSummary | undefined,
): boolean {
  const parsed = parseObjectKey(key, root);
  if (parsed === null) return false;
  const { resource, namespace, name } = parsed;
  const metadata = objectAt(key)?.metadata;
  // If the object is encrypted, assume the usual case: a controller manages it.
  const isEncrypted = metadata === undefined;
  switch (resource) {
    case 'pods':
      return isEncrypted || (metadata.ownerReferences ?? []).some((owner) => owner.controller);
    case 'endpointslices': {
      const manager = metadata?.labels?.['endpointslice.kubernetes.io/managed-by'];
      return isEncrypted || undoRules.sliceControllers.some((one) => one === manager);
    }
    case resources.apiServices:
      return metadata?.labels?.['kube-aggregator.kubernetes.io/automanaged'] !== undefined;
    case resources.endpoints: {
      const service = objectAt(`${root}/${resources.services}/${namespace}/${name}`);
      return service?.spec?.selector !== undefined;
    }
    default:
      return undoRules.recreated.some((one) => one === resource || one === `${resource}/${name}`);
  }
}

export function isDefaultAccount({ resource, name }: ObjectKey): boolean {
  return `${resource}/${name}` === undoRules.defaultAccount;
}

/** Tells whether Kubernetes deletes the contents of this object before the object itself. */
export function isSwept(key: string): boolean {
  const directory = key.slice(0, key.lastIndexOf('/'));
  return undoRules.sweep.resources.some((resource) => directory.endsWith(`/${resource}`));
}

/** Tells whether a key is one of some namespaces and definitions, or is deleted with one. */
export function isSweptWith(key: string, containers: readonly string[], root: string): boolean {
  const object = parseObjectKey(key, root);
  const own = object === null ? [] : [key, ...containersOf(object, root)];
  return own.some((one) => containers.includes(one));
}

export function isStoppedWhenMarked(key: string, root: string): boolean {
  const resource = parseObjectKey(key, root)?.resource;
  return undoRules.stoppedWhenMarked.some((one) => one === resource);
}

export function isReleaseRecord(object: ObjectKey | null): boolean {
  return releaseOfRecord(object) !== undefined;
}

/** Returns `NAMESPACE/NAME`. */
export function releaseOfRecord(object: ObjectKey | null): string | undefined {
  if (object?.resource !== 'secrets') return undefined;
  const [, name] = undoRules.helm.record.exec(object.name) ?? [];
  return name && `${object.namespace}/${name}`;
}

/** Returns the keys of the namespace and the definition whose deletion also deletes an object. */
export function containersOf({ resource, namespace }: ObjectKey, root: string): string[] {
  const inNamespace = namespace === null ? [] : [namespaceKey(namespace, root)];
  return inNamespace.concat(definitionKey(resource, root) ?? []);
}

/** Returns the API group of a definition or an APIService. Both are named `NAME.GROUP`. */
export function servedGroup({ name }: ObjectKey): string {
  return name.slice(name.indexOf('.') + 1);
}

/** Returns the key of a custom resource's definition. A built-in resource has none. */
export function definitionKey(resource: string, root: string): string | undefined {
  const [group = '', plural] = resource.split('/');
  const isCustom = group.includes('.') && !/^api(extensions|registration)\.k8s\.io$/.test(group);
  return isCustom ? `${root}/${resources.definitions}/${plural}.${group}` : undefined;
}

/**
 * Returns the key of the StatefulSet that has given up a claim. When one scales down, it makes each
 * surplus pod the owner of its claims. The claim of an ephemeral volume begins with its pod's name.
 */
export function condemnedBy(
  claim: ObjectKey | null,
  owners: readonly Pick<Owner, 'kind' | 'name'>[] = [],
) {
  if (claim?.resource !== resources.claims) return undefined;
  const pod = owners.find(({ kind, name }) => kind === 'Pod' && claim.name.endsWith(`-${name}`));
  const set = pod?.name.replace(/-\d+$/, '');
  return set && `${claim.root}/${resources.statefulSets}/${claim.namespace}/${set}`;
}

export function isCondemnedClaim(key: string, root: string, object?: ObjectSummary): boolean {
  return condemnedBy(parseObjectKey(key, root), object?.metadata.ownerReferences) !== undefined;
}

export function isKubernetesKey(key: string, root: string): boolean {
  const prefixes = [`${root}/`, ...undoRules.prefixes];
  return key === compactionKey || prefixes.some((prefix) => key.startsWith(prefix));
}
