import type { MemberId } from '../facts.ts';
import type { Reason } from './reason.ts';

/** The names that the description of a wish may use. */
export interface ShadowNames {
  /** The name of the node that requested the effect. */
  readonly node: string;
  /** Returns the name of a member, or its id if the name is unknown. */
  readonly nameOf: (id: MemberId) => string;
}

/** How a shadow reports an effect that would change the cluster. It never runs the effect. */
export interface ShadowWording<Input> {
  /** Completes the sentence "e2d would have ...". The same wish must get the same words. */
  readonly words: (input: Input, names: ShadowNames) => string;
  /** Returns the member that the effect would remove, if any. */
  readonly removes?: (input: Input) => MemberId | null;
}

interface Declaration<Kind, Types> {
  readonly kind: Kind;
  /** What it does, as shown by `e2d explain`. */
  readonly sentence: string;
  readonly wish?: ShadowWording<never> | undefined;
  /** Only carries the types. It is never set. */
  readonly types?: Types;
}

/**
 * Declares an effect, which ends with its output or fails with a `Fault`. It is cancelled, and must
 * stop, when the chart leaves the state that requested it. Every input also has a `reason`.
 */
export function effect<Input = unknown, Output = null>(
  sentence: string,
  wish?: ShadowWording<Input>,
): Declaration<'effect', { input: Input & { readonly reason: Reason }; output: Output }> {
  return { kind: 'effect', sentence, wish };
}

/** Declares an observer, which sends events for as long as the state that invokes it lasts. */
export function observer<Input = null>(sentence: string): Declaration<'observer', Input> {
  return { kind: 'observer', sentence };
}
