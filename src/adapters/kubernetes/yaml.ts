import { stringify } from 'yaml';
import type { KubernetesObject } from './decode.ts';

type Fields = Readonly<Record<string, unknown>>;

/** kubectl, kapp, Rancher and OpenShift copy a Secret's data into annotations with such names. */
const COPY_ANNOTATION = /applied|original|token-secret/;

/** Formats an object as `kubectl get -o yaml` does: with sorted keys, without `managedFields`. */
export function toYaml(object: KubernetesObject): string {
  const { managedFields: _, ...metadata } = object.metadata;
  return stringify(
    { ...object, metadata },
    // Kubernetes reads YAML 1.1, in which `yes` and `0400` are not strings.
    { compat: 'yaml-1.1', sortMapEntries: true, indentSeq: false, lineWidth: 0 },
  );
}

/**
 * Replaces the data of a Secret. Values that differ from those in `earlier` are marked, so that a
 * diff shows them. The replacement is not base64, so the API server rejects it as data.
 */
export function hideSecretData(
  object: KubernetesObject,
  earlier?: KubernetesObject,
): KubernetesObject {
  if (object.kind !== 'Secret') return object;
  const isCopy = (name: string) => COPY_ANNOTATION.test(name);
  return {
    ...object,
    ...hideValues('data', object, earlier),
    ...hideValues('stringData', object, earlier),
    metadata: {
      ...object.metadata,
      ...hideValues('annotations', object.metadata, earlier?.metadata, isCopy),
    },
  };
}

function hideValues(
  field: string,
  parent: Fields,
  earlierParent: Fields | undefined,
  isSecret = (_name: string) => true,
): Fields {
  if (parent[field] === undefined) return {};
  const earlier = new Map(entriesOf(earlierParent?.[field]));
  const entries = entriesOf(parent[field]).map(([name, value]) => {
    const isChanged = earlier.has(name) && earlier.get(name) !== value;
    return [name, isSecret(name) ? `<hidden${isChanged ? ', changed' : ''}>` : value];
  });
  return { [field]: Object.fromEntries(entries) };
}

function entriesOf(value: unknown): readonly [string, unknown][] {
  return typeof value === 'object' && value !== null ? Object.entries(value) : [];
}
