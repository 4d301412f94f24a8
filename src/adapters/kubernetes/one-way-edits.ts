import type { KubernetesObject } from './decode.ts';
import { fieldAt, listAt } from './exact-json.ts';
import { type FieldChange, fieldName } from './field-changes.ts';
import { resources } from './resources.ts';

const selector = /^spec\.selector\b/;

/** The fields that the API server lets no update change, by the directory of their resource. */
const immutableFields: ReadonlyMap<string, RegExp> = new Map([
  ['deployments', selector],
  ['daemonsets', selector],
  ['replicasets', selector],
  [
    resources.statefulSets,
    /^spec\.(selector|serviceName|volumeClaimTemplates|podManagementPolicy)\b/,
  ],
  ['jobs', /^spec\.(selector|template|completionMode|podFailurePolicy|successPolicy|managedBy)\b/],
  [resources.pods, /^spec\.(?!(initC|c)ontainers\[[^\]]*\]\.image$)/],
  [resources.claims, /^spec\.(?!resources\b|volumeAttributesClassName$)/],
  [
    resources.volumes,
    /^spec\.(?!capacity|accessModes|claimRef|persistentVolumeReclaimPolicy|storageClassName|mountOptions|volumeAttributesClassName)/,
  ],
  [resources.definitions, /^spec\.(scope|names\.kind)$/],
  ['secrets', /^type$/],
  ['rolebindings', /^roleRef\b/],
  ['clusterrolebindings', /^roleRef\b/],
  ['storageclasses', /^(provisioner|parameters|reclaimPolicy|volumeBindingMode)\b/],
  ['priorityclasses', /^(value|preemptionPolicy)$/],
  ['ingressclasses', /^spec\.controller$/],
  ['runtimeclasses', /^handler$/],
  ['csidrivers', /^spec\.(attachRequired|volumeLifecycleModes)$/],
  ['resourcequotas', /^spec\.scopes$/],
  ['endpointslices', /^addressType$/],
  ['controllerrevisions', /^data\b/],
]);

/** These fields can be set once, and not be changed afterwards. */
const assignedFields: ReadonlyMap<string, RegExp> = new Map([
  [resources.services, /^spec\.(clusterIPs?|healthCheckNodePort)$/],
  ['minions', /^spec\.(podCIDRs?|providerID)$/],
]);

export function isAssigned(resource: string, { path, from, to }: FieldChange): boolean {
  // A Service loses its addresses when its type changes.
  const isReleased = to === undefined && resource === resources.services;
  return from !== undefined && !isReleased && !!assignedFields.get(resource)?.test(fieldName(path));
}

/** Tells whether Kubernetes chose both values. An object that replaces another gets new ones. */
export function isAllocated(resource: string, change: FieldChange): boolean {
  const isChosenByUser =
    change.path.at(-1) === 'providerID' || [change.from, change.to].flat().includes('None');
  return isAssigned(resource, change) && !isChosenByUser;
}

/** An object that exists, and the definition of its kind if that is a custom one. */
export interface LiveObject {
  readonly resource: string;
  readonly object: KubernetesObject;
  readonly definition: KubernetesObject | undefined;
}

export function isImmutable(live: LiveObject, change: FieldChange): boolean {
  const [{ resource, object }, name] = [live, fieldName(change.path)];
  if (object['immutable'] === true && /^(data|binaryData|immutable)\b/.test(name)) return true;
  if (immutableFields.get(resource)?.test(name)) return true;
  return transitionRules(live, change).some((rule) => /^(self==oldSelf|oldSelf==self)$/.test(rule));
}

/** Returns the rules of a definition that compare a changed field with its previous value. */
export function transitionRules(
  { object, definition }: LiveObject,
  { path, from, to }: FieldChange,
): string[] {
  const version = listAt(definition, ['spec', 'versions']).find((one) =>
    object.apiVersion.endsWith(`/${fieldAt(one, 'name')}`),
  );
  const schemas = [fieldAt(version, 'schema', 'openAPIV3Schema')];
  // A field's own rules do not apply when it is added or removed.
  for (const part of from === undefined || to === undefined ? path.slice(0, -1) : path) {
    const parent = schemas.at(-1);
    schemas.push(
      typeof part === 'string'
        ? (fieldAt(parent, 'properties', part) ?? fieldAt(parent, 'additionalProperties'))
        : fieldAt(parent, 'items'),
    );
  }
  return schemas
    .flatMap((schema) => listAt(schema, ['x-kubernetes-validations']))
    .map((one) => String(fieldAt(one, 'rule')).replace(/\s/g, ''))
    .filter((rule) => rule.includes('oldSelf'));
}

/** S39: says what it would break to give a live object the content of `target`, if anything. */
export function harmOf(
  { resource, object }: LiveObject,
  target: KubernetesObject,
): string | undefined {
  return harms.get(resource)?.(object, target);
}

type Harm = (live: KubernetesObject, target: KubernetesObject) => string | undefined;

const harms: ReadonlyMap<string, Harm> = new Map([
  [resources.definitions, dropsStoredVersion],
  [resources.claims, shrinksClaim],
  [resources.volumes, unbindsVolume],
  [resources.statefulSets, deletesClaims],
]);

export function versionsOf(definition: KubernetesObject): readonly unknown[] {
  return listAt(definition, ['spec', 'versions']).map((version) => fieldAt(version, 'name'));
}

function dropsStoredVersion(live: KubernetesObject, target: KubernetesObject) {
  const stored = listAt(live, ['status', 'storedVersions']);
  const dropped = stored.filter((name) => !versionsOf(target).includes(name));
  if (dropped.length > 0) {
    return (
      `Objects may be stored in version ${dropped.join(' and ')}. Without that version, the kind ` +
      'can no longer be listed. Edit the definition with kubectl, and keep that version in it.'
    );
  }
  const storage = listAt(target, ['spec', 'versions']).find((one) => fieldAt(one, 'storage'));
  if (storage === undefined || stored.includes(fieldAt(storage, 'name'))) return undefined;
  return (
    `Its objects were migrated away from version ${fieldAt(storage, 'name')}, which would become ` +
    'the storage version again. Edit the definition with kubectl.'
  );
}

function shrinksClaim(live: KubernetesObject, target: KubernetesObject) {
  const [from, to] = [live, target].map((one) =>
    fieldAt(one, 'spec', 'resources', 'requests', 'storage'),
  );
  if (!(bytesOf(to) < bytesOf(from))) return undefined;
  return `The claim would shrink from ${from} to ${to}, but a volume can only grow.`;
}

function bytesOf(quantity: unknown): number {
  const [, number, unit = '', binary] = /^(.*?)(?:([mkKMGTPE])(i)?)?$/.exec(String(quantity)) ?? [];
  const power = unit === 'm' ? -1 : ' KMGTPE'.indexOf(unit.toUpperCase());
  return Number(number) * (binary ? 1024 : 1000) ** power;
}

function unbindsVolume(live: KubernetesObject, target: KubernetesObject) {
  const [claim, oldClaim] = [live, target].map((one) => fieldAt(one, 'spec', 'claimRef'));
  const isBound = fieldAt(live, 'status', 'phase') === 'Bound';
  if (!isBound || fieldAt(claim, 'uid') === fieldAt(oldClaim, 'uid')) return undefined;
  const name = `${fieldAt(claim, 'namespace')}/${fieldAt(claim, 'name')}`;
  return `The volume is bound to the claim ${name}, which would lose it.`;
}

function deletesClaims(live: KubernetesObject, target: KubernetesObject) {
  const policy = fieldAt(target, 'spec', 'persistentVolumeClaimRetentionPolicy', 'whenScaled');
  const [first] = claimsOnlyOf(live, target);
  if (policy !== 'Delete' || first === undefined) return undefined;
  return (
    `It would remove pods, and has whenScaled: Delete, so Kubernetes would delete claims such as ` +
    `${first}. If you no longer need their data, make that change with kubectl.`
  );
}

/** Returns the claims of the pods that one version of a StatefulSet has, and another one lacks. */
export function claimsOnlyOf(set: KubernetesObject, other: KubernetesObject): readonly string[] {
  const [[start, count], [otherStart, otherCount]] = [ordinalsOf(set), ordinalsOf(other)];
  return listAt(set, ['spec', 'volumeClaimTemplates']).flatMap((template) =>
    Array.from({ length: Math.min(count, maxOrdinals) }, (_, at) => start + at)
      .filter((ordinal) => ordinal < otherStart || ordinal >= otherStart + otherCount)
      .map(
        (ordinal) => `${fieldAt(template, 'metadata', 'name')}-${set.metadata['name']}-${ordinal}`,
      ),
  );
}

/** A mistyped number of replicas can be in the billions. */
const maxOrdinals = 10_000;

function ordinalsOf(set: KubernetesObject) {
  const start = Number(fieldAt(set, 'spec', 'ordinals', 'start') ?? 0);
  return [start, Number(fieldAt(set, 'spec', 'replicas') ?? 1)] as const;
}
