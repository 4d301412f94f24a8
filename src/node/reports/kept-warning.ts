import type { NodeContext } from '../../../machines/context.ts';
import { keptMemberOf } from '../../../machines/membership/due-removal.ts';

/**
 * Returns the warning that a member is gone and is not removed, with what a person can do; null
 * when there is none.
 */
export function keptWarning(context: NodeContext): string | null {
  const kept = keptMemberOf(context);
  return kept && `${kept.refusal.sentence}. ${kept.refusal.command}`;
}
