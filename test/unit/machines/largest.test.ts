import { expect, test } from 'vitest';
import { jumpsBeyond, revisionJump } from '../../../machines/backup/stored-lineage.ts';
import { largest } from '../../../machines/largest.ts';

test('the floor is the result unless a number is larger', () => {
  expect([largest([]), largest([3, 4], 7), largest([3, 9, 4], 7)]).toEqual([0, 7, 9]);
});

test('a restore raises the revision above those of 500,000 snapshots', () => {
  const seen = Array.from({ length: 500_000 }, (_, index) => revisionJump + index);
  expect(jumpsBeyond(seen, { revision: 5 })).toEqual({ jumps: 2 });
});
