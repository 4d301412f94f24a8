import { expect, test } from 'vitest';
import type { E2dEntry } from '../../../../../machines/backup/snapshot-order.ts';
import {
  uploadMarkerKey,
  uploadMarkerSchema,
} from '../../../../../src/cluster/backup/listing/layout.ts';
import { Catalogue } from '../../../../../src/cluster/backup/listing/read-catalogue.ts';
import { storeSnapshot } from '../../../../../src/cluster/backup/snapshots/store-snapshot.ts';
import { MemoryStore } from '../../../../support/memory-store.ts';
import { smallSnapshotLike } from '../../../../support/small-snapshot.ts';
import { load } from '../../../base/config/machine.ts';
import { keyOf } from '../formats/samples.ts';
import { buildEntry, buildRecord } from '../listing/build-entries.ts';

/** Stores an encrypted snapshot of a restored cluster. */
async function store(isUpgraded: boolean, newest: E2dEntry | null = null) {
  const { snapshots: config } = await load({ flags: { 'snapshot-backup-url': 'file:///backups' } });
  if (config === null) throw new Error('A backup store is configured.');
  const objects = new MemoryStore();
  const catalogue = new Catalogue(objects.open());
  const snapshots = { config, catalogue, keys: [], encryptionKey: keyOf(1), close() {} };
  const parent = { lineage: 'elm', snapshotId: 'any', revision: 1 };
  const { id, version } = await storeSnapshot(
    { ...snapshots, allReadVersion2: () => isUpgraded },
    { ...smallSnapshotLike(buildRecord({ parent })), past: { newest, isInDoubt: false } },
  );
  const marker = JSON.parse(objects.text(uploadMarkerKey(id)) ?? '');
  expect(uploadMarkerSchema.parse(marker).lineage).toBe('oak');
  return { version, showsLineage: 'lineage' in marker };
}

test('S4: the old format is written until all nodes can read the new one', async () => {
  expect(await store(false)).toEqual({ version: 1, showsLineage: true });
});

test('S1: 0.5.0 learns a restored lineage only after a snapshot that it can read', async () => {
  for (const newest of [null, buildEntry({ version: 2 })])
    expect(await store(true, newest)).toEqual({ version: 2, showsLineage: false });
  expect(await store(true, buildEntry())).toEqual({ version: 2, showsLineage: true });
});
