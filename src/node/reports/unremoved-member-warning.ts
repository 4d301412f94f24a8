import type { NodeContext } from '../../../machines/context.ts';
import { keptMemberOf } from '../../../machines/membership/due-removal.ts';

/**
 * Returns a warning, with a remedy, if a member is gone but is not being removed. Otherwise null.
 */
export function unremovedMemberWarning(context: NodeContext): string | null {
  const kept = keptMemberOf(context);
  return kept && `${kept.refusal.sentence}. ${kept.refusal.command}`;
}
