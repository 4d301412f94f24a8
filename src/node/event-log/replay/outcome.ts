import type { Decision } from '../../../../machines/lifecycle/decision.ts';
import type { StepEffect } from '../../../../machines/runtime/run-chart.ts';
import type { Step } from '../../../../machines/runtime/step.ts';
import { statePath } from '../../../../machines/state-path.ts';

/** The state, decision and effects of a node at one moment, to compare two configurations. */
export interface Outcome {
  readonly state: string;
  readonly decision: Decision | null;
  readonly effects: readonly StepEffect[];
}

export function outcomeOf({ snapshot, effects }: Pick<Step, 'snapshot' | 'effects'>): Outcome {
  return { state: statePath(snapshot.value), decision: snapshot.context.decision, effects };
}

/**
 * Checks whether two outcomes have the same state, decision and effects. Messages, timeouts and the
 * settings passed to an effect are ignored, because they vary with the configuration.
 */
export function isSameOutcome(a: Outcome, b: Outcome): boolean {
  if (a.state !== b.state || a.effects.length !== b.effects.length) return false;
  return (
    decisionKey(a.decision) === decisionKey(b.decision) &&
    a.effects.every((effect, index) => effectKey(effect) === effectKey(b.effects[index]))
  );
}

function decisionKey(decision: Decision | null): string {
  if (decision === null) return '';
  const { kind, rule } = decision;
  const action = kind === 'act' ? `${decision.path} ${decision.moveAside ?? ''}` : '';
  return `${kind} ${rule} ${action}`;
}

const settingsFields = new Set(['policy', 'requiredSize', 'graceMs', 'sentence']);

function effectKey(effect: StepEffect | undefined): string {
  if (effect?.kind !== 'start') return `${effect?.kind} ${effect?.id}`;
  const input = JSON.stringify(effect.input, (key, value) =>
    settingsFields.has(key) ? undefined : value,
  );
  return `start ${effect.id} ${effect.src} ${input}`;
}
