import { expect, test } from 'vitest';
import { heldForDispute } from '../../../../../machines/backup/graph/open-dispute.ts';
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
