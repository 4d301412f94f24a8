import { type AnyScenario, drawAny, type Run, runAny } from './any-scenario.ts';
import { pairsNamed } from './pairs/pairs.ts';
import { runPair } from './pairs/run-pair.ts';
import type { ScenarioResult } from './run-scenario.ts';
import { type ShrinkResult, shrink } from './shrink.ts';

/** One run of a campaign: a seed, or the pair with this name. */
export type Job = { readonly seed: number; readonly shrinks: boolean } & (
  | { readonly isBackup: boolean }
  | { readonly pair: string }
);

export interface JobResult {
  readonly result: ScenarioResult;
  /** Set if the job failed, and asked for shrinking. */
  readonly shrunk?: ShrinkResult<AnyScenario>;
}

export async function runJob(job: Job): Promise<JobResult> {
  const { scenario, result } = await runOnce(job);
  if (!job.shrinks || result.verdict === 'passed') return { result };
  return { result, shrunk: await shrink(scenario, result) };
}

async function runOnce(job: Job): Promise<Run> {
  if ('isBackup' in job) {
    const scenario = drawAny(job.seed, job);
    return { scenario, result: await runAny(scenario) };
  }
  const [pair] = pairsNamed(job.pair);
  if (pair === undefined) throw new Error(`There is no pair ${job.pair}.`);
  return runPair(pair, job.seed);
}
