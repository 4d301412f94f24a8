import { expect, test } from 'vitest';
import { describeConsequences } from '../../../../src/cli/cluster/set-version.ts';

test.each([
  ['3.5.30', '3.7.3', true],
  ['3.6.14', '3.7.3', true],
  ['3.5.30', '3.6.14', false],
  ['3.5.30', '3.7.4', false],
])('the plan from %s to %s mentions a forced Raft snapshot: %s', (from, to, isForced) => {
  expect(describeConsequences(from, to).join().includes('Raft snapshot')).toBe(isForced);
});
