import { expect, test } from 'vitest';
import { faultKinds } from '../../../../src/tools/simulation/faults.ts';
import { coverageGaps } from '../../../simulation/coverage-gaps.ts';
import { checkedWalks } from './coverage-walks.ts';

test.each(Object.entries(checkedWalks))('a walk ends in its state: %s', (_, [walk, state]) => {
  expect(walk().state).toContain(state);
});

test('every state and transition is reached without a seed', () => {
  const { states, transitions } = coverageGaps([]);
  expect([...states, ...transitions], 'See "Coverage" in docs/development/simulation.md.').toEqual(
    [],
  );
});

test('the exceptions alone do not pass the coverage check', () => {
  const gaps = coverageGaps([], []);
  expect(gaps).toMatchObject({ faults: faultKinds, notSimulatedShare: 1 });
  expect(gaps.states).not.toEqual([]);
  expect(gaps.transitions).not.toEqual([]);
});
