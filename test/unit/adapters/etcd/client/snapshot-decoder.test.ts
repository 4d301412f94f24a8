import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { SnapshotDecoder } from '../../../../../src/adapters/etcd/client/snapshot-decoder.ts';
import { snapshotMessage } from '../../../../support/grpc-snapshot-server.ts';

/** Decodes `bytes` in chunks, cycling through the given sizes. */
function decode(bytes: Uint8Array, sizes: readonly number[] = [bytes.length]) {
  const parts: Uint8Array[] = [];
  const decoder = new SnapshotDecoder((chunk, start, end) => parts.push(chunk.slice(start, end)));
  for (let at = 0, index = 0; at < bytes.length; index += 1) {
    const size = sizes[index % sizes.length] ?? 1;
    decoder.push(bytes.subarray(at, at + size));
    at += size;
  }
  return { blob: Buffer.concat(parts), decoder };
}

const messages = fc.array(
  fc.record({
    blob: fc.uint8Array({ minLength: 1, maxLength: 400 }),
    remaining: fc.nat(2 ** 31 - 1),
  }),
  { minLength: 1, maxLength: 6 },
);

describe('the snapshot message decoder', () => {
  test('returns the same blobs for any chunk boundaries', async () => {
    const sizes = fc.array(fc.integer({ min: 1, max: 300 }), { minLength: 1, maxLength: 8 });
    await fc.assert(
      fc.property(messages, sizes, (sent, cuts) => {
        const bytes = Buffer.concat(sent.map((one) => snapshotMessage(one)));
        const { blob, decoder } = decode(bytes, cuts);
        expect(blob.equals(Buffer.concat(sent.map((one) => one.blob)))).toBe(true);
        const [first] = sent;
        expect(decoder.databaseBytes).toBe((first?.remaining ?? 0) + (first?.blob.length ?? 0));
        expect(decoder.betweenMessages).toBe(true);
      }),
    );
  });

  test('handles sizes over 32 bits, and has no size before the first message is complete', () => {
    const remaining = 5 * 2 ** 40;
    const message = snapshotMessage({ blob: Buffer.from('abc'), remaining });
    expect(decode(message).decoder.databaseBytes).toBe(remaining + 3);
    const cut = decode(message.subarray(0, -1)).decoder;
    expect(cut.databaseBytes).toBeNull();
    expect(cut.betweenMessages).toBe(false);
  });

  test.each([
    ['a compressed message', '01000000020a00'],
    ['a field longer than its message', '00000000021a05'],
    ['a truncated number', '00000000021080'],
    ['a tag without its value', '000000000110'],
    ['a deprecated protobuf group', '00000000010b'],
    ['an unterminated number', '000000000c10ffffffffffffffffffffff'],
  ])('refuses %s', (_, hex) => {
    const refusal = expect.objectContaining({ code: 'unexpected-answer' });
    expect(() => decode(Buffer.from(hex, 'hex'))).toThrow(refusal);
  });

  test('refuses an empty message before the end, which etcd would repeat forever', () => {
    const blob = Buffer.alloc(0);
    expect(() => decode(snapshotMessage({ blob, remaining: 4_096 }))).toThrow('member/snap/db');
    expect(decode(snapshotMessage({ blob, remaining: 0 })).decoder.betweenMessages).toBe(true);
  });

  test('throws only its own error for any input', async () => {
    await fc.assert(
      fc.property(fc.uint8Array({ maxLength: 100 }), (bytes) => {
        try {
          decode(bytes, [7]);
        } catch (problem) {
          expect(problem).toMatchObject({ code: 'unexpected-answer' });
        }
      }),
    );
  });
});
