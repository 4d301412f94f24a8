import { setTimeout as pause } from 'node:timers/promises';
import type { StatusReport } from '../../../machines/status-report.ts';
import { systemClock } from '../../clock/clock.ts';
import { E2dError } from '../../errors/e2d-error.ts';
import { exitOf, healthOf } from '../../node/reports/health.ts';
import { askMembers, askStatus } from '../client/ask-reports.ts';
import { askedNode } from '../client/asked-node.ts';
import { mayAnswerLater } from '../client/control-client.ts';
import type { Invocation } from '../command.ts';
import { isOn, isVerbose, usageError } from '../own-flags.ts';
import { presentError } from '../present-error.ts';
import { renderComparison, renderVerdict } from './compare.ts';
import { renderHealth, renderProgress, renderStatus, renderVerboseStatus } from './render.ts';
import { watchCluster } from './watch-cluster.ts';

/** The comparison is slow, because every member hashes its keys. */
const comparisonMs = 15_000;
const waitMs = { atMost: 300_000, betweenChecks: 500 };

export async function run(invocation: Invocation): Promise<number> {
  const judging = ['check', 'wait', 'cluster', 'watch'].filter((name) => isOn(name, invocation));
  if (judging.length === 0) {
    const { node, timeoutMs } = await askedNode(invocation);
    const render = isVerbose(invocation) ? renderVerboseStatus : renderStatus;
    show(await askStatus(node, { timeoutMs }), invocation, render);
    return 0;
  }
  const isOfCluster = judging.includes('cluster') || judging.includes('watch');
  if (isOfCluster && judging.includes('wait')) {
    const flags = judging.map((name) => `--${name}`).join(' and ');
    throw usageError(`${flags} cannot be used together.`, invocation);
  }
  try {
    if (isOn('watch', invocation)) return await watchCluster(invocation);
    return await (isOfCluster ? compare(invocation) : judge(invocation));
  } catch (problem) {
    // Exit code 1 tells a probe that the node serves, but this node could not even be queried.
    if (problem instanceof E2dError && problem.exit !== 1) throw problem;
    invocation.terminal.err(presentError(problem, { verbose: isVerbose(invocation) }));
    return exitOf.down;
  }
}

async function compare(invocation: Invocation): Promise<number> {
  const { node, timeoutMs } = await askedNode(invocation);
  const comparison = await askMembers(node, { timeoutMs: Math.max(timeoutMs, comparisonMs) });
  const isJson = isOn('json', invocation);
  const render = isOn('check', invocation) ? renderVerdict : renderComparison;
  const text = isJson ? JSON.stringify(comparison, null, 2) : render(comparison);
  invocation.terminal.out(`${text.trimEnd()}\n`);
  // If no member knows a leader, the cluster has no quorum.
  if (comparison.members.every(({ leader }) => leader === null)) return exitOf.down;
  return comparison.differences.length === 0 ? exitOf.well : exitOf.degraded;
}

/** Implements `--check` and `--wait`. */
async function judge(invocation: Invocation): Promise<number> {
  const { flags, terminal } = invocation;
  const { node, timeoutMs } = await askedNode(invocation);
  const isWait = isOn('wait', invocation);
  const isLimited = flags.given.some(({ option }) => option === 'timeout');
  const untilMs = systemClock.nowMs() + (isLimited ? timeoutMs : waitMs.atMost);
  let told: number | null = null;
  for (;;) {
    const found = await askStatus(node, { timeoutMs }).catch(noAnswer);
    const exit = found instanceof E2dError ? exitOf.down : exitOf[healthOf(found)];
    if (exit === exitOf.well || !isWait || systemClock.nowMs() >= untilMs) {
      if (found instanceof E2dError) terminal.err(presentError(found, { verbose: false }));
      else show(found, invocation, renderHealth);
      return exit;
    }
    // Print progress at the start, and whenever the health changes.
    const progress = found instanceof E2dError ? found.message : renderProgress(found);
    if (exit !== told) terminal.err(`Waiting: ${progress}\n`);
    told = exit;
    await pause(waitMs.betweenChecks);
  }
}

/** A node that does not answer yet may be about to start. */
function noAnswer(problem: unknown): E2dError {
  if (mayAnswerLater(problem)) return problem;
  throw problem;
}

function show(
  report: StatusReport,
  invocation: Invocation,
  render: (report: StatusReport) => string,
): void {
  const text = isOn('json', invocation) ? `${JSON.stringify(report, null, 2)}\n` : render(report);
  invocation.terminal.out(text);
}
