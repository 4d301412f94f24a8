import type { NodeContext } from '../../../machines/context.ts';
import { splitOf } from '../../../machines/lifecycle/split.ts';

/** S22: warns about nodes of other clusters in this gossip pool, if there are any. */
export function foreignNodesWarning(context: NodeContext): readonly string[] {
  // The nodes of a split are not ignored, and have their own message.
  const inSplit = splitOf(context)?.otherNodes ?? [];
  const strangers = context.strangers.filter((peer) => !inSplit.includes(peer));
  if (strangers.length === 0) return [];
  const names = strangers.map(({ name, clusterId }) => `${name} (cluster ${clusterId})`);
  return [`ignoring nodes of other clusters in this gossip pool (S22): ${names.join(', ')}`];
}
