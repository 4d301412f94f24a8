import { resources } from '../../adapters/kubernetes/resources.ts';
import { parseObjectKey } from '../../adapters/kubernetes/storage-key.ts';
import type { RestoreOptions } from './key-plan.ts';
import type { StoredValue } from './stored-values.ts';

const sliceControllers: readonly (string | undefined)[] = [
  'endpointslice-controller.k8s.io',
  'endpointslicemirroring-controller.k8s.io',
];

/**
 * Tells whether Kubernetes recreates or expires an object of the selected namespace, so the old
 * one would only be stale. A key that is selected by name or prefix is restored anyway.
 */
export function isRecreated(
  key: string,
  values: ReadonlyMap<string, StoredValue>,
  { selector: { isExplicit, root } }: Pick<RestoreOptions, 'selector'>,
): boolean {
  const parsed = parseObjectKey(key, root);
  if (parsed === null || isExplicit(key)) return false;
  const { resource, namespace, name } = parsed;
  const metadata = values.get(key)?.object?.metadata;
  // If the object is encrypted, assume the usual case: a controller manages it.
  const isEncrypted = metadata === undefined;
  switch (resource) {
    case 'events':
    case 'leases':
    case 'csistoragecapacities':
      return true;
    case 'configmaps':
      return name === 'kube-root-ca.crt';
    case 'pods':
      return isEncrypted || (metadata.ownerReferences ?? []).some((owner) => owner.controller);
    case 'endpointslices':
      return (
        isEncrypted ||
        sliceControllers.includes(metadata.labels?.['endpointslice.kubernetes.io/managed-by'])
      );
    case resources.endpoints: {
      const service = values.get(`${root}/${resources.services}/${namespace}/${name}`);
      return service?.object?.spec?.selector !== undefined;
    }
    default:
      return false;
  }
}
