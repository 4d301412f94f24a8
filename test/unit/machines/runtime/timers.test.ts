import { expect, test } from 'vitest';
import type { AnyStateNode } from 'xstate';
import { charts } from '../../../../machines/index.ts';
import { nextStep } from '../../../../machines/runtime/step.ts';
import { settledVoter } from '../../../support/chart-run.ts';

/**
 * Returns the delays of a state and its descendants, and collects any that can run twice at once.
 */
function delaysIn(state: AnyStateNode, clashes: string[]): readonly string[] {
  const below = Object.values(state.states).flatMap((child) => delaysIn(child, clashes));
  const together = [
    ...Object.keys(state.config.after ?? {}),
    ...(state.type === 'parallel' ? below : new Set(below)),
  ];
  clashes.push(...together.filter((name, index) => together.indexOf(name) !== index));
  return [...new Set(together)];
}

test('states that can be active together do not share a delay name', () => {
  const clashes: string[] = [];
  const names = Object.values(charts).flatMap(({ root }) => delaysIn(root, clashes));
  expect(names).toContain('restartBackoff');
  expect(clashes).toEqual([]);
});

test('a timer that no state waits for is ignored', () => {
  const { snapshot } = settledVoter();
  const step = nextStep(snapshot, { type: 'timer.restartBackoff' });
  expect([step.snapshot.value, step.effects]).toEqual([snapshot.value, []]);
});
