import { describe, expect, test } from 'vitest';
import { type CandidatesRequest, candidatesFor } from '../../../../machines/backup/candidates.ts';
import type { SnapshotEntry, UnknownSnapshot } from '../../../../machines/backup/snapshot-entry.ts';
import {
  buildEntry,
  buildRestoreTest,
  type EntryOverrides,
  etcdManagerEntry,
  NOW_MS,
  singleEntry,
} from '../../cluster/backup/listing/build-entries.ts';

function selectCandidates(
  entries: readonly SnapshotEntry[],
  given: Partial<CandidatesRequest> = {},
) {
  const defaults = { unknown: [], lineage: null, etcdVersion: '3.6.14', keyIds: [] };
  return candidatesFor({ entries, ...defaults, ...given });
}

const intact = buildEntry({ revision: 100 });

test('an intact snapshot of the cluster’s lineage is a candidate, and the reason is given', () => {
  const answer = selectCandidates([intact]);
  expect(answer.candidates).toEqual([intact]);
  expect(answer.passedOver).toEqual([]);
  expect(answer.reasons.get(intact.id)).toBe(
    'It belongs to lineage oak, the latest in the backup store.',
  );
});

const stored = { sizeBytes: 8, sha256: 'a'.repeat(64) };
const cases: [string, EntryOverrides, string][] = [
  [
    'empty in the store',
    { storedBytes: 0 },
    'Its size in the backup store is 0 bytes, but 4 bytes were uploaded.',
  ],
  [
    'empty from the beginning',
    { content: { sizeBytes: 0, sha256: 'b'.repeat(64) } },
    'It is empty.',
  ],
  [
    'truncated',
    { stored, storedBytes: 5 },
    'Its size in the backup store is 5 bytes, but 8 bytes were uploaded.',
  ],
  [
    'shown to be bad',
    { proof: buildRestoreTest('failed') },
    'Its restore test failed at 2026-11-21T10:10:00Z: The hashes differ.',
  ],
  [
    'of a newer minor etcd',
    { etcdVersion: '3.7.0' },
    'It was written by etcd 3.7.0, which is newer than the installed etcd 3.6.14.',
  ],
  [
    'of a newer major etcd',
    { etcdVersion: '4.0.0' },
    'It was written by etcd 4.0.0, which is newer than the installed etcd 3.6.14.',
  ],
  ['of an unknown etcd', { etcdVersion: '' }, 'Its recorded etcd version "" is invalid.'],
  [
    'encrypted, with no key at hand',
    { encryptionKeyId: 'k1' },
    'It needs the encryption key k1 (no key is configured). Pass that key with ' +
      '--snapshot-decryption-key-file.',
  ],
];

test.each(cases)('skips a snapshot that is %s and uses the previous one', (_, given, sentence) => {
  const bad = buildEntry({ revision: 200, ...given });
  const { candidates, passedOver } = selectCandidates([bad, intact]);
  expect(candidates).toEqual([intact]);
  expect(passedOver).toEqual([{ id: bad.id, sentence }]);
});

test.each([
  ['newer', 200, 1],
  ['older', 5, 0],
])(
  'S1: a %s partial snapshot is in doubt only if it could be the latest',
  (_, revision, doubts) => {
    const partial = buildEntry({ revision, stored, storedBytes: 5 });
    const { inDoubt } = selectCandidates([partial, intact].sort((a, b) => (a.id < b.id ? 1 : -1)));
    expect(inDoubt).toHaveLength(doubts);
  },
);

test('S1: a newer snapshot whose stored file is empty is in doubt', () => {
  const empty = buildEntry({ revision: 200, storedBytes: 0 });
  expect(selectCandidates([empty, intact]).inDoubt).toMatchObject([{ id: empty.id }]);
  expect(selectCandidates([empty]).candidates).toEqual([]);
});

describe('the etcd version', () => {
  test.each(['3.6.20', '3.5.1', '3.6.0-rc.1', 'v3.6.2', '3.6'])(
    '%s does not count as newer',
    (version) => {
      expect(selectCandidates([buildEntry({ etcdVersion: version })]).candidates).toHaveLength(1);
    },
  );

  test('is compared numerically', () => {
    const [entry] = [buildEntry({ etcdVersion: '3.10.0' })];
    expect(selectCandidates([entry]).candidates).toEqual([]);
    expect(selectCandidates([entry], { etcdVersion: '3.10.1' }).candidates).toEqual([entry]);
  });

  test('of the installed binary must be known', () => {
    const { candidates, passedOver } = selectCandidates([intact], { etcdVersion: 'unknown' });
    expect(candidates).toEqual([]);
    expect(passedOver[0]?.sentence).toBe(
      'It was written by etcd 3.6.14, and the installed etcd reports the invalid version ' +
        '"unknown".',
    );
  });

  test('2.x cannot be restored', () => {
    const old = { ...etcdManagerEntry, id: '2018', etcdVersion: '2.2.1' };
    const { candidates, passedOver } = selectCandidates([old, etcdManagerEntry]);
    expect(candidates).toEqual([etcdManagerEntry]);
    expect(passedOver).toEqual([
      {
        id: '2018',
        sentence: 'It was written by etcd 2.2.1, and etcd 3 cannot restore that format.',
      },
    ]);
  });

  test('of a single-object snapshot is not checked until it is opened', () => {
    expect(selectCandidates([singleEntry]).candidates).toEqual([singleEntry]);
  });
});

test('an encrypted snapshot is a candidate only if its key is available', () => {
  const entry = buildEntry({ encryptionKeyId: 'k1' });
  expect(selectCandidates([entry], { keyIds: ['k0', 'k1'] }).candidates).toEqual([entry]);
  expect(selectCandidates([entry], { keyIds: ['k0', 'k2'] }).passedOver).toEqual([
    {
      id: entry.id,
      sentence:
        'It needs the encryption key k1 (configured keys: k0, k2). Pass that key with ' +
        '--snapshot-decryption-key-file.',
    },
  ]);
});

test('skips snapshots of other lineages and says why', () => {
  const other = buildEntry({ lineage: 'fir', revision: 300 });
  const { candidates, passedOver, ambiguous } = selectCandidates([other, intact], {
    lineage: 'oak',
  });
  expect(candidates).toEqual([intact]);
  expect(ambiguous).toBeNull();
  expect(passedOver).toEqual([
    {
      id: other.id,
      sentence: 'It belongs to lineage fir, which is not an ancestor of lineage oak.',
    },
  ]);
});

test('has no candidate when two lineages are possible', () => {
  const other = buildEntry({ lineage: 'fir', revision: 300 });
  const { candidates, ambiguous } = selectCandidates([other, intact]);
  expect(candidates).toEqual([]);
  expect(ambiguous).toEqual(['fir', 'oak']);
});

describe('a snapshot that cannot be read', () => {
  const unknown = (given: EntryOverrides, more: Partial<UnknownSnapshot> = {}): UnknownSnapshot => {
    const { id } = buildEntry({ suffix: 'ffffff', ...given });
    return { id, isOwn: true, lineage: null, isBroken: false, problem: 'Denied.', ...more };
  };
  const doubts = (one: UnknownSnapshot, given: Partial<CandidatesRequest> = {}) =>
    selectCandidates([intact], { unknown: [one], ...given }).inDoubt;

  test('does not block a restore if its name shows an older revision and time', () => {
    expect(doubts(unknown({ revision: 99, takenAtMs: NOW_MS - 1000 }))).toEqual([]);
  });

  test.each([
    ['by its revision', { revision: 101, takenAtMs: NOW_MS - 1000 }],
    ['by its timestamp', { revision: 99, takenAtMs: NOW_MS + 1000 }],
  ])('is in doubt when it may be newer %s', (_, given) => {
    const one = unknown(given);
    expect(doubts(one)).toEqual([one]);
    expect(doubts({ ...one, lineage: 'oak' }, { lineage: 'oak' })).toHaveLength(1);
    expect(doubts({ ...one, lineage: 'fir' }, { lineage: 'oak' })).toEqual([]);
    expect(doubts({ ...one, lineage: 'fir' })).toHaveLength(1);
    expect(doubts({ ...one, isOwn: false })).toEqual([]);
  });

  test('is also in doubt if it failed a restore test only on an older etcd', () => {
    const proof = { ...buildRestoreTest('failed'), etcdVersion: '3.5.16' };
    const newest = buildEntry({ revision: 101, suffix: 'ffffff', proof });
    const olderEtcd = { etcdVersion: '3.5.16' };
    const before = buildEntry({ revision: 100, ...olderEtcd });
    expect(selectCandidates([newest, before], olderEtcd).inDoubt).toMatchObject([
      { id: newest.id },
    ]);
    expect(selectCandidates([newest, intact]).candidates[0]).toBe(newest);
    const bad = buildEntry({ revision: 101, suffix: 'ffffff', proof: buildRestoreTest('failed') });
    expect(selectCandidates([bad, intact]).candidates[0]).toBe(intact);
  });

  test('is skipped if its metadata is corrupt', () => {
    const one = unknown({ revision: 101 }, { isBroken: true, problem: 'It is not JSON.' });
    const { inDoubt, passedOver } = selectCandidates([intact], { unknown: [one] });
    expect(inDoubt).toEqual([]);
    expect(passedOver).toEqual([{ id: one.id, sentence: 'It is not JSON.' }]);
  });
});
