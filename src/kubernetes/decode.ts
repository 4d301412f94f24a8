import { z } from 'zod';

const objectSchema = z.looseObject({
  apiVersion: z.string(),
  kind: z.string(),
  metadata: z.record(z.string(), z.unknown()),
});

/** An object as the API server returns it, except that etcd holds no `resourceVersion`. */
export type KubernetesObject = z.infer<typeof objectSchema>;

export type KubernetesValue =
  | {
      readonly kind: 'object';
      readonly object: KubernetesObject;
      /** Set if the value has fields that e2d has no schema for. They are left out. */
      readonly incomplete?: true;
    }
  | { readonly kind: 'encrypted'; readonly provider: string; readonly keyName: string }
  | { readonly kind: 'other' };

const PROTOBUF_PREFIX = 'k8s\0';
const ENCRYPTED_PREFIX = /^k8s:enc:([a-z0-9]+):v\d+:([^:]+):/;
const MAX_PREFIX_BYTES = 512;

/** Decodes a value that kube-apiserver stored. Any other value, or a damaged one, is `other`. */
export async function decodeKubernetesValue(value: Uint8Array): Promise<KubernetesValue> {
  const bytes = Buffer.from(value.buffer, value.byteOffset, value.byteLength);
  const start = bytes.toString('utf8', 0, MAX_PREFIX_BYTES);
  const [, provider, keyName] = ENCRYPTED_PREFIX.exec(start) ?? [];
  if (provider !== undefined && keyName !== undefined) {
    return { kind: 'encrypted', provider, keyName };
  }
  if (start.startsWith(PROTOBUF_PREFIX)) {
    const { decodeEnvelope } = await import('./protobuf.ts');
    return objectFrom(() => decodeEnvelope(bytes.subarray(PROTOBUF_PREFIX.length)));
  }
  if (!start.startsWith('{')) return { kind: 'other' };
  return objectFrom(() => ({ object: JSON.parse(bytes.toString()), incomplete: false }));
}

function objectFrom(decode: () => { object: unknown; incomplete: boolean }): KubernetesValue {
  try {
    const { object, incomplete } = decode();
    return {
      kind: 'object',
      object: objectSchema.parse(object),
      ...(incomplete && { incomplete }),
    };
  } catch {
    // Applications may store anything in etcd, so a value that does not decode is not an error.
    return { kind: 'other' };
  }
}
