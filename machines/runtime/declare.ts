import type { MemberId } from '../facts.ts';
import type { Reason } from './reason.ts';

/** The names that the description of an effect may use. */
export interface ShadowNames {
  /** The name of the node that requested the effect. */
  readonly node: string;
  /** Returns the name of a member, or its id if the name is unknown. */
  readonly nameOf: (id: MemberId) => string;
}

/**
 * How a shadow (`--observe`) reports an effect that would change the cluster. It never runs the
 * effect.
 */
export interface ShadowWording<Input> {
  /** Completes the sentence "e2d would have ...". Equal inputs must get the same words. */
  readonly words: (input: Input, names: ShadowNames) => string;
  /** Returns the member that the effect would remove, if any. */
  readonly removes?: (input: Input) => MemberId | null;
}

interface Declaration<Kind, Types> {
  readonly kind: Kind;
  /** What it does, as shown by `e2d explain`. */
  readonly sentence: string;
  readonly shadow?: ShadowWording<never> | undefined;
  /** Only carries the types. It is never set. */
  readonly types?: Types;
}

/**
 * Declares an effect, which ends with its output or fails with an `ErrorInfo`. It is cancelled, and
 * must stop, when the chart leaves the state that requested it. Every input also has a `reason`.
 */
export function effect<Input = unknown, Output = null>(
  description: string,
  shadow?: ShadowWording<Input>,
): Declaration<'effect', { input: Input & { readonly reason: Reason }; output: Output }> {
  return { kind: 'effect', sentence: description, shadow };
}

/** Declares an observer, which sends events for as long as the state that invokes it lasts. */
export function observer<Input = null>(description: string): Declaration<'observer', Input> {
  return { kind: 'observer', sentence: description };
}
