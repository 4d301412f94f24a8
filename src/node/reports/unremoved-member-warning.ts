import type { NodeContext } from '../../../machines/context.ts';
import { keptMemberOf } from '../../../machines/membership/due-removal.ts';
import { renderAdvice } from '../../../machines/remedy.ts';
import { platformOf } from '../../base/errors/say.ts';

/**
 * Returns a warning, with a remedy, if a member is gone but is not being removed. Otherwise null.
 */
export function unremovedMemberWarning(context: NodeContext): string | null {
  const kept = keptMemberOf(context);
  if (kept === null) return null;
  const { sentence, command } = renderAdvice(kept.refusal, platformOf(process.env));
  return `${sentence}. ${command}`;
}
