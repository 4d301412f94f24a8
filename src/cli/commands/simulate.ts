import { access, constants, writeFile } from 'node:fs/promises';
import { dirname } from 'node:path';
import { didYouMean } from '../../base/config/suggest.ts';
import { E2dError, textOf } from '../../base/errors/e2d-error.ts';
import { drawAny, type Run, runAny } from '../../tools/simulation/any-scenario.ts';
import { runCampaign } from '../../tools/simulation/campaign.ts';
import { renderCoveragePage } from '../../tools/simulation/coverage-page.ts';
import type { Job, JobResult } from '../../tools/simulation/job.ts';
import { pairsNamed, wordsOf } from '../../tools/simulation/pairs/pairs.ts';
import { runPair } from '../../tools/simulation/pairs/run-pair.ts';
import {
  failureLines,
  remedyLines,
  scenarioLines,
  shrunkLines,
  titleOf,
} from '../../tools/simulation/report-failure.ts';
import type { ScenarioResult } from '../../tools/simulation/run-scenario.ts';
import { shrink } from '../../tools/simulation/shrink.ts';
import type { Invocation } from '../command.ts';
import { countOf } from '../output/amounts.ts';
import { clearLine } from '../output/byte-progress.ts';
import { commandFlag, isOn, refuseBadFlags, usageError } from '../own-flags.ts';
import { untilStopped } from '../session.ts';
import { CampaignSummary, outcomeTexts, withoutSamples } from './campaign-summary.ts';
import { SeedProgress } from './seed-progress.ts';

export async function run(invocation: Invocation): Promise<number> {
  refuseBadFlags(invocation);
  const seed = commandFlag('seed', invocation) as number | undefined;
  const selection = commandFlag('pairs', invocation) as string | undefined;
  if (selection !== undefined) return runPairs(selection, seed ?? 1, invocation);
  const isBackup = isOn('backup', invocation);
  if (seed !== undefined) {
    warnIfGiven(['seeds', 'from', 'coverage'], 'with --seed', invocation);
    const scenario = drawAny(seed, { isBackup });
    printFaults(`seed ${seed}`, scenario, invocation);
    return reportOne({ scenario, result: await runAny(scenario) }, invocation);
  }
  const length = commandFlag('seeds', invocation) as number;
  const from = commandFlag('from', invocation) as number;
  const shrinks = isOn('shrink', invocation);
  const jobs = Array.from({ length }, (_, at) => ({ seed: from + at, isBackup, shrinks }));
  return runMany({ jobs, unit: 'seed', flags: isBackup ? '--backup ' : '' }, invocation);
}

async function runPairs(selection: string, seed: number, invocation: Invocation): Promise<number> {
  warnIfGiven(['backup'], 'with --pairs', invocation);
  const pairs = pairsNamed(selection);
  const [first, second] = pairs;
  if (first === undefined) {
    throw usageError(`--pairs "${selection}" matches no pair.${pairsHint(selection)}`, invocation);
  }
  if (second === undefined) {
    warnIfGiven(['seeds', 'from', 'coverage'], 'with a single pair', invocation);
    const finished = await runPair(first, seed);
    printFaults(first.name, finished.scenario, invocation);
    return reportOne(finished, invocation);
  }
  const from = commandFlag('from', invocation) as number;
  if (from < 1 || from > pairs.length) {
    throw usageError(`--from must be from 1 to ${pairs.length} for these pairs.`, invocation);
  }
  const count = isGiven('seeds', invocation)
    ? (commandFlag('seeds', invocation) as number)
    : pairs.length;
  const jobs = pairs
    .slice(from - 1, from - 1 + count)
    .map(({ name }) => ({ pair: name, seed, shrinks: true }));
  return runMany({ jobs, unit: 'pair', flags: `--pairs ${selection} --seed ${seed} ` }, invocation);
}

function pairsHint(selection: string): string {
  const known = new Set(pairsNamed('all').flatMap(({ name }) => wordsOf(name)));
  const unknown = wordsOf(selection).find((word) => !known.has(word));
  if (unknown === undefined) return ' A pair has two faults, and not every setup has every fault.';
  return (
    didYouMean(unknown, known) ||
    ' Pass all, or a name such as three:disk-full+store-down. ' +
      `Names consist of: ${[...known].sort().join(', ')}.`
  );
}

function isGiven(name: string, { flags }: Invocation): boolean {
  return flags.given.some(({ option }) => option === name);
}

/** Earlier releases accepted such combinations, so they are not refused. */
function warnIfGiven(names: readonly string[], when: string, invocation: Invocation) {
  for (const name of names.filter((one) => isGiven(one, invocation))) {
    invocation.terminal.err(`Warning: --${name} has no effect ${when}.\n`);
  }
}

function printFaults(name: string, scenario: Run['scenario'], invocation: Invocation): void {
  if (isOn('json', invocation)) return;
  const heading = `Faults of ${name} (start, length, kind, strength, machines drawn):`;
  invocation.terminal.out([heading, ...scenarioLines(scenario), ''].join('\n'));
}

async function reportOne({ scenario, result }: Run, invocation: Invocation): Promise<number> {
  const { terminal } = invocation;
  const isJson = isOn('json', invocation);
  const hasPassed = result.verdict === 'passed';
  if (isJson) {
    const plain = { ...result, coverage: withoutSamples(result.coverage) };
    terminal.out(`${JSON.stringify(plain, null, 2)}\n`);
  } else terminal.out(`${(hasPassed ? passedLines(result) : failureLines(result)).join('\n')}\n`);
  if (hasPassed) return 0;
  if (!result.pair && !isOn('shrink', invocation)) return 1;
  const shrunk = await shrink(scenario, result, {
    onRun: (left) => {
      if (terminal.errIsTerminal) terminal.err(`\r${left} faults left `, 'styled');
    },
  });
  if (terminal.errIsTerminal) terminal.err(clearLine, 'styled');
  const report = `${shrunkLines(shrunk).join('\n')}\n`;
  if (isJson) terminal.err(report);
  else terminal.out(report);
  return 1;
}

function passedLines(result: ScenarioResult): readonly string[] {
  const { size, traceHash, steps, acknowledged, outcome, knownRisks, pair } = result;
  const counts = `${countOf(size, 'node')}, ${steps} steps, ${acknowledged} writes acknowledged`;
  return [
    ...remedyLines(result),
    ...knownRisks.map((risk) => `Known risk: ${risk}`),
    ...(pair?.missed ?? []).map((kind) => `The fault ${kind} had no effect.`),
    `${titleOf(result)} passed: ${counts}; ${outcomeTexts[outcome]} (trace ${traceHash}).`,
  ];
}

interface Campaign {
  readonly jobs: readonly Job[];
  readonly unit: 'seed' | 'pair';
  /** The flags that select these jobs, except for their range. */
  readonly flags: string;
}

function runMany(campaign: Campaign, invocation: Invocation): Promise<number> {
  return untilStopped(invocation.command, (signal) => runJobs(campaign, invocation, signal));
}

async function runJobs(
  { jobs, unit, flags }: Campaign,
  invocation: Invocation,
  signal: AbortSignal,
): Promise<number> {
  const { terminal } = invocation;
  const count = jobs.length;
  const from = commandFlag('from', invocation) as number;
  const coverageFile = commandFlag('coverage', invocation) as string | undefined;
  if (coverageFile !== undefined) await refuseUnwritable(coverageFile, invocation);
  const summary = new CampaignSummary(unit);
  const progress = new SeedProgress({ total: count, unit }, terminal);
  const startedMs = performance.now();
  const onResult = ({ result, shrunk }: JobResult) => {
    summary.add(result);
    if (result.verdict === 'passed') progress.add(null);
    else progress.add([...failureLines(result), ...(shrunk ? shrunkLines(shrunk) : [])]);
  };
  await runCampaign({ jobs, onResult, signal }).finally(() => progress.clear());
  if (isOn('json', invocation)) terminal.out(`${JSON.stringify(summary.json(), null, 2)}\n`);
  else terminal.out(summary.text(performance.now() - startedMs));
  const figures = summary.figures();
  const done = figures.seeds;
  if (coverageFile !== undefined) {
    const command = `npm run simulate -- ${flags}--seeds ${done} --from ${from} --coverage ${coverageFile}`;
    await writeFile(coverageFile, renderCoveragePage(figures, command));
  }
  if (done === count) return summary.failed > 0 ? 1 : 0;
  throw new E2dError(`The simulation was interrupted after ${done} of ${count} ${unit}s.`, {
    code: 'E2D_INTERRUPTED',
    remedy: `To run the rest, pass --from ${from + done} --seeds ${count - done}.`,
  });
}

async function refuseUnwritable(file: string, invocation: Invocation): Promise<void> {
  await access(dirname(file), constants.W_OK).catch((error: unknown) => {
    throw usageError(`--coverage cannot be written: ${textOf(error)}.`, invocation);
  });
}
