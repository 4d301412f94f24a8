import { rm, truncate } from 'node:fs/promises';
import { expect, onTestFinished, test } from 'vitest';
import { renderOverTime } from '../../../../../src/cli/usage/render-over-time.ts';
import { BackupReader } from '../../../../../src/cluster/backup/listing/backup-reader.ts';
import { restoreTargetFor } from '../../../../../src/cluster/backup/listing/restorable-points.ts';
import { openSnapshots } from '../../../../../src/cluster/backup/open-snapshots.ts';
import { readUsageOverTime } from '../../../../../src/cluster/usage/over-time/read-over-time.ts';
import type { UsageOverTime } from '../../../../../src/cluster/usage/over-time/types.ts';
import { awkwardCases, controlCharacter } from '../../../../support/awkward-text.ts';
import { segmentsIn, storeChanges } from '../../../../support/stored-history.ts';
import { load } from '../../../base/config/machine.ts';
import {
  del,
  type StoredHistory,
  second,
  storeOf,
  taken,
} from '../../../cli/snapshot/stored-history.ts';
import { putOf } from '../../backup/change-log/segments/samples.ts';

const oak = taken(0, 'oak', 10);
/** A first snapshot of `e2d backup`. */
const external = (count: number, revision: number) =>
  taken(count, `l${count}`, revision, {
    external: { clusterId: 'c1', endpoints: ['http://a:2379'], sequence: count + 1 },
  });
/** Creates a key in each of these seconds. */
const writesAt = (...counts: readonly number[]) =>
  Object.fromEntries(counts.map((count) => [count, putOf(`/app/${count}`, 'value')]));

async function backupOf(...histories: readonly StoredHistory[]) {
  const store = await storeOf(...histories);
  onTestFinished(() => rm(store, { recursive: true }));
  async function read(from: number, to: number, lineage: string | null = null, prefix = '') {
    const config = await load({ env: { E2D_SNAPSHOT_BACKUP_URL: `file://${store}` } });
    const snapshots = await openSnapshots(config.snapshots!);
    onTestFinished(snapshots.close);
    const { signal } = new AbortController();
    const backup = await BackupReader.open(snapshots, { signal });
    const seeker = restoreTargetFor(lineage, backup);
    const lived = await backup.histories(seeker);
    if ('kind' in lived) throw new Error(lived.message);
    return readUsageOverTime(
      { fromMs: second(from), toMs: second(to) },
      { prefix, kubernetesRoot: '/registry' },
      { snapshots, backup, seeker, lived, signal },
    );
  }
  return { store, read };
}

/** Stores one segment for each write, which was seen between two seconds. */
function storeWrites(store: string, spans: readonly (readonly [number, number])[]) {
  const changes = spans.map(([from, to], index) => ({
    revision: oak.revision + 1 + index,
    seen: { fromMs: second(from), toMs: second(to) },
    leases: [],
    events: [putOf(`/app/${index}`, 'value')],
  }));
  return storeChanges(store, oak, changes, 1);
}

const secondOf = (time: string) => (Date.parse(time) - second(0)) / 1_000;
const gapsOf = ({ gaps }: UsageOverTime) =>
  gaps.map(({ from, to, reason }) => `${secondOf(from)} to ${secondOf(to)} ${reason}`);
const barsOf = ({ timeline }: UsageOverTime) =>
  timeline.map(({ writes }) => writes ?? '?').join('');

test('the time before and after the backup is a gap, and an idle time is zero', async () => {
  const { read } = await backupOf([oak, writesAt(1, 4)]);
  const usage = await read(-2, 6);
  expect(barsOf(usage)).toBe('??1001??');
  expect(gapsOf(usage)).toEqual(['-2 to 0 before-first-backup', '4 to 6 after-last-backup']);
  expect(renderOverTime(usage)).toContain('Timeline: ??█..█??  (? is a gap)');
  expect((await read(2, 3)).total).toMatchObject({ writes: 0 });
  const unknown = await read(10, 20);
  expect(unknown.total).toBeNull();
  expect(renderOverTime(unknown).join('\n')).toMatch(/^Unknown: .*\nGap: /m);
});

test('growth starts from the size that a key had when the period began', async () => {
  const { read } = await backupOf([
    oak,
    {
      1: putOf('/a', '12345'),
      2: putOf('/b', '1'),
      3: putOf('/a', '123', { version: 2 }),
      4: del('/b'),
      5: putOf('/a', '1234567', { version: 3 }),
    },
  ]);
  const { total, busiestKeys, timeline } = await read(2, 5);
  expect(total).toMatchObject({ writes: 3, deletions: 1, writtenBytes: 16, growthBytes: -1 });
  expect(busiestKeys.map(({ growthBytes }) => growthBytes)).toEqual([2, -3]);
  expect(timeline.map(({ growthBytes }) => growthBytes)).toEqual([-2, -3, 4]);
});

test.each<[string, StoredHistory, StoredHistory]>([
  ['snapshots', [oak, writesAt(1, 2, 4, 5)], [taken(3, 'oak', 12), writesAt(4, 5, 6)]],
  ['lineages', [external(0, 10), writesAt(1, 2, 4, 5)], [external(3, 12), writesAt(4, 5, 6)]],
])('a write in the change logs of two %s counts once', async (_, first, next) => {
  const usage = await (await backupOf(first, next)).read(0, 6);
  expect([barsOf(usage), gapsOf(usage)]).toEqual(['110111', []]);
});

test('without a change log, only the time between two equal snapshots is known', async () => {
  const snapshots = [oak, taken(2, 'oak', 20), taken(4, 'oak', 30), taken(6, 'oak', 30)];
  const usage = await (await backupOf(...snapshots.map((one) => [one, {}] as const))).read(0, 6);
  expect([barsOf(usage), gapsOf(usage)]).toEqual(['????00', ['0 to 4 not-recorded']]);
});

const fromOak = { parent: { lineage: 'oak', snapshotId: oak.id, revision: 10 } };

test('a restore is a gap, and the writes that it discarded still count', async () => {
  const elm = taken(5, 'elm', 1_000_000_010, { parent: { ...fromOak.parent, replaces: 'oak' } });
  const usage = await (await backupOf([oak, writesAt(1, 2)], [elm, writesAt(6)])).read(0, 6);
  expect([barsOf(usage), gapsOf(usage)]).toEqual(['11???1', ['2 to 5 new-lineage']]);
});

test('S33: the writes of a copy and of its original are not mixed', async () => {
  const copy = taken(3, 'elm', 1_000_000_010, fromOak);
  const { read } = await backupOf([oak, writesAt(1, 5, 8)], [copy, writesAt(6, 7)]);
  expect(barsOf(await read(0, 8, 'oak'))).toBe('10001001');
  const usage = await read(0, 8, 'elm');
  expect(barsOf(usage)).toBe('1000011?');
  expect(gapsOf(usage)).toEqual(['3 to 3 new-lineage', '7 to 8 after-last-backup']);
});

test('the time in which the backup fell behind is not shown as idle', async () => {
  const { read, store } = await backupOf([oak, {}]);
  await storeWrites(store, [
    [1, 1],
    [2, 6],
    [2, 6],
    [7, 7],
  ]);
  const usage = await read(0, 7);
  expect([barsOf(usage), gapsOf(usage)]).toEqual(['10???21', ['2 to 6 recorded-late']]);
  expect(usage.timeline[5]?.coverage).toBe('partial');
});

test('missing revisions are a gap even if a lag ends in the second of the next snapshot', async () => {
  const { read, store } = await backupOf([oak, {}], [taken(6, 'oak', 20), writesAt(7)]);
  await storeWrites(store, [
    [1, 1],
    [2, 6.5],
  ]);
  expect(gapsOf(await read(0, 7))).toEqual(['2 to 6.5 not-recorded']);
});

test('a gap after a slow backup starts when the lost revisions were written', async () => {
  const { read, store } = await backupOf([oak, {}], [taken(8, 'oak', 90), writesAt(9)]);
  await storeWrites(store, [
    [1, 2],
    [1, 3],
    [2, 4],
    [2, 5],
    [3, 6],
    [3, 7],
  ]);
  expect(gapsOf(await read(0, 9))).toEqual(['1 to 3 recorded-late', '3 to 8 not-recorded']);
  expect(gapsOf(await read(0, 5))).toEqual(['1 to 3 recorded-late', '3 to 5 not-recorded']);
  expect(gapsOf(await read(0, 9, null, '/other/'))).toEqual(['3 to 8 not-recorded']);
});

test('a missing segment is a gap up to the next snapshot, and a damaged one is an error', async () => {
  const { read, store } = await backupOf([oak, {}], [taken(4, 'oak', 13), writesAt(5)]);
  await storeWrites(store, [
    [1, 1],
    [2, 2],
    [3, 3],
  ]);
  const [first = '', middle = ''] = await segmentsIn(store, oak);
  await rm(middle);
  expect(barsOf(await read(0, 5))).toBe('1???1');
  await truncate(first, 40);
  await expect(read(0, 5)).rejects.toMatchObject({
    code: 'E2D_CHAIN_BROKEN',
    message: expect.stringContaining('The change log is damaged'),
  });
});

test('a missing encryption key is an error, not a gap', async () => {
  const { read } = await backupOf([taken(0, 'oak', 10, { encryptionKeyId: 'a'.repeat(16) }), {}]);
  await expect(read(0, 5)).rejects.toMatchObject({ code: 'E2D_SNAPSHOT_KEY' });
});

test.each(awkwardCases)('a key and a writer with %s stay text', async (_, text) => {
  const managedFields = [{ manager: text, time: new Date(second(1)).toISOString() }];
  const write = putOf(`/${text}/a`, JSON.stringify({ metadata: { managedFields } }));
  const usage = await (await backupOf([oak, { 1: write }])).read(0, 1);
  expect(usage.total?.likelyWriters).toEqual([{ name: text, writes: 1 }]);
  const lines = renderOverTime(usage);
  expect(lines.join()).toContain('hints from managedFields');
  expect(lines.join()).not.toMatch(controlCharacter);
  expect(lines.join()).not.toContain('\n');
});

test('missing revisions are a gap however short it is, and the usual delay is not shown', async () => {
  const { read } = await backupOf([oak, writesAt(1, 4)], [taken(4, 'oak', 20), writesAt(5)]);
  const usage = await read(0, 5.5);
  expect(gapsOf(usage)).toEqual(['4 to 4 not-recorded', '5 to 5.5 after-last-backup']);
  expect(renderOverTime(usage).filter((line) => line.startsWith('Gap:'))).toHaveLength(1);
});

test('a write in the second in which the next lineage began is counted', async () => {
  const parent = { lineage: 'oak', snapshotId: oak.id, revision: 10 };
  const next = taken(3, 'elm', 1_000_000_010, { parent });
  const { store, read } = await backupOf([oak, {}], [next, writesAt(5)]);
  await storeWrites(store, [[3.5, 3.5]]);
  expect((await read(3.25, 5, 'elm')).total).toMatchObject({ writes: 2 });
});
