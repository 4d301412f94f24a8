import type { NodeContext } from '../context.ts';
import { message } from '../messages.ts';
import { blocker, type Finding } from '../preflight/finding.ts';
import { backoffMs } from '../runtime/backoff.ts';
import type { ChangeOutcome } from './effects.ts';

interface ChangeCounter {
  /** The number of this chart's membership changes in a row that were refused or failed. */
  readonly failedChanges: number;
}

export const noFailedChanges: ChangeCounter = { failedChanges: 0 };

export function changeIsDone(_: unknown, outcome: ChangeOutcome): boolean {
  return outcome.kind === 'done';
}

export function changeIsRefused(_: unknown, outcome: ChangeOutcome): boolean {
  return outcome.kind === 'refused';
}

/** The change was refused under S14 for another reason than a pause, such as the hourly cap. */
export function changeIsCapped(_: unknown, outcome: ChangeOutcome): boolean {
  if ('isPaused' in outcome) return false;
  return outcome.kind === 'refused' && outcome.refusal.rule === 'S14';
}

/** Returns why a requested removal waits and what to do, if that may need an operator (S28). */
export function departureBlocker(outcome: ChangeOutcome | null): Finding | null {
  if (outcome?.kind !== 'refused') return null;
  const { rule, sentence, command } = outcome.refusal;
  const cause = `The removal waits (${rule}): ${sentence}.`;
  if (rule === 'S27') return blocker(cause, 'Correct that.');
  return rule === 'S25' && command ? blocker(cause, command) : null;
}

/** Counts the outcome for the requesting chart, and passes it on to the other charts. */
export function recordChange({ failedChanges }: ChangeCounter, outcome: ChangeOutcome) {
  return {
    failedChanges: outcome.kind === 'done' ? 0 : failedChanges + 1,
    send: [message('change.answered', outcome)],
  };
}

export function refusalRetryMs(context: ChangeCounter & Pick<NodeContext, 'settings'>): number {
  return backoffMs(context.failedChanges, [1_000, 10_000], context);
}

/** The pause after the hourly cap on removals has been reached (S14). */
export const capRetryMs = 60_000;
