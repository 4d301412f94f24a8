import { declarations, type NodeEffects } from './effects.ts';
import type { MemberId } from './facts.ts';
import type { ShadowNames, ShadowWording } from './runtime/declare.ts';

/** A change that a shadow (`--observe`) would have made. */
export interface ShadowChange {
  /** Completes the sentence "e2d would have ...". */
  readonly words: string;
  /** The member that it would have removed, or null. */
  readonly removes: MemberId | null;
}

/** Returns the message for a change that a shadow would have made, with its reason. */
export function shadowChangeMessage(
  { words }: Pick<ShadowChange, 'words'>,
  reason: string,
): string {
  return `e2d would have ${words}: ${reason}${reason.endsWith('?') ? '' : '.'}`;
}

/** Describes what an effect would change, or returns null if it declares no wording for that. */
export function shadowChangeOf(
  name: string,
  input: unknown,
  names: ShadowNames,
): ShadowChange | null {
  const wording = name in declarations ? declarations[name as keyof NodeEffects].shadow : undefined;
  if (wording === undefined) return null;
  // The event log holds exactly the input that the effect was given.
  const { words, removes } = wording as ShadowWording<unknown>;
  return { words: words(input, names), removes: removes?.(input) ?? null };
}
