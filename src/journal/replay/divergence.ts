import { reasonOf } from '../../../machines/runtime/reason.ts';
import type { StepEffect } from '../../../machines/runtime/run-chart.ts';
import type { Entry } from '../entry.ts';

type RecordedEffect = Entry['effects'][number];

/** A difference between a replay and its log. "Expected" is what the log says. */
export interface Divergence {
  readonly seq: number;
  /** On the recording process's monotonic clock. */
  readonly atMs: number;
  readonly expectedState: string;
  /** The state that this version's chart reaches; null when it could not even take the entry in. */
  readonly actualState: string | null;
  /** Empty where the entry could not be taken in. */
  readonly differs: readonly ('state' | 'context' | 'effects')[];
  /** The first effect that differs; null on the side that has none. */
  readonly effect: EffectDifference | null;
  /** The reason why the entry could not be taken in; null when it was. */
  readonly problem: string | null;
}

export interface EffectDifference {
  /** The position among the effects of the entry, from 0. */
  readonly index: number;
  readonly expected: RecordedEffect | null;
  readonly actual: StepEffect | null;
}

/** Describes an effect in a few words, with its reason where it has one. */
export function effectWords(effect: RecordedEffect | StepEffect | null): string {
  if (effect === null) return 'none';
  const reason = reasonOf(effect);
  const because = reason === null ? '' : ` (${reason.rule}: ${reason.sentence})`;
  return effect.kind === 'schedule'
    ? `schedule ${effect.event.type} in ${effect.delayMs} ms`
    : `${effect.kind} ${effect.id}${because}`;
}
