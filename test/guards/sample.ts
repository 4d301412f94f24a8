import { createHash } from 'node:crypto';
import type { Guard } from './guard.ts';

/** Draws `count` different guards. The same seed always draws the same ones. */
export function drawSample(guards: readonly Guard[], count: number, seed: string): Guard[] {
  return guards
    .map((guard) => ({ guard, rank: createHash('sha256').update(`${seed} ${guard.id}`).digest() }))
    .sort((a, b) => a.rank.compare(b.rank))
    .slice(0, count)
    .map(({ guard }) => guard);
}
