import type { SnapshotEntry } from '../../../../../machines/backup/snapshot-entry.ts';
import { makeSnapshotId, utcSeconds } from '../../../../../machines/backup/snapshot-id.ts';
import type { E2dEntry } from '../../../../../machines/backup/snapshot-order.ts';
import type {
  RestoreTestRecord,
  RetentionPolicy,
  SnapshotRecord,
} from '../../../../../machines/backup/snapshot-record.ts';
import { renderBackupMeta } from '../../../../../src/cluster/backup/listing/backup-meta.ts';
import {
  dataKey,
  metaKey,
  recordKey,
  uploadMarkerKey,
} from '../../../../../src/cluster/backup/listing/layout.ts';

export const HOUR_MS = 3_600_000;
export const DAY_MS = 24 * HOUR_MS;

/** Saturday, in the middle of an hour. */
export const NOW_MS = Date.parse('2026-11-21T10:30:00Z');

export const defaultPolicy: RetentionPolicy = {
  allMs: HOUR_MS,
  hourlyMs: 7 * DAY_MS,
  dailyMs: 365 * DAY_MS,
  count: null,
};

export interface RecordOverrides extends Partial<Omit<SnapshotRecord, 'takenAt' | 'id'>> {
  readonly takenAtMs?: number;
  readonly suffix?: string;
}

export function buildRecord(overrides: RecordOverrides = {}): SnapshotRecord {
  const { takenAtMs = NOW_MS, suffix = 'a1b2c3', ...fields } = overrides;
  const revision = fields.revision ?? 100;
  return {
    version: 1,
    id: makeSnapshotId({ takenAtMs, revision, suffix }),
    takenAt: utcSeconds(takenAtMs),
    lineage: 'oak',
    parent: null,
    revision,
    raftTerm: 2,
    raftIndex: 200,
    ordinal: 0,
    members: [],
    requiredSize: 3,
    etcdVersion: '3.6.14',
    e2dVersion: '1.0.0',
    stored: { sizeBytes: 4, sha256: 'a'.repeat(64) },
    content: { sizeBytes: 40, sha256: 'b'.repeat(64) },
    compression: 'gzip',
    encryptionKeyId: null,
    hashKv: null,
    retention: defaultPolicy,
    trigger: 'interval',
    ...fields,
  };
}

export interface EntryOverrides extends RecordOverrides {
  readonly proof?: RestoreTestRecord;
  readonly storedBytes?: number;
}

export function buildEntry({ proof, storedBytes, ...overrides }: EntryOverrides = {}): E2dEntry {
  const record = buildRecord(overrides);
  return {
    kind: 'e2d',
    id: record.id,
    takenAt: record.takenAt,
    storedBytes: storedBytes ?? record.stored.sizeBytes,
    record,
    proof: proof ?? null,
  };
}

export function buildRestoreTest(outcome: RestoreTestRecord['outcome']): RestoreTestRecord {
  return {
    version: 1,
    provenAt: '2026-11-21T10:10:00Z',
    outcome,
    sentence: outcome === 'proven' ? 'The hashes are equal.' : 'The hashes differ.',
    keys: 7,
    revision: 100,
    rtoMs: 1200,
    etcdVersion: '3.6.14',
  };
}

export const etcdManagerEntry: Extract<SnapshotEntry, { kind: 'etcd-manager' }> = {
  kind: 'etcd-manager',
  id: '2019-05-07T18:28:01Z-000977',
  takenAt: '2019-05-07T18:28:01Z',
  storedBytes: 9,
  etcdVersion: '3.2.24',
};

export const singleEntry: SnapshotEntry = {
  kind: 'single',
  id: 'etcd.snapshot',
  takenAt: '2020-01-01T00:00:00Z',
  storedBytes: 9,
};

/** The objects that e2d writes to the backup store for a complete snapshot. */
export function objectsOf(record: SnapshotRecord): Record<string, string> {
  const { id, lineage, takenAt, etcdVersion, stored } = record;
  const takenAtSeconds = Date.parse(takenAt) / 1000;
  const clusterSpec = { memberCount: record.requiredSize, etcdVersion };
  return {
    [uploadMarkerKey(id)]: JSON.stringify({ lineage, begunAt: takenAt }),
    [dataKey(id)]: 'x'.repeat(stored.sizeBytes),
    [recordKey(id)]: JSON.stringify(record),
    [metaKey(id)]: renderBackupMeta({ etcdVersion, takenAtSeconds, clusterSpec }),
  };
}
