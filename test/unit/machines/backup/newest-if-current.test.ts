import { describe, expect, test } from 'vitest';
import type { E2dEntry } from '../../../../machines/backup/snapshot-order.ts';
import { newestIfCurrent, newestToContinue } from '../../../../machines/backup/stored-lineage.ts';
import { buildEntry, buildRestoreTest } from '../../cluster/backup/listing/build-entries.ts';

const entry = buildEntry({ revision: 100 }) as E2dEntry;
const { revision, raftTerm, raftIndex, members, encryptionKeyId } = entry.record;
const unchanged = { revision, raftTerm, raftIndex, members, encryptionKeyId };

describe('the newest snapshot', () => {
  test('is current while nothing has changed', () => {
    expect(newestIfCurrent({ newest: entry }, unchanged)).toBe(entry.record);
  });

  test.each([
    ['keys were written', { revision: revision + 1, raftIndex: raftIndex + 1 }],
    ['a user was revoked, which does not change the revision', { raftIndex: raftIndex + 1 }],
    ['snapshots are encrypted with another key', { encryptionKeyId: '0123456789abcdef' }],
    ['etcd was downgraded', { version: '3.4.23' }],
    ['the cluster was rolled back and kept writing', { raftTerm: raftTerm + 1 }],
    [
      'another member joined',
      { members: [{ id: 'x', name: 'x', peerUrls: [], clientUrls: [], learner: false }] },
    ],
  ])('is not current after %s', (_, changes) => {
    expect(newestIfCurrent({ newest: entry }, { ...unchanged, ...changes })).toBeNull();
  });

  test.each([
    ['is truncated in the backup store', { storedBytes: 1 }],
    ['failed its restore test', { proof: buildRestoreTest('failed') }],
  ])('is not current if it %s', (_, given) => {
    const newest = buildEntry({ revision: 100, ...given }) as E2dEntry;
    expect(newestIfCurrent({ newest }, unchanged)).toBeNull();
  });
});

describe('the change log continues from the newest snapshot', () => {
  const storedState = { newest: entry, isInDoubt: false };
  const nowMs = Date.parse(entry.takenAt) + 1_000;
  const within = { nowMs, withinMs: 2_000 };
  const later = { ...unchanged, revision: revision + 5, raftIndex: raftIndex + 9 };

  test('only if that snapshot is recent, intact and not in doubt', () => {
    expect(newestToContinue(storedState, later, within)).toBe(entry.record);
    expect(newestToContinue(storedState, later, { ...within, withinMs: 500 })).toBeNull();
    expect(newestToContinue({ ...storedState, isInDoubt: true }, later, within)).toBeNull();
    const truncated = buildEntry({ revision: 100, storedBytes: 1 }) as E2dEntry;
    expect(newestToContinue({ ...storedState, newest: truncated }, later, within)).toBeNull();
  });

  test.each([
    ['snapshots are encrypted with another key', { encryptionKeyId: '0123456789abcdef' }],
    ['etcd was downgraded', { version: '3.4.23' }],
    ['the cluster was rolled back', { revision: revision - 1 }],
    [
      'another member joined',
      { members: [{ id: 'x', name: 'x', peerUrls: [], clientUrls: [], learner: false }] },
    ],
  ])('but not after %s', (_, changes) => {
    expect(newestToContinue(storedState, { ...later, ...changes }, within)).toBeNull();
  });
});
