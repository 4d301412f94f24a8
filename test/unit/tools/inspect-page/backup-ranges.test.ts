import { setImmediate as settle } from 'node:timers/promises';
import { expect, test, vi } from 'vitest';
import type { StatusReport } from '../../../../machines/status-report.ts';
import { spansOf } from '../../../../src/tools/inspect-page/page/range-spans.ts';
import { RangeCache, type ReadRanges } from '../../../../src/tools/inspect-page/range-cache.ts';

function range(fromMs: number, toMs: number) {
  return { lineage: 'l1', fromRevision: 1, toRevision: 2, fromMs, toMs };
}

test('the timeline has a gap wherever no range covers the time', () => {
  const spans = spansOf([range(70, 70), range(0, 50), range(10, 20), range(50, 60)]);
  const gaps = spans.filter((span) => span.range === null);
  expect(spans.map(({ fromMs }) => fromMs)).toEqual([0, 10, 50, 60, 70]);
  expect(gaps).toEqual([{ fromMs: 60, toMs: 70, range: null }]);
});

test('ranges are read in the background, and again when due or after a restore', async () => {
  const report = (lineage: string) => ({ cluster: { lineage }, snapshots: {} }) as StatusReport;
  const read = vi.fn<ReadRanges>(async () => [range(0, 1)]);
  read.mockRejectedValueOnce(new Error('access denied'));
  const cache = new RangeCache(read, new AbortController().signal);
  const getAfterRead = async (lineage: string, nowMs: number) => {
    cache.get(report(lineage), nowMs);
    await settle();
    return cache.get(report(lineage), nowMs);
  };
  expect(cache.get({ ...report('l1'), snapshots: null }, 0)).toBeNull();
  expect(cache.get(report('l1'), 0)).toEqual({ kind: 'loading' });
  expect(await getAfterRead('l1', 1)).toEqual({ kind: 'failed', message: 'access denied' });
  expect(await getAfterRead('l1', 30_000)).toMatchObject({ kind: 'read', readAtMs: 30_000 });
  expect(await getAfterRead('l1', 60_000)).toMatchObject({ readAtMs: 30_000 });
  expect(await getAfterRead('l2', 61_000)).toMatchObject({ readAtMs: 61_000 });
  expect(await getAfterRead('l2', 361_000)).toMatchObject({ readAtMs: 361_000 });
});

test('a restored cluster without a range is read again soon, and then less often', async () => {
  const report = { cluster: { lineage: 'l2' }, snapshots: {} } as StatusReport;
  const cache = new RangeCache(async () => [], new AbortController().signal);
  const readTimes = new Set();
  for (let nowMs = 0; nowMs <= 20_000; nowMs += 1_000) {
    cache.get(report, nowMs);
    await settle();
    readTimes.add(Object(cache.get(report, nowMs)).readAtMs);
  }
  expect([...readTimes]).toEqual([0, 2_000, 6_000, 14_000]);
});
