import { expect, test } from 'vitest';
import {
  compareDataHashes,
  isSuspect,
  matchesMajorityHash,
} from '../../../../machines/membership/compare-data-hashes.ts';

test.each([
  [[7], { kind: 'same' }],
  [[7, 7, 7], { kind: 'same' }],
  [[7, 7, null], { kind: 'unknown' }],
  [[7, null, null], { kind: 'unknown' }],
  [[null, null, null], { kind: 'unknown' }],
  [[7, 8, 7], { kind: 'differing', names: ['n2'] }],
  [[7, 8, 7, 9, 7], { kind: 'differing', names: ['n2', 'n4'] }],
  [[7, 8, null, 7, 7], { kind: 'differing', names: ['n2'] }],
  [[7, 8], { kind: 'disputed' }],
  [[7, 8, null], { kind: 'disputed' }],
  [[7, 8, 9], { kind: 'disputed' }],
  [[7, 7, 8, 8, 9], { kind: 'disputed' }],
  // Two of five are not a majority, even though no other hash is shared by two members.
  [[7, 7, 8, null, null], { kind: 'disputed' }],
])('hashes %j: %j', (hashes, verdict) => {
  expect(compareDataHashes(hashes.map((hash, at) => ({ name: `n${at + 1}`, hash })))).toEqual(
    verdict,
  );
});

test.each([
  ['that differs from the majority', [8, 7, 7], true],
  ['that cannot be hashed while the others agree', [null, 7, 7], true],
  ['without any majority', [8, 7], true],
  ['that matches the majority', [7, 8, 7], false],
  ['that matches all members', [7, 7, 7], false],
  ['that differs from the only other known hash', [8, 7, null], true],
  ['that cannot be compared', [7, null, null], false],
])('decides whether data is suspect: data %s', (_, hashes, expected) => {
  expect(
    isSuspect(
      'n1',
      hashes.map((hash, at) => ({ name: `n${at + 1}`, hash })),
    ),
  ).toBe(expected);
});

test.each([
  ['all have', [7, 7, 7], true],
  ['most members have', [7, 7, null], true],
  ['no other member has reported on', [7, null, null], false],
  ['differs from most members', [8, 7, 7], false],
  ['cannot be hashed', [null, 7, 7], false],
  ['one of two members has', [7, 8], false],
])('decides whether data matches the majority: data that %s', (_, hashes, expected) => {
  const members = hashes.map((hash, at) => ({ name: `n${at + 1}`, hash }));
  expect(matchesMajorityHash('n1', members)).toBe(expected);
});
