import { mkdir, readdir, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { nameOfCoverageRecord } from '../../../../../machines/backup/coverage-records.ts';
import type { E2dEntry } from '../../../../../machines/backup/snapshot-order.ts';
import { settledDisputeKey } from '../../../../../machines/backup/verdict-records.ts';
import { readLineage } from '../../../../../src/cluster/backup/digests/compare-history.ts';
import { openSnapshots } from '../../../../../src/cluster/backup/open-snapshots.ts';
import { compareWithEarlier } from '../../../../../src/cluster/backup-only/data-loss/compare-with-earlier.ts';
import { load } from '../../../base/config/machine.ts';
import { del, second, storeOf, taken } from '../../../cli/snapshot/stored-history.ts';

const ofCluster = (sequence: number) => ({
  external: { clusterId: 'c1', endpoints: ['http://a:2379'], sequence },
});

const entryOf = (record) =>
  ({ kind: 'e2d', id: record.id, takenAt: record.takenAt, record }) as E2dEntry;

function putAt(revision: number) {
  const key = Buffer.from(`key-${revision}`);
  return { kind: 'put', key, value: key, createRevision: revision, version: 1 } as const;
}

async function open(store: string) {
  const config = await load({ flags: { 'snapshot-backup-url': `file://${store}` } });
  const snapshots = await openSnapshots(config.snapshots);
  onTestFinished(() => snapshots.close());
  return snapshots;
}

test('the new snapshot is read once, also if several lineages came before it', async ({
  signal,
}) => {
  const store = await storeOf(
    [taken(0, 'oak', 100, ofCluster(1)), { 20: del('x'), 40: del('y') }],
    [taken(10, 'elm', 100, ofCluster(2)), { 21: del('x'), 41: del('y') }],
  );
  const snapshots = await open(store);
  const entry = entryOf(taken(60, 'new', 1, { ...ofCluster(3), raftIndex: 4 }));
  const read: string[] = [];
  const { succession } = await compareWithEarlier(
    { entry, keys: null, mayBeDamaged: false },
    {
      snapshots,
      signal,
      onDownload: () => undefined,
      onUnreadable: (error) => expect.unreachable(String(error)),
      async readVersions({ record: { lineage } }, _, visit) {
        read.push(lineage);
        if (lineage === 'new') return;
        for (let revision = 2; revision < 60; revision++) visit(revision, putAt(revision));
      },
    },
  );
  expect(succession.dataLoss).toBeDefined();
  expect(read.toSorted()).toEqual(['elm', 'new', 'oak']);
});

test("S40: a second writer's unverified changes do not hide a loss", async ({ signal }) => {
  const old = taken(0, 'oak', 100, ofCluster(1));
  const changes = Object.fromEntries(
    Array.from({ length: 30 }, (_, at) => [at + 1, putAt(101 + at)]),
  );
  const store = await storeOf([old, changes]);
  const snapshots = await open(store);
  const { point } = (await readLineage(snapshots, 'oak', signal)).end;
  const segment = (await readdir(store, { recursive: true })).find((name) =>
    name.includes(point.mark),
  );
  const doubt = nameOfCoverageRecord({ ...point, kind: 'unverified', atMs: second(30) });
  await writeFile(join(store, dirname(segment), doubt), '');
  const { end } = await readLineage(await open(await storeOf([old, {}])), 'oak', signal);
  const entry = entryOf(taken(60, 'new', 120, { ...ofCluster(2), raftIndex: 125 }));
  const { succession } = await compareWithEarlier(
    { entry, keys: null, mayBeDamaged: false, before: { newest: entryOf(old), end } },
    {
      snapshots,
      signal,
      onDownload: () => undefined,
      onUnreadable: (error) => expect.unreachable(String(error)),
      async readVersions({ record: { lineage } }, _, visit) {
        const [first, last] = lineage === 'new' ? [101, 120] : [2, 59];
        for (let revision = first; revision <= last; revision++) visit(revision, putAt(revision));
      },
    },
  );
  expect(succession.dataLoss?.lost).toMatchObject([{ lineage: 'oak', keys: 58 }]);
});

const contradiction = {
  snapshotId: taken(-60, 'ash', 50).id,
  hasMajority: true,
  isRevert: false,
  isDisputed: true,
};

test.for([
  ['were stored after the snapshot began show no revert', { at: 10 }, undefined],
  ['were stored before the snapshot began show a revert', { at: 60 }, true],
  ['are disputed show no revert', { at: 60, dispute: 'open' }, undefined],
  ['are disputed in an earlier snapshot show no revert', { at: 60, dispute: 'earlier' }, undefined],
  ['were accepted after a dispute show a revert', { at: 60, dispute: 'settled' }, true],
] as const)("a second writer's later changes that %s", async ([, given, expected], { signal }) => {
  const overwrites = Object.fromEntries(
    [2, 3, 4].map((created) => [20 + created, { ...putAt(created), value: Buffer.from('later') }]),
  );
  const earlier =
    given.dispute === 'earlier' ? [taken(-30, 'oak', 90, { ...ofCluster(1), contradiction })] : [];
  const isFirst = given.dispute && earlier.length === 0;
  const other = taken(0, 'oak', 100, { ...ofCluster(1), ...(isFirst && { contradiction }) });
  const store = await storeOf(...earlier.map((one) => [one, {}]), [other, overwrites]);
  const marker = join(store, settledDisputeKey(contradiction.snapshotId));
  await mkdir(dirname(marker), { recursive: true });
  if (given.dispute === 'settled') await writeFile(marker, '{}');
  const entry = entryOf(taken(given.at, 'new', 100, ofCluster(2)));
  const { succession } = await compareWithEarlier(
    { entry, keys: null, mayBeDamaged: false },
    {
      snapshots: await open(store),
      signal,
      onDownload: () => undefined,
      onUnreadable: (error) => expect.unreachable(String(error)),
      async readVersions(_entry, _bounds, visit) {
        for (let revision = 2; revision <= 100; revision++) visit(revision, putAt(revision));
      },
    },
  );
  expect(succession.dataLoss).toBeUndefined();
  expect(succession.followsRestore).toBe(expected);
});
