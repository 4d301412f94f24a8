import { describe, expect, test } from 'vitest';
import { ownerIn } from '../../../../../src/adapters/etcd/data-dir/wal-owner.ts';
import { walFrame } from '../../../../support/wal-frame.ts';

const checksum = walFrame([0x08, 4, 0x10, 0]);
/** Member 0x8e9e05c52164694d, as large as ids come, of cluster 5. */
const ids = [0x08, 0xcd, 0xd2, 0x91, 0x8b, 0xd2, 0xb8, 0x81, 0xcf, 0x8e, 0x01, 0x10, 5];
const metadata = walFrame([0x08, 1, 0x10, 7, 0x1a, ids.length, ...ids]);

describe('the start of a WAL', () => {
  test('names the member and the cluster', () => {
    const head = Buffer.concat([checksum, metadata, Buffer.alloc(64)]);
    expect(ownerIn(head)).toEqual({ memberId: '8e9e05c52164694d', clusterId: '5' });
  });

  test.each([
    ['without metadata', Buffer.concat([checksum, Buffer.alloc(64)])],
    ['cut short', Buffer.concat([checksum, metadata]).subarray(0, 40)],
    ['with no content', Buffer.alloc(0)],
  ])('%s has no owner', (_, head) => {
    expect(() => ownerIn(head)).toThrow('has no metadata record');
  });

  test('with invalid metadata is refused', () => {
    expect(() => ownerIn(walFrame([0x08, 1, 0x1a, 2, 0x08, 5]))).toThrow(
      'has no member ID or cluster ID',
    );
  });
});
