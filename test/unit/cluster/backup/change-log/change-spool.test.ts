import { expect, test } from 'vitest';
import { ChangeSpool } from '../../../../../src/cluster/backup/change-log/change-spool.ts';
import { segmentFilesIn } from '../../../../../src/cluster/backup/change-log/segment-files.ts';
import type { WrittenSegment } from '../../../../../src/cluster/backup/change-log/segments/store-segment.ts';

test.each([
  [false, 100, false],
  [true, 100, true],
  [true, 1, false],
])('S19: low disk %s, %i MiB of segments: the spool is full: %s', (isLow, mebibytes, isFull) => {
  const spool = new ChangeSpool({ ...segmentFilesIn('/unused'), isDiskLow: () => isLow });
  spool.put({ sizeBytes: mebibytes * 2 ** 20 } as WrittenSegment);
  expect(spool.isFull).toBe(isFull);
});
