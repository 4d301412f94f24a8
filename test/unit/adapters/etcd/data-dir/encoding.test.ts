import protobuf from 'protobufjs';
import { expect, test } from 'vitest';
import { crc32c } from '../../../../../src/adapters/etcd/data-dir/crc32c.ts';
import { type Field, message } from '../../../../../src/adapters/etcd/data-dir/protobuf.ts';

test('CRC-32C has the standard check value, wherever the data is split', () => {
  const bytes = Buffer.from('123456789');
  for (let at = 0; at <= bytes.length; at += 1) {
    expect(crc32c(bytes.subarray(at), crc32c(bytes.subarray(0, at), 0))).toBe(0xe3069283);
  }
});

test('CRC-32C of many bytes at once equals that of one byte after another', () => {
  const bytes = Buffer.from(Array.from({ length: 100 }, (_, at) => at * 151));
  let crc = 0;
  for (let end = 1; end <= bytes.length; end += 1) {
    crc = crc32c(bytes.subarray(end - 1, end), crc);
    expect(crc32c(bytes.subarray(0, end), 0)).toBe(crc);
  }
});

test('numbers of every length are encoded as protobufjs encodes them', () => {
  for (let bits = 0; bits <= 53; bits += 1) {
    for (const value of [2 ** bits - 1, 2 ** bits, -(2 ** bits)]) {
      const expected = protobuf.Writer.create().uint32(800).int64(value).finish();
      expect(message([100, value])).toEqual(expected);
      expect(message([100, BigInt(value)])).toEqual(expected);
    }
  }
});

test.each([0, 125, 126, 20_000])('nested fields with %i bytes equal a nested message', (size) => {
  const inner: Field = [1, Buffer.alloc(size, 7)];
  expect(message([2, [[3, [inner]]]], [4, 1])).toEqual(
    message([2, message([3, message(inner)])], [4, 1]),
  );
});
