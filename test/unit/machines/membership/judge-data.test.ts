import { expect, test } from 'vitest';
import {
  isSuspect,
  judgeData,
  matchesMajorityHash,
} from '../../../../machines/membership/judge-data.ts';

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
  expect(judgeData(hashes.map((hash, at) => ({ name: `n${at + 1}`, hash })))).toEqual(verdict);
});

test.each([
  ['that differs from most', [8, 7, 7], true],
  ['that cannot be had while the others agree', [null, 7, 7], true],
  ['while nobody has a majority', [8, 7], true],
  ['of the majority', [7, 8, 7], false],
  ['of all', [7, 7, 7], false],
  ['that no majority speaks against', [8, 7, null], true],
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
  ['most have', [7, 7, null], true],
  ['nobody else has told', [7, null, null], false],
  ['most have otherwise', [8, 7, 7], false],
  ['cannot be had', [null, 7, 7], false],
  ['one of two has', [7, 8], false],
])('decides whether data matches the majority: data that %s', (_, hashes, expected) => {
  const members = hashes.map((hash, at) => ({ name: `n${at + 1}`, hash }));
  expect(matchesMajorityHash('n1', members)).toBe(expected);
});
