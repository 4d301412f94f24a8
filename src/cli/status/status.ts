import { setTimeout as pause } from 'node:timers/promises';
import type { StatusReport } from '../../../machines/status-report.ts';
import { systemClock } from '../../base/clock/clock.ts';
import { E2dError } from '../../base/errors/e2d-error.ts';
import { exitCodeOf, healthOf } from '../../node/reports/health.ts';
import { askFullStatus, askMembers, askStatus } from '../client/ask-reports.ts';
import { isTransientControlError } from '../client/control-client.ts';
import { resolveTargetNode } from '../client/target-node.ts';
import type { Invocation } from '../command.ts';
import { isOn, isVerbose, usageError } from '../own-flags.ts';
import { presentError } from '../present-error.ts';
import { renderComparison, renderVerdict } from './compare.ts';
import { renderHealth, renderProgress, renderStatus, renderVerboseStatus } from './render.ts';
import { watchCluster } from './watch-cluster.ts';

/** The node waits for each member that does not answer. */
const comparisonTimeoutMs = 15_000;
const waitMs = { atMost: 300_000, betweenChecks: 500 };

export async function run(invocation: Invocation): Promise<number> {
  let exit: number | undefined;
  try {
    exit = await showStatus(invocation);
    return exit;
  } finally {
    // A probe that passes has no reason to read this machine's units and manifests.
    if (exit !== exitCodeOf.well || !isOn('check', invocation)) {
      const { unfinishedRestoreWarnings } = await import(
        '../../cluster/unmanaged-restore/unfinished.ts'
      );
      for (const warning of await unfinishedRestoreWarnings())
        invocation.terminal.err(`Warning: ${warning}\n`);
    }
  }
}

async function showStatus(invocation: Invocation): Promise<number> {
  const checkFlags = ['check', 'wait', 'cluster', 'watch'].filter((name) => isOn(name, invocation));
  if (checkFlags.length === 0) {
    const { node, timeoutMs } = await resolveTargetNode(invocation);
    const ask = isVerbose(invocation) ? askFullStatus : askStatus;
    const render = isVerbose(invocation) ? renderVerboseStatus : renderStatus;
    show(await ask(node, { timeoutMs }), invocation, render);
    return 0;
  }
  const isClusterCheck = checkFlags.includes('cluster') || checkFlags.includes('watch');
  if (isClusterCheck && checkFlags.includes('wait')) {
    const flags = checkFlags.map((name) => `--${name}`).join(' and ');
    throw usageError(`${flags} cannot be used together.`, invocation);
  }
  try {
    if (isOn('watch', invocation)) return await watchCluster(invocation);
    return await (isClusterCheck ? compare(invocation) : checkHealth(invocation));
  } catch (problem) {
    // Exit code 1 tells a probe that the node serves, but this node could not even be queried.
    if (problem instanceof E2dError && problem.exit !== 1) throw problem;
    invocation.terminal.err(presentError(problem, { verbose: isVerbose(invocation) }));
    return exitCodeOf.down;
  }
}

async function compare(invocation: Invocation): Promise<number> {
  const { node, timeoutMs } = await resolveTargetNode(invocation);
  const comparison = await askMembers(node, {
    timeoutMs: Math.max(timeoutMs, comparisonTimeoutMs),
  });
  const isJson = isOn('json', invocation);
  const render = isOn('check', invocation) ? renderVerdict : renderComparison;
  const text = isJson ? JSON.stringify(comparison, null, 2) : render(comparison);
  invocation.terminal.out(`${text.trimEnd()}\n`);
  // If no member knows a leader, the cluster has no quorum.
  if (comparison.members.every(({ leader }) => leader === null)) return exitCodeOf.down;
  return comparison.differences.length === 0 ? exitCodeOf.well : exitCodeOf.degraded;
}

/** Implements `--check` and `--wait`. */
async function checkHealth(invocation: Invocation): Promise<number> {
  const { flags, terminal } = invocation;
  const { node, timeoutMs } = await resolveTargetNode(invocation);
  const isWait = isOn('wait', invocation);
  const isLimited = flags.given.some(({ option }) => option === 'timeout');
  const untilMs = systemClock.nowMs() + (isLimited ? timeoutMs : waitMs.atMost);
  let lastStage: string | null = null;
  for (;;) {
    const found = await askStatus(node, { timeoutMs }).catch(expectTransient);
    const exit = found instanceof E2dError ? exitCodeOf.down : exitCodeOf[healthOf(found)];
    if (exit === exitCodeOf.well || !isWait || systemClock.nowMs() >= untilMs) {
      if (found instanceof E2dError) terminal.err(presentError(found, { verbose: false }));
      else show(found, invocation, renderHealth);
      return exit;
    }
    const progress = found instanceof E2dError ? found.message : renderProgress(found);
    const stage = stageOf(found);
    if (stage !== lastStage) terminal.err(`Waiting: ${progress}\n`);
    lastStage = stage;
    await pause(waitMs.betweenChecks);
  }
}

/** Changes when the reason to wait does. The messages also change with every age in them. */
function stageOf(found: StatusReport | E2dError): string {
  if (found instanceof E2dError) return found.code;
  const backup = found.backupOnly && found.verdicts?.backup?.state;
  return [healthOf(found), found.waitingFor?.rule, found.needsOperator, backup].join();
}

/** A node that does not answer yet may be about to start. */
function expectTransient(problem: unknown): E2dError {
  if (isTransientControlError(problem)) return problem;
  throw problem;
}

function show(
  report: StatusReport,
  invocation: Invocation,
  render: (report: StatusReport) => string,
): void {
  const text = isOn('json', invocation) ? `${JSON.stringify(report, null, 2)}\n` : render(report);
  invocation.terminal.out(text, 'styled');
}
