import { hash } from 'node:crypto';
import { z } from 'zod';
import { decodeExactly, decodeKubernetesValue, type KubernetesObject } from './decode.ts';
import { exactJson } from './exact-json.ts';
import { type LastManagers, managersOf } from './likely-writer.ts';
import { summaryOf } from './object-summary.ts';
import { isKubernetesKey, undoRules } from './undo-rules.ts';

/** What an undo needs to know about one version of a key. */
export interface ValueContent {
  /** Equal for two versions that differ only in what controllers rewrite, such as the status. */
  readonly digest: string;
  /** The `deletionTimestamp`. */
  readonly markedAt?: string | undefined;
  readonly createdAt?: string | undefined;
  readonly uid?: string | undefined;
  readonly generation?: number | undefined;
  readonly isEncrypted?: boolean;
  readonly hasController?: boolean;
  readonly owners?: readonly { readonly kind: string; readonly name: string }[];
  /** For a volume or a claim. Kubernetes deletes a `reclaimed` volume, because its claim is gone. */
  readonly binding?: 'unbound' | 'bound' | 'reclaimed' | undefined;
  readonly ofStatus?: LastManagers | null;
  readonly ofContent?: LastManagers | null;
}

const fieldsSchema = z.record(z.string(), z.unknown()).catch({});
const metadataSchema = z.object({
  creationTimestamp: z.string().optional().catch(undefined),
  uid: z.string().optional().catch(undefined),
  generation: z.number().optional().catch(undefined),
  deletionTimestamp: z.string().optional().catch(undefined),
  ownerReferences: z
    .array(
      z.object({
        kind: z.string().catch(''),
        name: z.string().catch(''),
        controller: z.boolean().optional(),
      }),
    )
    .catch([]),
});

/** JSON.parse rounds such a number, which would hide a change. */
const largeNumber = /[:[,]\s*-?\d{16,}/;

/** Outside Kubernetes, the lease and every byte of a value count, whatever it looks like. */
export async function contentAt(
  key: string,
  { value, leaseId = '' }: { readonly value: Uint8Array; readonly leaseId?: string | undefined },
  root: string,
): Promise<ValueContent> {
  return isKubernetesKey(key, root) ? contentOf(value) : { digest: digestOf(value) + leaseId };
}

export async function contentOf(value: Uint8Array): Promise<ValueContent> {
  const decoded = await decodeKubernetesValue(value);
  if (decoded.kind !== 'object')
    return { digest: digestOf(value), isEncrypted: decoded.kind === 'encrypted' };
  const { object, incomplete } = decoded;
  const metadata = metadataSchema.parse(object.metadata);
  const { deletionTimestamp: markedAt, ownerReferences, generation } = metadata;
  const essence = JSON.stringify(essenceOf(object, markedAt), sortFields);
  // A change may be in a field that e2d has no schema for.
  const exact = (incomplete || largeNumber.test(essence)) && (await decodeExactly(value));
  return {
    digest: digestOf(exact ? exactJson(essenceOf(exact, markedAt)) : essence),
    markedAt,
    createdAt: metadata.creationTimestamp,
    uid: metadata.uid,
    generation,
    hasController: ownerReferences.some(({ controller }) => controller),
    owners: ownerReferences,
    binding: bindingOf(object),
    ...managersOf(object),
  };
}

/** Returns the Helm release that an object names, in the form of `releaseOfRecord`. */
export async function releaseOf(value: Uint8Array): Promise<string | undefined> {
  const decoded = await decodeKubernetesValue(value);
  if (decoded.kind !== 'object') return undefined;
  const annotations = annotationsOf(decoded.object);
  return undoRules.helm.annotations.map((name) => annotations[name]).join('/');
}

function annotationsOf({ metadata }: KubernetesObject) {
  return fieldsSchema.parse(fieldsSchema.parse(metadata)['annotations']);
}

function bindingOf(object: KubernetesObject): ValueContent['binding'] {
  if (object.kind === 'PersistentVolumeClaim')
    return undoRules.boundClaim in annotationsOf(object) ? 'bound' : 'unbound';
  if (object.kind !== 'PersistentVolume') return undefined;
  const { spec, status } = summaryOf(object);
  if (!spec?.claimRef?.uid) return 'unbound';
  const isReclaimed =
    status?.phase === 'Released' && spec.persistentVolumeReclaimPolicy === 'Delete';
  return isReclaimed ? 'reclaimed' : 'bound';
}

/** Finalizers are removed one by one during a deletion, which is a part of that deletion. */
export function essenceOf(object: KubernetesObject, markedAt: string | undefined) {
  const ofDeletion = markedAt === undefined ? [] : ['finalizers'];
  const metadata = without(object.metadata, ['managedFields', 'generation', ...ofDeletion]);
  return {
    ...without(object, ['status']),
    ...(object.kind === 'Namespace' && { spec: without(object['spec'], ofDeletion) }),
    metadata: { ...metadata, annotations: without(metadata['annotations'], undoRules.annotations) },
  };
}

function without(fields: unknown, names: readonly string[]) {
  const entries = Object.entries(fieldsSchema.parse(fields ?? {}));
  return Object.fromEntries(entries.filter(([name]) => !names.includes(name)));
}

/** The API server writes the fields of CBOR in any order. */
function sortFields(_name: string, value: unknown): unknown {
  if (typeof value !== 'object' || value === null || Array.isArray(value)) return value;
  return Object.fromEntries(Object.entries(value).sort(([a], [b]) => (a < b ? -1 : 1)));
}

function digestOf(content: Uint8Array | string): string {
  return hash('sha256', content, 'base64');
}
