import { expect, test } from 'vitest';
import { decodeMessage } from '../../../../../src/adapters/etcd/client/messages.ts';
import { decodeWatchAnswer } from '../../../../../src/adapters/etcd/client/watch-messages.ts';
import { message } from '../../../../../src/adapters/etcd/data-dir/protobuf.ts';
import { readFields } from '../../../../../src/adapters/etcd/data-dir/wal-records.ts';

const malformed = expect.objectContaining({ code: 'unexpected-answer' });

test.each([2n ** 32n, 2n ** 53n + 1n, 2n ** 63n - 1n, -(2n ** 63n), -1n])(
  'the lease id %i stays exact',
  (lease) => {
    const pair = message([3, Number.MAX_SAFE_INTEGER], [6, lease]);
    expect(readFields(pair).get(6)).toBe(BigInt.asUintN(64, lease));
    expect(decodeWatchAnswer(message([11, message([2, pair])])).events).toMatchObject([
      { revision: Number.MAX_SAFE_INTEGER, event: { leaseId: String(lease) } },
    ]);
  },
);

test.each([
  ['a truncated number', '28808080'],
  ['an endless number', `28${'80'.repeat(100)}`],
  ['a field longer than its message', '32ffffffff0f00'],
  ['a field longer than its parent', '5a0212050a03616263'],
  ['an unknown wire type', '7f'],
  ['endlessly nested groups', '7b'.repeat(100_000)],
])('%s is rejected', (_, hex) => {
  expect(() => decodeWatchAnswer(Buffer.from(hex, 'hex'))).toThrow(malformed);
});

test('endlessly nested transactions are rejected', () => {
  let nested = message();
  for (let depth = 0; depth < 1_000; depth += 1) nested = message([3, message([4, nested])]);
  expect(() => decodeMessage('TxnResponse', nested)).toThrow(malformed);
});

test('an empty value, which etcd does not send, is still a Buffer', () => {
  const [first] = decodeWatchAnswer(message([11, message([2, message([3, 2])])])).events;
  expect(first?.event).toMatchObject({ key: expect.any(Buffer), value: expect.any(Buffer) });
});
