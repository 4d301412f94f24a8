import { expect, onTestFinished, test } from 'vitest';
import type { E2dEntry } from '../../../../../machines/backup/snapshot-order.ts';
import { openSnapshots } from '../../../../../src/cluster/backup/open-snapshots.ts';
import { compareWithEarlier } from '../../../../../src/cluster/backup-only/data-loss/compare-with-earlier.ts';
import { load } from '../../../base/config/machine.ts';
import { del, storeOf, taken } from '../../../cli/snapshot/stored-history.ts';

const ofCluster = (sequence: number) => ({
  external: { clusterId: 'c1', endpoints: ['http://a:2379'], sequence },
});

test('the new snapshot is read once, also if several lineages came before it', async ({
  signal,
}) => {
  const store = await storeOf(
    [taken(0, 'oak', 100, ofCluster(1)), { 20: del('x'), 40: del('y') }],
    [taken(10, 'elm', 100, ofCluster(2)), { 21: del('x'), 41: del('y') }],
  );
  const config = await load({ flags: { 'snapshot-backup-url': `file://${store}` } });
  const snapshots = await openSnapshots(config.snapshots);
  onTestFinished(() => snapshots.close());
  const record = taken(60, 'new', 1, { ...ofCluster(3), raftIndex: 4 });
  const entry = { kind: 'e2d', id: record.id, takenAt: record.takenAt, record } as E2dEntry;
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
        for (let revision = 2; revision < 60; revision++) {
          const key = Buffer.from(`key-${revision}`);
          visit(revision, { kind: 'put', key, value: key, createRevision: revision, version: 1 });
        }
      },
    },
  );
  expect(succession.dataLoss).toBeDefined();
  expect(read.toSorted()).toEqual(['elm', 'new', 'oak']);
});
