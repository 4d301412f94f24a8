import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { startTimeOf } from '../../src/tools/playground/processes.ts';
import {
  type Attempt,
  chooseSeeds,
  livePidOf,
  nameOf,
  readAttempts,
  saveAttempt,
} from './attempts.ts';
import { runScript } from './run-script.ts';
import { countsLine, type Step } from './steps.ts';

export interface Candidate {
  readonly project: string;
  /** The directory of the records, the logs and the report. */
  readonly directory: string;
  readonly commit: string;
  readonly signal: AbortSignal;
}

type Verdict = Pick<Attempt, 'outcome' | 'details'>;

/** This limit only stops a hang. */
const maxHours = 5;

export function git(project: string, ...args: readonly string[]): string {
  return execFileSync('git', args, { cwd: project, encoding: 'utf8' }).trimEnd();
}

/** Returns how the working tree differs from the candidate, or null if it does not. */
export function differenceFrom({ project, commit }: Candidate): string | null {
  if (git(project, 'rev-parse', 'HEAD') !== commit) return 'another commit is checked out';
  const changes = git(project, 'status', '--porcelain', '--untracked-files=normal');
  if (changes === '') return null;
  const paths = changes.split('\n').map((line) => line.slice(3));
  return `there are uncommitted changes in ${paths.slice(0, 5).join(', ')}`;
}

/** Records the attempt before it starts, so that its seeds count as used even after a kill. */
export async function runStep(step: Step, candidate: Candidate): Promise<Attempt> {
  const { project, directory, commit } = candidate;
  const attempts = readAttempts(directory);
  const other = attempts.find((one) => one.step === step.name && one.outcome === 'running');
  if (other) throw new Error(`Process ${livePidOf(other)} is already running ${step.name}.`);
  const nowMs = Date.now();
  const started: Attempt = {
    step: step.name,
    commit,
    startedAt: new Date(nowMs).toISOString(),
    runner: { pid: process.pid, startTime: startTimeOf(process.pid) },
    outcome: 'running',
    seeds: chooseSeeds(step, { attempts, commit, nowMs }),
  };
  saveAttempt(directory, started);
  const log = join(directory, `${nameOf(started)}.log`);
  console.log(`\n# ${step.name}: the log is ${log}`);
  const hang = new AbortController();
  const timer = setTimeout(() => hang.abort(), maxHours * 3_600_000).unref();
  const signal = AbortSignal.any([candidate.signal, hang.signal]);
  const env = environmentFor(started);
  const onSpawn = (pid: number) =>
    saveAttempt(directory, { ...started, script: { pid, startTime: startTimeOf(pid) } });
  const code = await runScript(step.script, { cwd: project, env, log, signal, onSpawn });
  clearTimeout(timer);

  let verdict = judge(step, code, readFileSync(log, 'utf8'));
  const difference = differenceFrom(candidate);
  if (hang.signal.aborted) verdict = { outcome: 'failed', details: `ran for ${maxHours} hours` };
  else if (signal.aborted) verdict = { outcome: 'interrupted' };
  else if (difference !== null) verdict = { outcome: 'failed', details: `Invalid: ${difference}` };
  const finished = { ...started, ...verdict, seconds: Math.round((Date.now() - nowMs) / 1000) };
  saveAttempt(directory, finished);
  return finished;
}

function environmentFor({ seeds }: Attempt): NodeJS.ProcessEnv {
  return {
    ...process.env,
    // These would make the tests run something other than the candidate.
    E2D_BIN: undefined,
    E2D_ETCD_BIN_DIR: undefined,
    // "npm run --silent" passes this on, and the tests read npm's output.
    npm_config_loglevel: undefined,
    E2D_ETCD_RELEASES_URL: 'http://127.0.0.1:1',
    FIRST_SEED: seeds?.first.toString(),
    SEED_COUNT: seeds?.count.toString(),
  };
}

export function judge(step: Step, code: number | null, output: string): Verdict {
  const summary = output.split('\n').findLast((line) => step.summary.test(line));
  const failed = (reason: string): Verdict => ({
    outcome: 'failed',
    details: summary === undefined ? reason : `${summary} (${reason})`,
  });
  const isTolerated = code === 1 && summary !== undefined && step.tolerates?.(summary);
  if (code !== 0 && !isTolerated) return failed(code === null ? 'killed' : `exit code ${code}`);
  if (summary === undefined) return failed('it printed no summary');
  const counts = countsLine.exec(summary);
  if (counts !== null && (counts[1] === '0' || counts[2] !== '0' || counts[3] !== '0')) {
    return failed('every test must run and pass');
  }
  return { outcome: 'passed', details: summary };
}
