import type { NodeContext } from '../context.ts';
import type { NodeEffects } from '../effects.ts';
import type { RuleId } from '../rules.ts';
import type { Reason } from './reason.ts';

export type EffectInput<Name extends keyof NodeEffects> = NodeEffects[Name]['input'];

export function because(rule: RuleId, message: string): { readonly reason: Reason } {
  return { reason: { rule, sentence: message } };
}

export function reasonFromDecision({ decision }: Pick<NodeContext, 'decision'>): {
  readonly reason: Reason;
} {
  return because(decision?.rule ?? 'S1', decision?.reason ?? 'nothing was decided');
}
