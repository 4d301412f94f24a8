import { expect, test } from 'vitest';
import type { WrittenSegment } from '../../../../src/backup/chain/store-segment.ts';
import { ChangeSpool } from '../../../../src/backup/change-log/change-spool.ts';
import { segmentFilesIn } from '../../../../src/backup/change-log/segment-files.ts';

test.each([
  [false, 100, false],
  [true, 100, true],
  [true, 1, false],
])('S19: low disk %s, %i MiB of segments: the spool is full: %s', (isLow, mebibytes, isFull) => {
  const spool = new ChangeSpool({ ...segmentFilesIn('/unused'), isDiskLow: () => isLow });
  spool.put({ sizeBytes: mebibytes * 2 ** 20 } as WrittenSegment);
  expect(spool.isFull).toBe(isFull);
});
