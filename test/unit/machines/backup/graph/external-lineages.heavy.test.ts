import { describe, expect, test } from 'vitest';
import { originOf } from '../../../../../machines/backup/graph/series.ts';
import type { PointInTime } from '../../../../../machines/backup/point-in-time.ts';
import { restoreTestKey } from '../../../../../src/cluster/backup/listing/layout.ts';
import { pruneStore } from '../../../../../src/cluster/backup/retention/prune.ts';
import { BackupFixture, second } from '../../../../support/built-backup.ts';
import { buildRestoreTest } from '../../../cluster/backup/listing/build-entries.ts';

const { signal } = new AbortController();
const otherCluster = { clusterId: 'c2', endpoints: ['http://b:2379'] };

type Range = readonly [first: number, last: number, origin?: object];

async function snapshotIn(store: BackupFixture, lineage: string, revision: number, origin = {}) {
  const source = { clusterId: 'c1', endpoints: ['http://a:2379'], ...origin };
  const external = originOf((await store.reader()).listing.entries, lineage, source);
  return store.snapshot(revision, { lineage, parent: null, external });
}

/** One lineage of `e2d backup` for each range, named `l1`, `l2` and so on. */
async function storeWith(...ranges: readonly Range[]) {
  const store = new BackupFixture();
  const ids: string[] = [];
  for (const [at, [first, last, origin]] of ranges.entries()) {
    const record = await snapshotIn(store, `l${at + 1}`, first, origin);
    await store.log(record, last);
    ids.push(record.id);
  }
  return { store, ids };
}

async function lineageFor(store: BackupFixture, point: PointInTime, ...lineages: string[]) {
  const requester = { lineages, isLineageCertain: lineages.length > 0, etcdVersion: '3.6.14' };
  const outcome = await (await store.reader()).plan(point, requester);
  return outcome.kind === 'plan' && outcome.entry.kind === 'e2d'
    ? outcome.entry.record.lineage
    : outcome.kind;
}

const at = (seconds: number): PointInTime => ({ kind: 'time', timeMs: second(seconds) + 500 });

const revision = (number: number): PointInTime => ({ kind: 'revision', revision: number });

describe('S26: the planner', () => {
  test('finds the lineage of a time, and refuses a time between two', async () => {
    const { store } = await storeWith([10, 30], [50, 70]);
    expect(await lineageFor(store, at(20))).toBe('l1');
    expect(await lineageFor(store, at(40))).toBe('refusal');
    expect(await lineageFor(store, at(60))).toBe('l2');
  });

  test('does not claim that the cluster was restored between two lineages', async () => {
    const { store } = await storeWith([10, 30], [50, 70]);
    const refusal = await (await store.reader()).plan(at(40), {
      lineages: [],
      etcdVersion: '3.6.14',
    });
    expect(refusal).toMatchObject({ message: expect.stringContaining('has a gap in between') });
  });

  test('finds the lineage of a revision, but stays in one that was named', async () => {
    const { store } = await storeWith([10, 30], [50, 70]);
    expect(await lineageFor(store, revision(20))).toBe('l1');
    expect(await lineageFor(store, revision(40))).toBe('refusal');
    expect(await lineageFor(store, revision(60))).toBe('l2');
    expect(await lineageFor(store, revision(20), 'l2')).toBe('refusal');
  });

  test('does not answer a revision from a cluster that was replaced, or from another', async () => {
    for (const origin of [{ clusterId: 'c0' }, otherCluster]) {
      const { store } = await storeWith([10, 30, origin], [50, 70]);
      expect(await lineageFor(store, revision(20))).toBe('refusal');
      expect(await lineageFor(store, revision(20), 'l1')).toBe('l1');
    }
  });

  test('does not answer a revision from an earlier clone', async () => {
    const { store } = await storeWith([10, 120]);
    const external = { clusterId: 'c1', endpoints: ['http://b:2379'], sequence: 2 };
    const origin = { lineage: 'clone', parent: null, external, takenAtMs: second(30) };
    store.record(store.snapshot(1_000, origin), { kind: 'idle', atMs: second(125) });
    await snapshotIn(store, 'l3', 2_000);
    expect(await lineageFor(store, revision(1_000))).toBe('refusal');
    expect(await lineageFor(store, revision(1_000), 'clone')).toBe('clone');
  });

  test('leaves a copy that another outlived out of the timeline', async () => {
    const { store, ids } = await storeWith([10, 70], [30, 45], [80, 90]);
    const lived = await (await store.reader()).histories({ lineages: [], etcdVersion: '3.6.14' });
    expect(lived).toMatchObject([{ lineage: 'l3' }, { lineage: 'l1', heir: { id: ids[2] } }]);
  });

  test('does not take a lineage for the last one because its clock was ahead for a while', async () => {
    const store = new BackupFixture();
    const first = await snapshotIn(store, 'l1', 10);
    await store.segment(first, [
      { value: '', seen: { fromMs: second(9_000), toMs: second(9_000) } },
    ]);
    await store.log(first, 15);
    await snapshotIn(store, 'l2', 20);
    expect(await lineageFor(store, { kind: 'latest' })).toBe('l2');
  });

  test('takes the latest writes from the copy that ran longest', async () => {
    const { store } = await storeWith([10, 70], [30, 40]);
    expect(await lineageFor(store, { kind: 'latest' })).toBe('l1');
    expect(await lineageFor(store, at(60))).toBe('l1');
  });

  test('does not choose between a cluster and its clone, which has the same ID', async () => {
    const { store } = await storeWith([10, 120], [20, 110]);
    expect(await lineageFor(store, at(60))).toBe('l1');
    const external = { clusterId: 'c1', endpoints: ['http://b:2379'], sequence: 3 };
    const origin = { lineage: 'clone', parent: null, external, takenAtMs: second(30) };
    store.record(store.snapshot(1_000, origin), { kind: 'idle', atMs: second(125) });
    expect(await lineageFor(store, at(60))).toBe('refusal');
    expect(await lineageFor(store, { kind: 'latest' })).toBe('refusal');
  });

  test('still knows a clone after it has passed the last revision of its original', async () => {
    const { store } = await storeWith([100, 220]);
    const external = { clusterId: 'c1', endpoints: ['http://a:2379'], sequence: 2 };
    const origin = { lineage: 'clone', parent: null, external };
    const first = store.snapshot(5, { ...origin, takenAtMs: second(110) });
    store.record(first, { kind: 'idle', atMs: second(200) });
    const later = store.snapshot(1_000, { ...origin, takenAtMs: second(900) });
    await store.log(later, 1_005);
    expect(await lineageFor(store, at(150))).toBe('refusal');
    expect(await lineageFor(store, { kind: 'latest' })).toBe('refusal');
    expect(await lineageFor(store, at(150), 'l1')).toBe('l1');
  });

  test('does not take a copy that was catching up for a clone', async () => {
    const { store } = await storeWith([10, 300]);
    const copy = await snapshotIn(store, 'l2', 20);
    const late = (toMs: number) => ({ value: '', seen: { fromMs: second(20), toMs } });
    await store.segment(copy, [late(second(100))]);
    await store.segment(
      copy,
      Array.from({ length: 130 }, () => late(second(150))),
    );
    await store.log(copy, 250);
    expect(await lineageFor(store, { kind: 'latest' })).toBe('l1');
  });

  test('takes the latest writes from a copy that stopped before another had caught up', async () => {
    const { store } = await storeWith([10, 200]);
    const copy = await snapshotIn(store, 'l2', 20);
    await store.log(copy, 30);
    await store.segment(copy, [{ value: '', seen: { fromMs: second(30), toMs: second(260) } }]);
    expect(await lineageFor(store, { kind: 'latest' })).toBe('l1');
  });

  test('does not answer from another cluster for a time that its own cluster lacks', async () => {
    const { store } = await storeWith([10, 30], [20, 70, { clusterId: 'c2' }], [80, 90]);
    expect(await lineageFor(store, at(50))).toBe('refusal');
    expect(await lineageFor(store, at(50), 'l3')).toBe('refusal');
    expect(await lineageFor(store, at(50), 'l2')).toBe('l2');
    const lived = await (await store.reader()).histories({ lineages: [], etcdVersion: '3.6.14' });
    expect(lived).toMatchObject([{ lineage: 'l3' }, { lineage: 'l1' }]);
  });

  test('leaves out the history of a cluster whose change log outlasts the start of ours', async () => {
    const livedAfter = async (last: number) => {
      const { store } = await storeWith([10, last, { clusterId: 'c0' }], [30, 75], [80, 90]);
      const requester = { lineages: ['l3'], isLineageCertain: true, etcdVersion: '3.6.14' };
      return (await (await store.reader()).histories(requester)).map(({ lineage }) => lineage);
    };
    expect(await livedAfter(25)).toEqual(['l3', 'l2', 'l1']);
    expect(await livedAfter(50)).toEqual(['l3', 'l2']);
  });

  test('answers from a cluster with another ID only if this one replaced it', async () => {
    const earlier = (last: number, origin: object) =>
      storeWith([10, last, origin], [30, 75], [80, 90]).then(({ store }) =>
        lineageFor(store, at(20)),
      );
    expect(await earlier(25, { clusterId: 'c0' })).toBe('l1');
    expect(await earlier(25, otherCluster)).toBe('refusal');
    expect(await earlier(70, { clusterId: 'c0' })).toBe('refusal');
  });

  test('does not choose between two clusters that ran at the same time', async () => {
    const { store } = await storeWith([10, 70], [30, 75, otherCluster]);
    expect(await lineageFor(store, { kind: 'latest' })).toBe('refusal');
  });

  test('does not choose between them after one has stopped, either', async () => {
    const { store } = await storeWith([10, 70], [30, 50, otherCluster], [80, 90]);
    expect(await lineageFor(store, at(40))).toBe('refusal');
    expect(await lineageFor(store, at(40), 'l3')).toBe('refusal');
    expect(await lineageFor(store, at(40), 'l1')).toBe('l1');
    expect(await lineageFor(store, at(20))).toBe('l1');
    expect(await lineageFor(store, at(60))).toBe('l1');
  });

  test('prefers the original to a clone that ran briefly', async () => {
    const { store } = await storeWith([10, 70], [30, 45], [80, 90]);
    expect(await lineageFor(store, at(40))).toBe('l1');
    expect(await lineageFor(store, at(60))).toBe('l1');
  });

  test('never answers for a named lineage from one that ran alongside it', async () => {
    const { store } = await storeWith([10, 70], [30, 45]);
    expect(await lineageFor(store, at(40), 'l2')).toBe('l2');
    expect(await lineageFor(store, at(60), 'l2')).toBe('refusal');
  });
});

describe('retention', () => {
  /** With these, a lineage that starts at second 1 is old enough to expire. */
  const later: readonly Range[] = [
    [25, 30],
    [40, 50],
    [60, 90],
  ];

  async function prunedBy({ isTested = true }, ...ranges: readonly Range[]) {
    const { store, ids } = await storeWith(...ranges, [100, 110]);
    return prune(store, ids, { isTested, nowMs: second(111) });
  }

  /** Prunes twice, because the first pass removes snapshots that the second may need to judge. */
  async function prune(store: BackupFixture, ids: string[], { isTested = true, nowMs = 0 }) {
    const key = restoreTestKey(ids.at(-1) ?? '', nowMs - 6_000);
    if (isTested) store.objects.put(key, JSON.stringify(buildRestoreTest('proven')));
    const policy = { allMs: 0, hourlyMs: 40_000, dailyMs: 0, count: null, prunesAncestors: true };
    const request = { lineage: `l${ids.length}`, policy, nowMs, signal, force: true };
    const pass = async () => (await pruneStore(store.view.catalogue, request)).removed;
    return [...(await pass()), ...(await pass())].map(({ id }) => `l${ids.indexOf(id) + 1}`);
  }

  test('prunes earlier lineages, but not inside the window', async () => {
    const replaced = { clusterId: 'c0' };
    // The window reaches back to the last snapshot before it, which is that of l3.
    const pruned = await prunedBy({}, [1, 10, replaced], [15, 20], ...later);
    expect(pruned).toEqual(['l1', 'l2']);
  });

  test('S6: prunes none before the current lineage has passed a restore test', async () => {
    expect(await prunedBy({ isTested: false }, [1, 10], ...later)).toEqual([]);
  });

  test('S6: spares the lineage of another cluster', async () => {
    expect(await prunedBy({}, [1, 10, otherCluster], ...later)).toEqual([]);
  });

  test('S6: spares a cluster with the same endpoint that ran at the same time', async () => {
    const pruned = await prunedBy({}, [1, 5], [10, 20, { clusterId: 'c2' }], ...later);
    expect(pruned).toEqual(['l1']);
  });

  test.each([
    ['S6: an expired clone that restarts spares the cluster that pruned it', {}, ['l2']],
    [
      'prunes a cluster that this process saw replaced',
      { clusterSinceMs: second(15) },
      ['l1', 'l2'],
    ],
  ])('%s', async (_, known, pruned) => {
    const store = new BackupFixture();
    const external = { clusterId: 'c2', endpoints: ['http://a:2379'], sequence: 2 };
    const replacedClusters = [{ clusterId: 'c1', endedByMs: second(2) }];
    const { id } = store.snapshot(1, { lineage: 'l1', parent: null, external, replacedClusters });
    const ids = [id];
    for (const [first, last] of [[15, 20], ...later, [100, 110]] as const) {
      const record = await snapshotIn(
        store,
        `l${ids.length + 1}`,
        first,
        first === 15 ? known : {},
      );
      await store.log(record, last);
      ids.push(record.id);
    }
    expect(await prune(store, ids, { nowMs: second(111) })).toEqual(pruned);
  });

  /** The lineage `l2` starts while `l1` runs, and goes on for long after it. */
  async function prunedAlongside(revisionOfSecond: number) {
    const { store, ids } = await storeWith([100, 120]);
    const [original] = (await store.reader()).listing.entries;
    store.record(original.record, { kind: 'idle', atMs: second(700) });
    const external = originOf([original], 'l2', original.record.external);
    const origin = { lineage: 'l2', parent: null, external, takenAtMs: second(130) };
    store.record(store.snapshot(revisionOfSecond, origin), { kind: 'idle', atMs: second(700) });
    for (const revision of [2_000, 2_100, 2_200]) await snapshotIn(store, 'l2', revision);
    const newest = await snapshotIn(store, 'l2', 2_300);
    await store.log(newest, 2_305);
    const pruned = await prune(store, [...ids, newest.id], { nowMs: second(2_310) });
    return { store, pruned };
  }

  test('prunes a copy that ran alongside this one', async () => {
    expect((await prunedAlongside(120)).pruned).toContain('l1');
  });

  test('S6: a clone prunes neither its original nor what tells the two apart', async () => {
    const { store, pruned } = await prunedAlongside(5);
    expect(pruned).not.toContain('l1');
    expect(await lineageFor(store, { kind: 'latest' })).toBe('refusal');
    expect(await lineageFor(store, at(110), 'l1')).toBe('l1');
  });

  test('S30: keeps a copy that started before the window and ran into it', async () => {
    expect(await prunedBy({}, [1, 95], [15, 20], ...later)).toEqual(['l2']);
  });

  test.each([
    ['spares a second writer between its snapshots', 100, []],
    ['prunes a second writer that has been silent for a day', 86_500, ['l2']],
  ])('S6: %s', async (_, last, pruned) => {
    const store = new BackupFixture();
    const ids = [(await snapshotIn(store, 'l3', 10)).id, (await snapshotIn(store, 'l2', 60)).id];
    ids.push((await snapshotIn(store, 'l3', last)).id);
    const removed = await prune(store, ids, { nowMs: second(last + 500) });
    expect(removed.filter((name) => name !== 'l1')).toEqual(pruned);
  });

  test('S6: spares a second writer whose snapshots are more than a day apart', async () => {
    const store = new BackupFixture();
    const ids = [(await snapshotIn(store, 'l4', 10)).id];
    for (const at of [60, 100_060]) ids.push((await snapshotIn(store, 'other', at)).id);
    ids.push((await snapshotIn(store, 'l4', 190_000)).id);
    await prune(store, ids, { nowMs: second(190_500) });
    expect((await store.reader()).listing.entries.map(({ id }) => id)).toContain(ids[2]);
  });

  test('S6: spares a copy that still runs', async () => {
    expect(await prunedBy({}, [1, 110], ...later)).not.toContain('l1');
  });
});
