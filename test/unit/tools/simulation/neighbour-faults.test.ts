import { expect, test } from 'vitest';
import { inject } from '../../../../src/tools/simulation/faults.ts';
import { runningNeighbourSizes } from '../../../../src/tools/simulation/neighbour.ts';
import { emptyWorld } from './checkers/run-world.ts';

/** In a cluster of three, a wrong `-n` is 5. These strengths select the neighbour's size. */
const strengthOfSize = { 1: 0.01, 5: 0.07 } as const;

test.each([
  { order: ['other-cluster', 'wrong-size'], size: 1, sizes: [1], wrongSize: 5 },
  { order: ['other-cluster', 'wrong-size'], size: 5, sizes: [5], wrongSize: null },
  { order: ['wrong-size', 'other-cluster'], size: 1, sizes: [1], wrongSize: 5 },
  { order: ['wrong-size', 'other-cluster'], size: 5, sizes: [], wrongSize: 5 },
] as const)('a wrong size never matches a neighbour of size $size: $order', async (example) => {
  const { world, pass } = emptyWorld();
  const strength = strengthOfSize[example.size];
  for (const kind of example.order) {
    inject(world, { kind, atMs: 0, forMs: 0, machines: [0], strength });
    await pass(1_000);
  }
  expect(runningNeighbourSizes(world)).toEqual(example.sizes);
  expect(world.machines[0]?.wrongSize).toBe(example.wrongSize);
});
