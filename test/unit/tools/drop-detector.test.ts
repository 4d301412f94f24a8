import { expect, test } from 'vitest';
import { DropDetector } from '../../../bench/production-day/drop-detector.ts';

test('a failed write was dropped only if a later one overtook it under a new leader', () => {
  const member = new DropDetector();
  member.begin().acknowledge(2);
  const [earlier, failed] = [member.begin(), member.begin()];
  earlier.acknowledge(3);
  expect(failed.wasDropped(), 'it may only be slow').toBe(false);
  const withoutLeaderChange = member.begin();
  member.begin().acknowledge(3);
  expect([failed.wasDropped(), withoutLeaderChange.wasDropped()]).toEqual([true, false]);
});
