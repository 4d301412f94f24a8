import { expect, test } from 'vitest';
import { historiesOfLineage } from '../../../../../machines/backup/graph/histories.ts';
import { rangesOf } from '../../../../../machines/backup/planner/ranges.ts';
import { utcSeconds } from '../../../../../machines/backup/snapshot-id.ts';
import { describeEarliestPoint } from '../../../../../src/cli/snapshot/status-lines.ts';
import { ContinuityWatch } from '../../../../../src/cluster/backup/change-log/continuity-watch.ts';
import { pruneStore } from '../../../../../src/cluster/backup/retention/prune.ts';
import { readLineageGap } from '../../../../../src/cluster/backup-only/lineage-gap.ts';
import { BackupFixture, second } from '../../../../support/built-backup.ts';

const seeker = { lineages: [], etcdVersion: '3.6.14' };
const { signal } = new AbortController();

async function listRanges(store: BackupFixture) {
  const backup = await store.reader();
  await backup.listLogs('oak');
  return historiesOfLineage(backup.listing.entries, 'oak').flatMap((history) =>
    rangesOf(history, backup.contents, backup.requester(seeker)),
  );
}

test('S26: a range leaves out the revisions that its snapshot may already have passed', async () => {
  const store = new BackupFixture();
  await store.log(store.snapshot(10, { revisionAtMost: 13 }), 30);
  store.snapshot(40, { revisionAtMost: 42 });
  expect(await listRanges(store)).toMatchObject([
    { fromRevision: 13, toRevision: 30, fromMs: second(16), selectBy: 'revision' },
    { fromRevision: 40, selectBy: 'snapshot' },
  ]);
});

test('S26: a range names its snapshot if the revision alone means another history', async () => {
  const store = new BackupFixture();
  const abandoned = store.snapshot(10);
  await store.log(abandoned, 40);
  await store.log(store.snapshot(20, { ordinal: 1, takenAtMs: second(50) }), 25);
  expect(await listRanges(store)).toMatchObject([
    { toRevision: 25, selectBy: 'snapshotAndRevision' },
    { toRevision: 40, selectBy: 'snapshotAndRevision', snapshotId: abandoned.id },
  ]);
  const backup = await store.reader();
  const point = { kind: 'revision', revision: 22 } as const;
  expect(await backup.plan(point, seeker)).toMatchObject({ kind: 'refusal' });
  expect(await backup.plan({ ...point, from: abandoned.id }, seeker)).toMatchObject({
    revision: 22,
  });
  expect(await backup.plan({ ...point, revision: 35 }, seeker)).toMatchObject({
    entry: { id: abandoned.id },
    warnings: [expect.stringContaining('from before the revert')],
  });
});

test('S24: status names a gap, and promises only what follows it', async () => {
  const store = new BackupFixture();
  // The change log of this snapshot has expired, which is not a gap.
  store.snapshot(2);
  let [followed, nowMs] = [store.snapshot(10), 0];
  await store.log(followed, 23);
  const watch = new ContinuityWatch({ nowMs: () => nowMs }, () => followed.id);
  const line = async () => {
    const { view } = store;
    await watch.refresh(view, await view.catalogue.list({ signal }), { lineage: 'oak', signal });
    return describeEarliestPoint(watch.report() ?? undefined);
  };
  expect(await line()).toContain(`${utcSeconds(second(10))} onward (checked `);

  followed = store.snapshot(100);
  await store.log(followed, 115);
  expect(watch.report()).toBeNull();
  expect(await line()).toContain(`${utcSeconds(second(100))}, after a gap at revisions 24 to 99`);

  await store.lose(store.segmentKey(followed, 106));
  nowMs += 60_000;
  expect(await line()).toContain(
    'earlier ranges, if any, with 2 gaps, the last at revisions 106 to 115',
  );
  expect(watch.report()?.reachableFrom).toBeNull();
});

test.each([
  [40, { lastRevision: 23, nextRevision: 40, to: utcSeconds(second(40)) }],
  [23, undefined],
])('S24: status names a gap before a lineage that starts at %i', async (revision, gap) => {
  const store = new BackupFixture();
  const external = { clusterId: '7', endpoints: ['http://a:2379'], sequence: 1 };
  await store.log(store.snapshot(10, { lineage: 'elm', external }), 23);
  const followed = store.snapshot(revision, { external: { ...external, sequence: 2 } });
  const watch = new ContinuityWatch(
    { nowMs: () => 0 },
    () => followed.id,
    undefined,
    readLineageGap,
  );
  const { view } = store;
  await watch.refresh(view, await view.catalogue.list({ signal }), { lineage: 'oak', signal });
  expect(watch.report()?.lineageGap).toEqual(gap && expect.objectContaining(gap));
  expect(describeEarliestPoint(watch.report() ?? undefined)).toContain(
    gap ? 'revision 23' : 'onward',
  );
});

test('S24: status promises no revision whose backup key is missing', async () => {
  const store = new BackupFixture();
  let followed = store.snapshot(10, { encryptionKeyId: '0123456789abcdef' });
  await store.log(followed, 20);
  const watch = new ContinuityWatch({ nowMs: () => 0 }, () => followed.id);
  const line = async () => {
    const { view } = store;
    await watch.refresh(view, await view.catalogue.list({ signal }), { lineage: 'oak', signal });
    return describeEarliestPoint(watch.report() ?? undefined);
  };
  expect(await line()).toContain('earlier ranges, if any, with a gap at revisions 10 to 20');

  followed = store.snapshot(20);
  await store.log(followed, 30);
  expect(await line()).toContain(`${utcSeconds(second(20))} onward`);
  const backup = await store.reader();
  const planFor = (revision: number) => backup.plan({ kind: 'revision', revision }, seeker);
  expect(await planFor(15)).toMatchObject({ kind: 'refusal', reason: 'key' });
  expect(await planFor(25)).toMatchObject({ kind: 'plan', revision: 25 });
});

test.each([
  ['the oldest change log that it keeps', 100, 3_600_000, 10],
  ['the range after a gap', 23, 3_600_000, 100],
  ['no change log that it removes', 100, 5_000, 100],
])('H6: like status, pruning reports %s', async (_, firstLogEnd, hourlyMs, from) => {
  const store = new BackupFixture();
  await store.log(store.snapshot(10), firstLogEnd);
  await store.log(store.snapshot(100), 200);
  await store.log(store.snapshot(200), 300);
  const followed = store.snapshot(300);
  await store.log(followed, 305);
  const policy = { allMs: 0, hourlyMs, dailyMs: 0, count: null };
  const request = { lineage: 'oak', policy, nowMs: second(300), signal };
  const { reachableFrom } = await pruneStore(store.view.catalogue, request);
  expect(reachableFrom).toBe(utcSeconds(second(from)));
  const { view } = store;
  const watch = new ContinuityWatch({ nowMs: () => 0 }, () => followed.id);
  await watch.refresh(view, await view.catalogue.list({ signal }), request);
  expect(watch.report()?.reachableFrom).toBe(reachableFrom);
});
