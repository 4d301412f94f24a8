import { z } from 'zod';
import { decodeCbor } from './cbor.ts';
import { parseExactJson } from './exact-json.ts';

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
  | {
      readonly kind: 'encrypted';
      readonly provider: string;
      /** For the provider `kms`, this names the plugin, and stays the same when its key rotates. */
      readonly keyName: string;
      /** The plugin's key. Only KMS v2 records it. */
      readonly kmsKeyId?: string;
    }
  | { readonly kind: 'other' };

export const PROTOBUF_PREFIX = 'k8s\0';
export const CBOR_PREFIX = '\xd9\xd9\xf7';
/** A colon ends the key's name, except in the timestamp with which k3s and RKE2 end their names. */
const ENCRYPTED_PREFIX =
  /^k8s:enc:([a-z0-9]+):(v\d+):([^:]+T\d\d:\d\d:\d\d(?:Z|[+-]\d\d:\d\d)|[^:]+):/;
const MAX_PREFIX_BYTES = 512;

function startOf(value: Uint8Array): string {
  return Buffer.from(value.subarray(0, MAX_PREFIX_BYTES)).toString('latin1');
}

/** Tells whether a value starts like one of the API server's binary formats. */
export function hasKubernetesPrefix(value: Uint8Array): boolean {
  const start = startOf(value);
  return [PROTOBUF_PREFIX, CBOR_PREFIX, 'k8s:enc:'].some((prefix) => start.startsWith(prefix));
}

/** Rules out most objects that are not marked for deletion, much faster than decoding them. */
export async function mayBeMarked(value: Uint8Array): Promise<boolean> {
  const bytes = Buffer.from(value.buffer, value.byteOffset, value.byteLength);
  if (!startOf(bytes).startsWith(PROTOBUF_PREFIX)) return bytes.includes('deletionTimestamp');
  const { hasDeletionTimestamp } = await import('./protobuf.ts');
  try {
    return hasDeletionTimestamp(bytes.subarray(PROTOBUF_PREFIX.length));
  } catch {
    // Applications may store anything in etcd, so a value that does not decode is not an error.
    return false;
  }
}

/** Decodes an object without any loss, in the form that exact-json.ts describes. */
export async function decodeExactly(value: Uint8Array): Promise<KubernetesObject | undefined> {
  const decoded = await decodeKubernetesValue(value, { isExact: true });
  return decoded.kind === 'object' ? decoded.object : undefined;
}

/** Decodes a value that kube-apiserver stored. Any other value, or a damaged one, is `other`. */
export async function decodeKubernetesValue(
  value: Uint8Array,
  { isExact = false } = {},
): Promise<KubernetesValue> {
  const bytes = Buffer.from(value.buffer, value.byteOffset, value.byteLength);
  const start = startOf(bytes);
  const [prefix, provider = '', version, name = ''] = ENCRYPTED_PREFIX.exec(start) ?? [];
  if (prefix !== undefined) {
    const keyName = Buffer.from(name, 'latin1').toString();
    if (provider !== 'kms' || version !== 'v2') return { kind: 'encrypted', provider, keyName };
    const { kmsKeyIdOf } = await import('./protobuf.ts');
    const kmsKeyId = kmsKeyIdOf(bytes.subarray(prefix.length));
    return { kind: 'encrypted', provider, keyName, ...(kmsKeyId && { kmsKeyId }) };
  }
  if (start.startsWith(PROTOBUF_PREFIX)) {
    const { decodeEnvelope } = await import('./protobuf.ts');
    return objectFrom(() => decodeEnvelope(bytes.subarray(PROTOBUF_PREFIX.length), isExact));
  }
  if (start.startsWith(CBOR_PREFIX)) {
    return objectFrom(() => ({ object: decodeCbor(bytes, isExact), incomplete: false }));
  }
  if (!start.startsWith('{')) return { kind: 'other' };
  const parse = isExact ? parseExactJson : JSON.parse;
  return objectFrom(() => ({ object: parse(bytes.toString()), incomplete: false }));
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

export function isEncrypted(value: Uint8Array): boolean {
  return Buffer.from(value.subarray(0, 8)).toString('latin1') === 'k8s:enc:';
}
