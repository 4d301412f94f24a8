import { type RuleId, rules } from '../rules.ts';

/** Why an effect was requested. It is recorded in the event log as part of the input. */
export interface Reason {
  readonly rule: RuleId;
  /** The message for the operator. */
  readonly sentence: string;
}

/** An effect of a step, new or recorded. Only an effect that starts something has an input. */
interface RequestedEffect {
  readonly kind: string;
  readonly input?: unknown;
}

/**
 * Returns the reason for an effect, which is part of its input; null for an observer, and for
 * anything that is not started. A recorded effect may cite a rule that this version does not know.
 */
export function reasonOf({
  kind,
  input,
}: RequestedEffect): { readonly rule: string; readonly sentence: string } | null {
  if (kind !== 'start' || typeof input !== 'object' || input === null) return null;
  const reason = 'reason' in input ? input.reason : null;
  if (typeof reason !== 'object' || reason === null) return null;
  if (!('rule' in reason) || !('sentence' in reason)) return null;
  const { rule, sentence } = reason;
  return typeof rule === 'string' && typeof sentence === 'string' ? { rule, sentence } : null;
}

/** Returns the same reason if it cites a rule of this version, and else null. */
export function ownReasonOf(effect: RequestedEffect): Reason | null {
  const { rule = '', sentence = '' } = reasonOf(effect) ?? {};
  return rule in rules ? { rule: rule as Reason['rule'], sentence } : null;
}
