import { availableParallelism, loadavg } from 'node:os';

const maxAddedMs = 120_000;

/**
 * Converts a deadline for an idle machine into one for the current load. With four runnable threads
 * on each core, everything takes four times as long, and that is not a hang.
 */
export function underLoad(idleMs: number): number {
  const [runnable = 0] = loadavg();
  const slowdown = Math.max(1, runnable / availableParallelism());
  return Math.round(Math.min(idleMs * slowdown, idleMs + maxAddedMs));
}
