import { z } from 'zod';
import { decodeKubernetesValue, hasKubernetesPrefix, type KubernetesObject } from './decode.ts';

/** Custom resources reuse these field names with other types, which must not fail the parse. */
function lenient<T extends z.ZodType>(schema: T) {
  return schema.optional().catch(undefined);
}

const text = lenient(z.string());

const ownerSchema = z.object({
  apiVersion: text,
  kind: z.string(),
  name: z.string(),
  uid: z.string(),
  controller: lenient(z.boolean()),
});

export type Owner = z.infer<typeof ownerSchema>;

const conditionSchema = z.object({ type: text, status: text, message: text });

const summarySchema = z.object({
  apiVersion: z.string(),
  metadata: z.object({
    namespace: text,
    uid: text,
    deletionTimestamp: text,
    finalizers: lenient(z.array(z.string())),
    labels: lenient(z.record(z.string(), z.string())),
    ownerReferences: lenient(z.array(ownerSchema)),
  }),
  spec: lenient(
    z.object({
      // Service
      selector: z.unknown().optional(),
      clusterIP: text,
      clusterIPs: lenient(z.array(z.string())),
      ports: lenient(z.array(z.object({ nodePort: lenient(z.number()) }))),
      healthCheckNodePort: lenient(z.number()),
      type: text,
      // Job
      ttlSecondsAfterFinished: lenient(z.number()),
      // PersistentVolumeClaim
      volumeName: text,
      // PersistentVolume
      claimRef: lenient(z.object({ namespace: text, name: text, uid: text })),
      persistentVolumeReclaimPolicy: text,
    }),
  ),
  status: lenient(
    z
      .object({ phase: text, conditions: lenient(z.array(conditionSchema)) })
      .transform(({ phase, conditions }) => ({
        phase,
        // Job
        isFinished: conditions?.some(
          ({ type, status }) => (type === 'Complete' || type === 'Failed') && status === 'True',
        ),
        // A namespace reports the finalizers of the objects in it.
        remainingFinalizers: conditions?.find(
          ({ type, status }) => type === 'NamespaceFinalizersRemaining' && status === 'True',
        )?.message,
      })),
  ),
});

/** The fields that decide whether and when an object can be restored. */
export type ObjectSummary = z.infer<typeof summarySchema>;

export interface InspectedValue {
  /** Set if the value is a Kubernetes object that is not encrypted. */
  readonly object?: ObjectSummary;
  /** Set if the API server encrypted the value: its provider and key, such as `aescbc:key1`. */
  readonly encryptionKey?: string;
  /** Set if the value is in a format of the API server, but hides what the checks need. */
  readonly hides?: 'kms-key' | 'everything';
}

export function summaryOf(object: KubernetesObject): ObjectSummary {
  return summarySchema.parse(object);
}

export async function inspectValue(value: Uint8Array): Promise<InspectedValue> {
  const decoded = await decodeKubernetesValue(value);
  if (decoded.kind === 'other') return hasKubernetesPrefix(value) ? { hides: 'everything' } : {};
  if (decoded.kind === 'object') return { object: summaryOf(decoded.object) };
  const { provider, keyName, kmsKeyId } = decoded;
  const encryptionKey = `${provider}:${keyName}`;
  if (kmsKeyId !== undefined) return { encryptionKey: `${encryptionKey} (key ID ${kmsKeyId})` };
  return provider === 'kms' ? { encryptionKey, hides: 'kms-key' } : { encryptionKey };
}

/** Tells whether the API server wrote a value, even if e2d cannot read it. */
export function isKubernetesValue({ object, encryptionKey, hides }: InspectedValue): boolean {
  return (object ?? encryptionKey ?? hides) !== undefined;
}

export function ownersOf({ object }: InspectedValue) {
  return object?.metadata.ownerReferences ?? [];
}

/** Kubernetes deletes an object with a `deletionTimestamp` as soon as its finalizers allow. */
export function isMarkedForDeletion(value: InspectedValue | undefined): boolean {
  return value?.object?.metadata.deletionTimestamp !== undefined;
}

/** Returns a sentence that says what a deletion waits for, after a space. Empty if unknown. */
export function describeFinalizers(value: InspectedValue | undefined): string {
  const { metadata, status } = value?.object ?? {};
  if (status?.remainingFinalizers) return ` ${status.remainingFinalizers}.`;
  const names = metadata?.finalizers ?? [];
  if (names.length === 0) return '';
  return ` It waits for the finalizer${names.length > 1 ? 's' : ''} ${names.join(' and ')}.`;
}
