import { expect, test } from 'vitest';
import { makeSnapshotId } from '../../../../../machines/backup/snapshot-id.ts';
import type { ObjectStore } from '../../../../../src/adapters/object-stores/object-store.ts';
import { ChangeLogTracker } from '../../../../../src/cluster/backup/change-log/change-log-tracker.ts';
import {
  coverageRecordKey,
  segmentKey,
} from '../../../../../src/cluster/backup/change-log/segments/change-log-layout.ts';
import { buildEntry } from '../listing/build-entries.ts';

const { signal } = new AbortController();
const mark = '0'.repeat(16);
const id = makeSnapshotId({ takenAtMs: 0, revision: 100, suffix: 'abcdef' });
const built = buildEntry({ revision: 100 });
const entry = { ...built, id, record: { ...built.record, id } };
const start = { lineage: entry.record.lineage, snapshotId: id, revision: 100 };

const segment = (first: number, last: number) =>
  segmentKey(start, { first, last, before: mark, after: mark, seenMs: 1_000 });
const idle = (revision: number, atMs: number) =>
  coverageRecordKey(start, { kind: 'idle', revision, mark, atMs });

function createPoller(watch = new ChangeLogTracker()) {
  const keys: string[] = [];
  let listed = 0;
  const list: ObjectStore['list'] = async (_, { after = '' }) => {
    const found = keys.filter((key) => key > after).sort();
    listed += found.length;
    return found.map((key) => ({ key, sizeBytes: 1 }));
  };
  return async (...added: string[]) => {
    keys.push(...added);
    listed = 0;
    await watch.refresh({ list } as ObjectStore, [entry], { signal });
    return { ...watch.reachOf(id), listed };
  };
}

test('each idle record is listed once', async () => {
  const poll = createPoller();
  await poll(segment(101, 110), idle(110, 2_000));
  expect(await poll(idle(110, 3_000))).toEqual({ revision: 110, coveredMs: 3_000, listed: 1 });
  expect(await poll()).toMatchObject({ listed: 0 });
});

test('a change log reaches up to its first gap', async () => {
  const poll = createPoller();
  expect(await poll(segment(101, 110), segment(121, 130))).toMatchObject({ revision: 110 });
  expect(await poll(segment(131, 140))).toMatchObject({ revision: 110, listed: 1 });
});

test('a segment that sorts before the listed names is not taken for a gap', async () => {
  const poll = createPoller();
  await poll(segment(101, 105), segment(106, 110), idle(110, 2_000));
  expect(await poll(segment(106, 125), segment(126, 130))).toMatchObject({ revision: 130 });
});

test.each(['unverified', 'pending'] as const)(
  'S35: segments count as verified only after a late record ends the %s stretch',
  async (kind) => {
    const tracker = new ChangeLogTracker();
    const poll = createPoller(tracker);
    const listed = (ofSnapshot = 100) => tracker.proofsOf(id).verification(ofSnapshot);
    const record = { mark, atMs: 2_000 };
    await poll(segment(101, 110));
    expect([listed().continued, listed(0).continued]).toEqual([110, 0]);
    await poll(coverageRecordKey(start, { ...record, kind, revision: 120 }), segment(111, 120));
    await poll(segment(121, 130), segment(131, 140));
    expect(listed()).toEqual({ recorded: 100, continued: 110, isUncompared: true });
    await poll(coverageRecordKey(start, { ...record, kind: 'verified', revision: 130 }));
    expect(listed()).toEqual({ recorded: 130, continued: 140, isUncompared: false });
    expect(await poll()).toMatchObject({ revision: 140, listed: 0 });
  },
);
