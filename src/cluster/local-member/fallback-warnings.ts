import type { NodeContext } from '../../../machines/context.ts';
import { restartsUnderWay } from '../../../machines/rolling-restart/progress.ts';

/** S27: says which members fell back and why, until the request is repeated or withdrawn. */
export function fallbackWarnings(context: NodeContext): readonly string[] {
  const { fallbacks = [], advice } = restartsUnderWay(context) ?? {};
  return fallbacks.map((message) => `${message} ${advice}`.replace(/\.$/, ''));
}
