import { expect, test } from 'vitest';
import {
  backupsIn,
  refuseEncrypted,
} from '../../../../../src/cluster/backup/listing/backup-names.ts';
import { buildEntry, NOW_MS } from './build-entries.ts';

test('snapshots get CKE names, oldest first, at most one per second', () => {
  const entries = [
    buildEntry({ takenAtMs: NOW_MS, revision: 3 }),
    buildEntry({ takenAtMs: NOW_MS - 1_000, revision: 2 }),
    buildEntry({ takenAtMs: NOW_MS - 1_000, revision: 1 }),
    { kind: 'single', id: 'etcd.snapshot', takenAt: '2020-01-01T00:00:00Z', storedBytes: 1 },
  ] as const;
  const names = [...backupsIn(entries).keys()];
  expect(names).toEqual(['snapshot-20261121_102959.db.gz', 'snapshot-20261121_103000.db.gz']);
});

test('an encrypted snapshot is not served as a database', () => {
  expect(() => refuseEncrypted(buildEntry())).not.toThrow();
  const encrypted = buildEntry({ encryptionKeyId: 'k1' });
  expect(() => refuseEncrypted(encrypted)).toThrow(/is encrypted/);
});
