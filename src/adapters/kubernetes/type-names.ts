import { z } from 'zod';
import { decodeKubernetesValue } from './decode.ts';
import { directoryOf, resourceName } from './resources.ts';
import { builtInKinds } from './schemas/lookup.ts';

/** The API server has these in its code, so neither etcd nor the schemas show them. */
const shortNames: Readonly<Record<string, readonly string[]>> = {
  CertificateSigningRequest: ['csr'],
  ConfigMap: ['cm'],
  CronJob: ['cj'],
  CustomResourceDefinition: ['crd', 'crds'],
  DaemonSet: ['ds'],
  Deployment: ['deploy'],
  Endpoints: ['ep'],
  Event: ['ev'],
  HorizontalPodAutoscaler: ['hpa'],
  Ingress: ['ing'],
  IPAddress: ['ip'],
  LimitRange: ['limits'],
  Namespace: ['ns'],
  NetworkPolicy: ['netpol'],
  Node: ['no'],
  PersistentVolume: ['pv'],
  PersistentVolumeClaim: ['pvc'],
  Pod: ['po'],
  PodDisruptionBudget: ['pdb'],
  PriorityClass: ['pc'],
  ReplicaSet: ['rs'],
  ReplicationController: ['rc'],
  ResourceQuota: ['quota'],
  Service: ['svc'],
  ServiceAccount: ['sa'],
  StatefulSet: ['sts'],
  StorageClass: ['sc'],
  VolumeAttributesClass: ['vac'],
};

/** These have no schema, and their directories in etcd include the group. */
const extensionKinds = [
  { group: 'apiextensions.k8s.io', version: 'v1', kind: 'CustomResourceDefinition' },
  { group: 'apiregistration.k8s.io', version: 'v1', kind: 'APIService' },
];

const builtIns = [...builtInKinds(), ...extensionKinds].map((one) => {
  const singular = one.kind.toLowerCase();
  const plural = pluralOf(singular);
  return {
    group: one.group,
    isStable: /^v\d+$/.test(one.version),
    resource: extensionKinds.includes(one) ? `${plural}.${one.group}` : plural,
    words: [singular, plural, ...(shortNames[one.kind] ?? [])],
  };
});

function pluralOf(singular: string): string {
  if (singular === 'endpoints') return singular;
  if (/[^aeiou]y$/.test(singular)) return `${singular.slice(0, -1)}ies`;
  return /(s|x|z|ch|sh)$/.test(singular) ? `${singular}es` : `${singular}s`;
}

/** Returns the directory in etcd of a kind. For a custom one, it guesses the plural. */
export function directoryOfKind(apiVersion: string, kind: string) {
  const [group, plural] = [groupOf(apiVersion), pluralOf(kind.toLowerCase())];
  const builtIn = builtIns.find((one) => one.group === group && one.words[1] === plural);
  const directory = builtIn?.resource === plural ? directoryOf(plural) : `${group}/${plural}`;
  return { directory, isGuess: builtIn === undefined };
}

/** Returns kubectl's short name for a directory, or else its plural without the group. */
export function shortResourceName(directory: string): string {
  const name = resourceName(directory);
  return builtIns.find(({ resource }) => resource === name)?.words[2] ?? splitAtDot(name)[0];
}

export function groupOf(apiVersion: string): string {
  return apiVersion.slice(0, Math.max(0, apiVersion.indexOf('/')));
}

function splitAtDot(text: string): readonly [word: string, rest: string | null] {
  const [word = '', ...rest] = text.toLowerCase().split('.');
  return [word, rest.length === 0 ? null : rest.join('.')];
}

/** kubectl accepts `GROUP`, `VERSION.GROUP`, and the start of a group. */
function namesGroup(given: string | null, group: string): boolean {
  if (given === null) return true;
  const withoutVersion = given.replace(/^v\d+((alpha|beta)\d+)?(\.|$)/, '');
  return [given, withoutVersion].some((one) => `${group}.`.startsWith(`${one}.`));
}

function builtInsNamed(type: string) {
  const [word, given] = splitAtDot(type);
  return builtIns.filter(({ words, group }) => words.includes(word) && namesGroup(given, group));
}

/** As in kubectl, such a type never means a custom resource that has the same name. */
export function isBuiltInType(type: string): boolean {
  return builtInsNamed(type).some(({ isStable }) => isStable);
}

const definitionSchema = z.object({
  spec: z.object({
    names: z.object({
      kind: z.string(),
      singular: z.string().default(''),
      shortNames: z.array(z.string()).default([]),
    }),
  }),
});

/**
 * Tells whether a type such as `deploy` or `Widget.example.com` means a directory in etcd.
 * `definition` is the stored CustomResourceDefinition. If that is missing or encrypted, only the
 * plural and its regular singular are known.
 */
export async function namesResource(
  type: string,
  directory: string,
  definition?: Uint8Array,
): Promise<boolean> {
  const name = resourceName(directory);
  if (isBuiltInType(type) || builtIns.some(({ resource }) => resource === name))
    return builtInsNamed(type).some(({ resource }) => resource === name);
  const [[word, given], [plural, group]] = [splitAtDot(type), splitAtDot(name)];
  // The directories of OpenShift's kinds, and of future built-in ones, do not show their group.
  if (group !== null && !namesGroup(given, group)) return false;
  const decoded = definition && (await decodeKubernetesValue(definition));
  const object = decoded?.kind === 'object' ? decoded.object : null;
  const names = definitionSchema.safeParse(object).data?.spec.names;
  if (names === undefined) return [word, pluralOf(word)].includes(plural);
  return [plural, names.kind.toLowerCase(), names.singular, ...names.shortNames].includes(word);
}
