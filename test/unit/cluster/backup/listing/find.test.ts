import { describe, expect, test } from 'vitest';
import { sortSnapshots } from '../../../../../machines/backup/snapshot-order.ts';
import type { E2dError } from '../../../../../src/base/errors/e2d-error.ts';
import { findEntry } from '../../../../../src/cluster/backup/listing/find.ts';
import { buildEntry, etcdManagerEntry, NOW_MS, singleEntry } from './build-entries.ts';

const newest = buildEntry({ takenAtMs: NOW_MS, revision: 101, suffix: 'bbbbbb' });
const before = buildEntry({ takenAtMs: NOW_MS - 60_000, suffix: 'aaaaaa' });
const entries = sortSnapshots([newest, before, etcdManagerEntry, singleEntry]);

function errorOf(text: string, among = entries): E2dError {
  try {
    findEntry(among, text);
  } catch (error) {
    return error as E2dError;
  }
  throw new Error(`"${text}" was found`);
}

describe('a snapshot is found', () => {
  test.each([
    ['latest', newest],
    [before.id, before],
    ['etcd.snapshot', singleEntry],
    ['2026-11-21T10:29', before],
    ['2019', etcdManagerEntry],
  ])('by %s', (text, entry) => {
    expect(findEntry(entries, text)).toBe(entry);
  });

  test('by its full id, even if another id starts with it', () => {
    const longer = { ...etcdManagerEntry, id: `${etcdManagerEntry.id}7` };
    expect(findEntry([longer, etcdManagerEntry], etcdManagerEntry.id)).toBe(etcdManagerEntry);
  });
});

describe('"latest" is the snapshot that a lost cluster would be restored from', () => {
  const futureEntry = buildEntry({ takenAtMs: NOW_MS + 400 * 86_400_000, revision: 50 });
  const rolledBack = buildEntry({ takenAtMs: NOW_MS + 1000, revision: 60, ordinal: 1 });
  const otherLineage = buildEntry({ takenAtMs: NOW_MS + 2000, revision: 999, lineage: 'fir' });

  test('regardless of a wrong clock', () => {
    expect(findEntry(sortSnapshots([futureEntry, ...entries]), 'latest')).toBe(newest);
  });

  test('after the cluster was rolled back and continued at lower revisions', () => {
    expect(findEntry(sortSnapshots([rolledBack, ...entries]), 'latest')).toBe(rolledBack);
  });

  test('skipping a snapshot that is known to be damaged', () => {
    const truncated = { ...newest, storedBytes: 1 };
    expect(findEntry([truncated, before], 'latest')).toBe(before);
  });

  test('with several lineages, from the cluster’s lineage or not at all', () => {
    expect(findEntry([otherLineage, ...entries], 'latest', 'oak')).toBe(newest);
    expect(errorOf('latest', [otherLineage, ...entries]).message).toBe(
      '"latest" is ambiguous: the backup store has lineages fir, oak.',
    );
  });
});

describe('a snapshot is not found', () => {
  test.each([
    [
      '2026-11',
      '2 snapshot IDs start with "2026-11".',
      `Did you mean ${newest.id} or ${before.id}?`,
    ],
    ['aaaaaa', 'Snapshot "aaaaaa" was not found.', `Did you mean ${before.id}?`],
    [
      '2019-05-07T18:28:02Z-000977',
      'Snapshot "2019-05-07T18:28:02Z-000977" was not found.',
      `Did you mean ${etcdManagerEntry.id}?`,
    ],
    ['none', 'Snapshot "none" was not found.', 'Run "e2d snapshot list" to see the snapshots.'],
    ['', 'Snapshot "" was not found.', 'Run "e2d snapshot list" to see the snapshots.'],
  ])('by "%s"', (text, message, remedy) => {
    const { code, exit, ...error } = errorOf(text);
    expect({ code, exit }).toEqual({ code: 'E2D_SNAPSHOT_UNKNOWN', exit: 2 });
    expect({ message: errorOf(text).message, remedy: error.remedy }).toEqual({ message, remedy });
  });

  test('by an empty string, even if there is only one snapshot', () => {
    expect(errorOf('', [newest]).code).toBe('E2D_SNAPSHOT_UNKNOWN');
  });

  test('by an ambiguous prefix, and only some matches are listed', () => {
    const many = [0, 1, 2, 3, 4].map((n) => buildEntry({ takenAtMs: NOW_MS + n * 1000 }));
    expect(errorOf('2026', many).remedy).toMatch(
      /^Did you mean 2026.*\? Run "e2d snapshot list" to see the other 2\.$/,
    );
  });

  test('in an empty store', () => {
    expect(errorOf('latest', []).message).toBe('The backup store has no snapshots.');
  });
});
