import { plainEventType, plainName } from '../../../../machines/plain-names.ts';
import { reasonOf } from '../../../../machines/runtime/reason.ts';
import type { Entry } from '../entry.ts';

type RecordedEffect = Entry['effects'][number];

/** A difference between a replay and its log. "Expected" is what the log says. */
export interface Divergence {
  readonly seq: number;
  /** On the recording process's monotonic clock. */
  readonly atMs: number;
  readonly expectedState: string;
  /** The state that the current charts reach. It is null if the entry could not be replayed. */
  readonly actualState: string | null;
  /** A different state is listed only together with different effects. Empty with a `problem`. */
  readonly differs: readonly ('state' | 'effects')[];
  readonly effect: EffectDifference | null;
  /** Why the entry could not be replayed, or null if it was. */
  readonly problem: string | null;
}

/** An effect that differs. It is null on the side that does not request it. */
export interface EffectDifference {
  /** The position among the recorded effects, from 0. An additional effect comes after them. */
  readonly index: number;
  readonly expected: RecordedEffect | null;
  readonly actual: RecordedEffect | null;
  /** The path of the field that differs, such as `input.change.memberId`. */
  readonly field: string | null;
}

/** Describes an effect in a few words, with its reason where it has one. */
export function describeEffect(effect: RecordedEffect | null): string {
  if (effect === null) return 'none';
  const reason = reasonOf(effect);
  const because = reason === null ? '' : ` (${reason.rule}: ${reason.sentence})`;
  return effect.kind === 'schedule'
    ? `schedule ${plainEventType(effect.event.type)} in ${Math.round(effect.delayMs)} ms`
    : `${effect.kind} ${plainName(effect.id)}${because}`;
}
