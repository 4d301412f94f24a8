import { describe, expect, test } from 'vitest';
import type { SnapshotEntry } from '../../../../../machines/backup/snapshot-entry.ts';
import { checkDeletion } from '../../../../../src/cluster/backup/retention/deletion.ts';
import { buildRecord, HOUR_MS, NOW_MS } from '../listing/build-entries.ts';

function entry(revision: number, proven: boolean, lineage = 'oak'): SnapshotEntry {
  const takenAtMs = NOW_MS - HOUR_MS + revision;
  const record = buildRecord({ takenAtMs, revision, lineage });
  const proof = {
    version: 1 as const,
    provenAt: record.takenAt,
    sentence: '',
    etcdVersion: '3.6.14',
    keys: null,
    revision: null,
    rtoMs: null,
    outcome: 'proven' as const,
  };
  const { id, takenAt, stored } = record;
  const common = { id, takenAt, storedBytes: stored.sizeBytes };
  return { ...common, kind: 'e2d', record, proof: proven ? proof : null };
}

const [newest, plain, proven] = [entry(30, false), entry(20, false), entry(10, true)];
const [oldest, firEntry] = [entry(5, true), entry(40, false, 'fir')];
const single: SnapshotEntry = {
  kind: 'single',
  id: 'etcd.snapshot',
  takenAt: oldest.takenAt,
  storedBytes: 9,
};
const entries = [firEntry, newest, plain, proven, oldest, single];

function check(wanted: readonly SnapshotEntry[], force = false): void {
  checkDeletion({ entries, wanted, nowMs: NOW_MS, force, forced: 'e2d snapshot delete X --force' });
}

describe('deleting a snapshot by name', () => {
  test('allows snapshots that are not the newest of their lineage', () => {
    expect(() => check([plain, oldest])).not.toThrow();
  });

  test.each([
    ['the newest', newest, /Newest snapshot of its lineage\./],
    [
      'the newest restore-tested snapshot',
      proven,
      /Newest restore-tested snapshot of its lineage\./,
    ],
    ['the only one of another lineage', firEntry, /Newest snapshot of its lineage\./],
  ])('keeps %s unless forced', (_, one, message) => {
    expect(() => check([plain, one])).toThrow(message);
    expect(() => check([plain, one], true)).not.toThrow();
  });

  test('keeps a snapshot that e2d did not write, even if forced', () => {
    expect(() => check([single], true)).toThrow(/e2d did not create it/);
  });
});
