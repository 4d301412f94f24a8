import { describe, expect, test } from 'vitest';
import { heldForDispute } from '../../../../../machines/backup/graph/open-dispute.ts';
import { restoreTargetFor } from '../../../../../src/cluster/backup/listing/restorable-points.ts';
import { BackupFixture } from '../../../../support/built-backup.ts';

test('S38: retention keeps a side that the backup has left during the dispute', async () => {
  const built = new BackupFixture();
  const first = built.snapshot(10);
  const contradiction = {
    snapshotId: first.id,
    hasMajority: false,
    isRevert: false,
    isDisputed: true,
  };
  const later = [
    built.snapshot(20, { ordinal: 1, contradiction }),
    built.snapshot(25, { ordinal: 1 }),
    built.snapshot(30, { ordinal: 2, contradiction }),
  ];
  const held = heldForDispute((await built.reader()).listing.entries, first.lineage);
  expect(held.map(([id]) => id).sort()).toEqual([first, ...later].map(({ id }) => id));
});

describe('S38: retention keeps, and latest names,', () => {
  const against = ({ id }) => ({
    contradiction: { snapshotId: id, hasMajority: false, isRevert: false, isDisputed: true },
  });
  const lineage = (sequence: number) => ({
    lineage: `x${sequence}`,
    clusterId: 'c1',
    external: { clusterId: 'c1', endpoints: ['http://h:2379'], sequence },
  });
  const heldAndNamed = async (built: BackupFixture, last: string) => {
    const backup = await built.reader();
    const target = restoreTargetFor(last, backup, undefined);
    const { message } = await backup.plan({ kind: 'latest' }, target);
    const held = heldForDispute(backup.listing.entries, last).map(([id]) => id);
    return held.filter((id) => message.includes(id)).sort();
  };

  test('every lineage of a side that had gaps', async () => {
    const built = new BackupFixture();
    const first = built.snapshot(10, lineage(1));
    const later = [
      built.snapshot(20, { ...lineage(2), ...against(first) }),
      built.snapshot(23, lineage(3)),
      built.snapshot(26, lineage(4)),
      built.snapshot(30, { ...lineage(5), ...against(first) }),
    ];
    expect(await heldAndNamed(built, 'x5')).toEqual([first, ...later].map(({ id }) => id));
  });

  test('the history that an earlier side contradicted', async () => {
    const built = new BackupFixture();
    const first = built.snapshot(10, lineage(1));
    const second = built.snapshot(20, { ...lineage(2), ...against(first) });
    const third = built.snapshot(30, { ...lineage(3), ...against(second) });
    expect(await heldAndNamed(built, 'x3')).toEqual([first.id, second.id, third.id]);
  });
});
