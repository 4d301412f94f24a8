import { runOn, words } from '../../../machines/advice/wording.ts';
import type { InspectReport } from '../../../machines/inspect-report.ts';
import { E2dError } from '../../base/errors/e2d-error.ts';
import { isTransientControlError } from '../client/control-client.ts';
import type { RestoreWatch } from './watch.ts';

export interface FollowOptions {
  readonly watch: RestoreWatch;
  readonly ask: (since: number) => Promise<InspectReport>;
  readonly print: (line: string) => void;
  readonly signal: AbortSignal;
  /** How long to follow the restore. The restore itself continues after that. */
  readonly waitMs: number;
  /** Waits between two reports. */
  readonly pause: () => Promise<void>;
  readonly nowMs?: () => number;
}

const unresponsiveAfterMs = 10_000;
/** Stop following after this long without an answer. A service manager restarts e2d sooner. */
const stopFollowingAfterMs = 60_000;
/** The time that a plan's nodes need to notice that it was withdrawn, or to execute it. */
const unknownOutcomeGraceMs = 30_000;

/**
 * Reports the progress of a restore until it completes, and returns the new cluster's report.
 * Throws `E2D_RESTORE_FAILED`, or `E2D_RESTORE_UNFINISHED` if `waitMs` runs out.
 */
export async function followRestore(options: FollowOptions): Promise<InspectReport> {
  const { watch, print, signal, waitMs, pause, nowMs = () => performance.now() } = options;
  const endMs = nowMs() + waitMs;
  let lastResponseMs = nowMs();
  let isUnresponsive = false;
  let lastCertainMs = lastResponseMs;
  /** Why the outcome was unknown in the last answer. Kept because a failed e2d answers no more. */
  let unknownReason: string | null = null;
  for (;;) {
    if (signal.aborted) {
      // If e2d has exited, only its next start shows whether it still has the request.
      throw isUnresponsive
        ? unresponsiveError(watch, unknownReason)
        : followInterruptedError(watch, signal.reason);
    }
    const report = await reportOrNull(options);
    const sinceResponseMs = nowMs() - lastResponseMs;
    if (report === null && sinceResponseMs >= unresponsiveAfterMs && !isUnresponsive) {
      isUnresponsive = true;
      print(
        'The e2d that accepted the request is not responding. It may have exited or be restarting.',
      );
    }
    if (report === null && sinceResponseMs >= stopFollowingAfterMs)
      throw unresponsiveError(watch, unknownReason);
    if (report !== null) {
      lastResponseMs = nowMs();
      isUnresponsive = false;
      const { lines, verdict } = watch.note(report);
      for (const line of lines) print(line);
      if (verdict.kind === 'done') return report;
      if (verdict.kind === 'failed') throw failedError(watch, verdict.message);
      if (verdict.kind === 'blocked') throw blockedError(watch, verdict.message, verdict.command);
      if (verdict.kind === 'superseded') throw supersededError(verdict.by);
      unknownReason = verdict.kind === 'outcomeUnknown' ? verdict.message : null;
      if (unknownReason === null) lastCertainMs = lastResponseMs;
      else if (lastResponseMs - lastCertainMs >= unknownOutcomeGraceMs)
        throw unknownOutcomeError(watch, unknownReason);
    }
    if (nowMs() >= endMs)
      throw report === null
        ? unresponsiveError(watch, unknownReason)
        : unfinishedError(watch, report);
    await pause().catch(() => undefined);
  }
}

async function reportOrNull({ ask, watch, signal }: FollowOptions): Promise<InspectReport | null> {
  try {
    return await ask(watch.seq);
  } catch (problem) {
    if (signal.aborted) return null;
    if (isTransientControlError(problem)) return null;
    throw problem;
  }
}

function failedError({ noun, restorePoints }: RestoreWatch, message: string): E2dError {
  return new E2dError(`The ${noun} failed: ${message}.`, {
    code: 'E2D_RESTORE_FAILED',
    restorePoints,
    remedy:
      'The existing data is unchanged. Run "e2d status", fix the cause, and try again. If the ' +
      'snapshot is damaged, choose an older one from "e2d snapshot list".',
  });
}

function blockedError({ noun }: RestoreWatch, message: string, command: string): E2dError {
  return new E2dError(`The ${noun} cannot continue: ${message.replace(/\.$/, '')}.`, {
    code: 'E2D_RESTORE_UNFINISHED',
    remedy: command,
  });
}

function unknownOutcomeError({ noun }: RestoreWatch, message: string): E2dError {
  return new E2dError(`The outcome of the ${noun} is unknown: ${message}.`, {
    code: 'E2D_RESTORE_UNFINISHED',
    remedy: words`Do not repeat the request until ${{ action: 'command', args: ['status'], on: 'the other nodes' }} shows the outcome.`,
  });
}

/** Returns the error for the losing one of two competing requests to rebuild a cluster. */
function supersededError(by: readonly string[]): E2dError {
  const who = by.length === 0 ? 'another node' : by.join(' or ');
  return new E2dError(
    `This request was not carried out: a request to ${who} rebuilt the cluster first.`,
    {
      code: 'E2D_RESTORE_FAILED',
      remedy:
        `This node joins that cluster, and its old data is moved aside. The receipt on ${who} ` +
        'shows what was kept.',
    },
  );
}

/**
 * Returns the error for an interrupted command. The cluster already has the request, so repeating
 * it could restore the cluster twice.
 */
function followInterruptedError({ kind, noun }: RestoreWatch, cause: unknown): E2dError {
  return new E2dError(`This command was interrupted, but the ${noun} continues in the cluster.`, {
    code: 'E2D_RESTORE_UNFINISHED',
    remedy: `Do not repeat the request. Run "e2d status" to see the progress.${cancelHint(kind)}`,
    cause,
  });
}

function unresponsiveError(watch: RestoreWatch, unknownReason: string | null): E2dError {
  if (unknownReason !== null) return unknownOutcomeError(watch, unknownReason);
  return new E2dError(
    `The ${watch.noun} has not finished: the e2d that accepted the request is not responding.`,
    {
      code: 'E2D_RESTORE_UNFINISHED',
      remedy: words`If it has exited, start it again. ${runOn('any node', 'status')} to see whether the ${watch.noun} continues.`,
    },
  );
}

/** Explains how to cancel a rollback request. Empty for other kinds, which cannot be cancelled. */
function cancelHint(kind: RestoreWatch['kind']): string {
  return kind === 'goBack'
    ? ' To cancel it, run "e2d restore --call-off" before all nodes are ready.'
    : '';
}

function unfinishedError({ kind, noun }: RestoreWatch, { next }: InspectReport): E2dError {
  return new E2dError(`The ${noun} has not finished yet. Next: ${next}.`, {
    code: 'E2D_RESTORE_UNFINISHED',
    remedy:
      'It continues without this command. Run "e2d status" or "e2d inspect" to see the ' +
      `progress.${cancelHint(kind)}`,
  });
}
