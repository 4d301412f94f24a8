import { createHash } from 'node:crypto';
import { expect, test } from 'vitest';
import { RunningHash } from '../../../../../../src/cluster/backup/change-log/segments/running-hash.ts';

const digest = 'ab'.repeat(32);

test.each([[[10]], [[4_096]], [[4_097]], [[10, 20, 30]], [[5_000, 10]]])(
  'a revision with lines of %j bytes has the hash that stored segments rely on',
  (sizes) => {
    const hash = new RunningHash({ revision: 41, digest });
    const expected = createHash('sha256').update(Buffer.from(digest, 'hex')).update('42');
    for (const size of sizes) {
      const line = Buffer.alloc(size, 'event');
      expected.update(line);
      hash.add(42, line);
      // A reader may use the buffer again.
      line.fill(0);
    }
    hash.seal();
    expect([hash.revision, hash.digest]).toEqual([42, expected.digest('hex')]);
  },
);
