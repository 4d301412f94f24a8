import { keptMemberOf } from '../../../machines/member/status.ts';
import type { NodeContext } from '../../../machines/node/context.ts';

/**
 * Returns the warning that a member is gone and is not removed, with what a person can do; null
 * when there is none.
 */
export function keptWarning(context: NodeContext): string | null {
  const kept = keptMemberOf(context);
  return kept && `${kept.refusal.sentence}. ${kept.refusal.command}`;
}
