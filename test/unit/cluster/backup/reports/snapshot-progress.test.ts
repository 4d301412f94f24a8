import { expect, test } from 'vitest';
import { SnapshotProgress } from '../../../../../src/cluster/backup/reports/snapshot-progress.ts';
import type { OnProgress } from '../../../../../src/cluster/backup/snapshots/snapshot-source.ts';
import type { LogEvent } from '../../../../../src/cluster/shared/log-events.ts';

const stored = { news: 'snapshot.stored' };
const at = (done: number) => ({
  news: 'snapshot.progress',
  sentence: expect.stringContaining(`${done} of 40 MiB`),
});

test.each([
  { isFirst: true, seconds: 1, events: [stored] },
  { isFirst: false, seconds: 1, events: [] },
  { isFirst: false, seconds: 40, events: [at(15), at(30), stored] },
])(
  'the log of a snapshot of $seconds s (first: $isFirst)',
  async ({ isFirst, seconds, events }) => {
    let nowMs = 0;
    const progress = new SnapshotProgress({ nowMs: () => nowMs });
    const logged: LogEvent[] = [];
    const save = async (onProgress: OnProgress) => {
      for (let done = 1; done <= seconds; done += 1) {
        nowMs += 1_000;
        onProgress({
          phase: 'streaming',
          doneBytes: done * 2 ** 20,
          totalBytes: seconds * 2 ** 20,
        });
        logged.push(...progress.logEvents());
      }
      return { id: 's1', revision: 7 };
    };
    await progress.during(save, { isFirst });
    expect([...logged, ...progress.logEvents()]).toMatchObject(events);
  },
);

test('a long upload is advancing until it stalls or ends', async () => {
  let nowMs = 0;
  const progress = new SnapshotProgress({ nowMs: () => nowMs });
  const seen: boolean[] = [];
  const save = async (onProgress: OnProgress) => {
    for (nowMs of [1_000, 6_000, 30_000]) {
      seen.push(progress.isAdvancing);
      onProgress({ phase: 'streaming', doneBytes: nowMs, totalBytes: null });
      seen.push(progress.isAdvancing);
    }
    throw new Error('failed');
  };
  await expect(progress.during(save, { isFirst: false })).rejects.toThrow('failed');
  expect([...seen, progress.isAdvancing]).toEqual([false, false, false, true, false, true, false]);
});
