import { describe, expect, test } from 'vitest';
import { type Field, message } from '../../../../src/adapters/etcd/data-dir/protobuf.ts';
import { decodeKubernetesValue } from '../../../../src/adapters/kubernetes/decode.ts';
import { storedValue, storedValues } from '../../../support/kubernetes/stored-values.ts';

const text = (number: number, value: string): Field => [number, Buffer.from(value)];
const metadata: Field = [1, message(text(1, 'web'), text(3, 'shop'), [9, message([1, 86_400])])];
const decodedMetadata = {
  name: 'web',
  namespace: 'shop',
  deletionTimestamp: '1970-01-02T00:00:00Z',
};

function stored(apiVersion: string, kind: string, ...fields: Field[]): Buffer {
  const typeMeta = message(text(1, apiVersion), text(2, kind));
  return Buffer.concat([Buffer.from('k8s\0'), message([1, typeMeta], [2, message(...fields)])]);
}

/** Kubernetes writes names and strings as CBOR byte strings. */
function cborWithSpec(hex: string): Buffer {
  const start = '\xd9\xd9\xf7\xa4\x4aapiVersion\x42v1\x44kind\x46Widget\x48metadata\xa0\x44spec';
  return Buffer.concat([Buffer.from(start, 'latin1'), Buffer.from(hex, 'hex')]);
}

describe('decoding a Kubernetes value', () => {
  test.each(storedValues)('gives the same JSON as Kubernetes: $key', async ({ key, object }) => {
    expect(await decodeKubernetesValue(storedValue(key))).toEqual({ kind: 'object', object });
  });

  test('leaves out unset fields, but keeps a zero that was set', async () => {
    const spec = message([1, 0], [5, 0], [7, 0]);
    const decoded = await decodeKubernetesValue(
      stored('apps/v1', 'Deployment', metadata, [2, spec]),
    );
    expect(decoded).toHaveProperty('object.spec', { replicas: 0, selector: null });
  });

  test('shows the metadata of a kind without a schema', async () => {
    const value = stored('example.com/v1', 'Widget', metadata, text(2, 'spec'));
    expect(await decodeKubernetesValue(value)).toEqual({
      kind: 'object',
      object: { apiVersion: 'example.com/v1', kind: 'Widget', metadata: decodedMetadata },
      incomplete: true,
    });
  });

  test('reports a field from a newer Kubernetes only if it is set', async () => {
    const withField = (value: string) => stored('v1', 'ConfigMap', metadata, text(99, value));
    expect(await decodeKubernetesValue(withField('new'))).toHaveProperty('incomplete', true);
    expect(await decodeKubernetesValue(withField(''))).not.toHaveProperty('incomplete');
  });

  test('keeps a map key named __proto__', async () => {
    const value = stored('v1', 'ConfigMap', metadata, [
      2,
      message(text(1, '__proto__'), text(2, 'x')),
    ]);
    expect(JSON.stringify(await decodeKubernetesValue(value))).toContain(
      '"data":{"__proto__":"x"}',
    );
  });

  test.each([
    ['k8s:enc:aescbc:v1:key1:\xff:\x00', 'aescbc', 'key1'],
    ['k8s:enc:kms:v2:my-vault:\x0a', 'kms', 'my-vault'],
  ])('names the provider and key of %j', async (value, provider, keyName) => {
    const decoded = await decodeKubernetesValue(Buffer.from(value, 'latin1'));
    expect(decoded).toEqual({ kind: 'encrypted', provider, keyName });
  });

  test('reads the key ID of KMS v2 from field 2', async () => {
    const encrypted = message(text(1, 'data'), text(2, 'key-7'), text(3, 'seed'), [5, 1]);
    const value = Buffer.concat([Buffer.from('k8s:enc:kms:v2:vault:'), encrypted]);
    expect(await decodeKubernetesValue(value)).toMatchObject({
      keyName: 'vault',
      kmsKeyId: 'key-7',
    });
  });

  test.each<[string, unknown]>([
    ['1903e8', 1000],
    ['1b000000e8d4a51000', 1e12],
    ['3863', -100],
    ['f9c400', -4],
    ['f90001', 2 ** -24],
    ['fa47c35000', 1e5],
    ['fb3ff199999999999a', 1.1],
    ['83f4f5f6', [false, true, null]],
    ['62c3bc', 'ü'],
    ['42c3bc', 'ü'],
    ['d642c3bc', 'w7w='],
  ])('reads the CBOR item %s', async (hex, spec) => {
    const object = { apiVersion: 'v1', kind: 'Widget', metadata: {}, spec };
    expect(await decodeKubernetesValue(cborWithSpec(hex))).toEqual({ kind: 'object', object });
  });

  test.each([
    ['truncated CBOR', cborWithSpec('43c3')],
    ['CBOR with a huge count', cborWithSpec('9bffffffffffffffff')],
    ['CBOR that is nested too deeply', cborWithSpec(`${'81'.repeat(1e5)}00`)],
    ['CBOR with trailing data', cborWithSpec('0000')],
    ['an empty value', Buffer.alloc(0)],
    ['text', Buffer.from('true')],
    ['JSON of another application', Buffer.from('{"kind":"apple"}')],
    ['damaged JSON', Buffer.from('{"kind":')],
    ['a bare prefix', Buffer.from('k8s\0')],
    ['truncated protobuf', stored('v1', 'Pod', metadata).subarray(0, -3)],
    ['a field of the wrong type', stored('v1', 'Pod', [1, 5])],
  ])('does not take %s for an object', async (_, value) => {
    expect(await decodeKubernetesValue(value)).toEqual({ kind: 'other' });
  });
});
