import type { ErrorInfo } from '../../../machines/facts.ts';
import type { InspectedStep } from '../../../machines/inspect-report.ts';
import type { StatusReport } from '../../../machines/status-report.ts';

// Releases before 0.3.0 send only a sentence where later ones also send a field. These are their
// words, so they must not follow a change of today's messages.

/** Stands in for `nextAction` of a status report. */
export function nextActionOfOlderNode({ next, warnings }: StatusReport): string | null {
  if (next === 'nothing to do' || next.startsWith('an operator should check the warning')) {
    return null;
  }
  const quoted = warnings.map((warning) => `: ${warning}`).find((end) => next.endsWith(end));
  return quoted === undefined ? next : next.slice(0, -quoted.length);
}

/** Stands in for `cause` of a step. */
export function causeOfOlderNode(step: InspectedStep): Omit<ErrorInfo, 'code'> | null {
  if (step.event.startsWith('xstate.error.actor.')) {
    return { message: step.summary.replace(/^\S+ failed: /, '') };
  }
  const withdrawal = step.effects.find(({ id }) => id === 'withdrawProposal')?.reason;
  return withdrawal
    ? { message: withdrawal.sentence.replace(/^.*? cannot be restored: /, '') }
    : null;
}

/** Stands in for `mayPass` of a refused restore request. */
export function mayPassOnOlderNode(refusal: string): boolean {
  return (
    refusal === 'this node is not yet a voter in a cluster with quorum' ||
    refusal.endsWith('a rollback needs all of them')
  );
}

/** Stands in for `isUnknownMethod` of an error response. */
export function isUnknownToOlderNode(message: string): boolean {
  return message.includes('knows no method');
}

/** An older node tells a viewer that every unknown method needs the operator role. */
export function isDeniedByOlderNode(message: string): boolean {
  return message.includes('takes the role of an operator');
}

/** Releases before 0.5.0 say only in words that a command is for other nodes. */
const commandForOthers =
  /"e2d [^"\n]*"(?= (?:there|on)\b)|(?<=top e2d on [^"\n]{1,500}, run |on every node, stop e2d, run )"e2d reset"/g;

/** Quotes them as a step with `on` is rendered, so that none gets the flags of the queried node. */
export function adviceOfOlderNode(text: string): string {
  return text.replace(commandForOthers, (quoted) => `\`${quoted.slice(1, -1)}\``);
}

/** The same as a reviver for responses. `why` is the user's reason for a pause. */
export function markCommandsOfOlderNode(key: string, value: unknown): unknown {
  const hasCommand = typeof value === 'string' && key !== 'why' && value.includes('"e2d ');
  return hasCommand ? adviceOfOlderNode(value) : value;
}
