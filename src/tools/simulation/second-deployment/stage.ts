import type { Checker, Violation } from '../checkers/checker.ts';
import type { CheckerSet } from '../checkers/checker-set.ts';
import type { Client } from '../client.ts';
import type { Coverage } from '../coverage.ts';
import type { FaultSchedule } from '../fault-schedule.ts';
import type { Trace } from '../trace.ts';
import type { ClusterSettings, World } from '../world.ts';

/** A run whose cluster has recovered from its faults, and is ready for a second deployment. */
export interface Stage {
  readonly world: World;
  readonly seed: number;
  readonly draft: ClusterSettings;
  readonly client: Client;
  readonly trace: Trace;
  readonly coverage: Coverage;
  readonly schedule: FaultSchedule;
  readonly checkers: CheckerSet;
  /** The original's safety checkers, which keep running next to a second deployment. */
  readonly safety: readonly Checker[];
}

/**
 * - `not-started`: earlier faults left no way to set it up
 * - `refused`: e2d did not restore the copy
 * - `copied`: the copy ran, and no side restored the other's data
 * - `displaced`: one did, which is a violation unless nothing could show that both ran
 * - `split`: the old volumes and the new cluster both served
 * - `no-split`: only one of them did
 */
export type SecondOutcome =
  'not-started' | 'refused' | 'copied' | 'displaced' | 'split' | 'no-split';

export interface SecondResult {
  readonly outcome: SecondOutcome;
  /** What the operator did, and what e2d refused. */
  readonly log: readonly string[];
  /** The violations that the stage's checkers do not have. */
  readonly violations: readonly Violation[];
}

export const notStarted: SecondResult = { outcome: 'not-started', log: [], violations: [] };

const stepMs = 1_000;

/** Runs the world until a condition holds. Returns false if the time is up first. */
export async function runUntil(
  { time }: World,
  holds: () => boolean,
  withinMs: number,
): Promise<boolean> {
  const deadlineMs = time.nowMs() + withinMs;
  while (!holds()) {
    if (time.nowMs() >= deadlineMs) return false;
    await time.runUntil(time.nowMs() + stepMs);
  }
  return true;
}

export function runFor({ time }: World, forMs: number): Promise<void> {
  return time.runUntil(time.nowMs() + forMs);
}

/** Runs the world until work that needs simulated time has ended. */
export async function runToEnd<T>(world: World, work: Promise<T>): Promise<T> {
  let hasEnded = false;
  const end = () => {
    hasEnded = true;
  };
  work.then(end, end);
  if (await runUntil(world, () => hasEnded, 600_000)) return work;
  throw new Error('A step of the second deployment did not end within ten minutes.');
}
