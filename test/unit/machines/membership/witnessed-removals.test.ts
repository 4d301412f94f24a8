import { expect, test } from 'vitest';
import { memberHash } from '../../../../machines/member-hashes.ts';
import {
  removalMarksOf,
  witnessRemovals,
} from '../../../../machines/membership/witnessed-removals.ts';
import { member, peerUrlOf } from '../../../support/builders.ts';

const members = [member('a'), member('b'), member('c', { learner: true })];
const before = { clusterId: 'c1', members, atMs: 0, isFull: false };
const after = { ...before, members: [member('a')], atMs: 1_000 };
const first = witnessRemovals(undefined, before);

test('S14: a voter that leaves a full database is announced for an hour', () => {
  const witness = witnessRemovals(witnessRemovals(first, { ...after, isFull: true }), after);
  const removalMarks = [memberHash('mb', peerUrlOf('b'))];
  expect(removalMarksOf(witness, 3_599_999)).toEqual({ removalMarks });
  expect(removalMarksOf(witness, 3_600_000)).toEqual({});
});

test('a removal that etcd can record is not announced, and neither is a new cluster', () => {
  for (const now of [after, { ...after, clusterId: 'c2', isFull: true }])
    expect(removalMarksOf(witnessRemovals(first, now), 1_000)).toEqual({});
});
