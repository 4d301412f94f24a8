import type { NodeContext } from '../../../machines/context.ts';

/** S22: warns about nodes of other clusters in this gossip pool, if there are any. */
export function foreignNodesWarning({
  strangers,
}: Pick<NodeContext, 'strangers'>): readonly string[] {
  if (strangers.length === 0) return [];
  const names = strangers.map(({ name, clusterId }) => `${name} (cluster ${clusterId})`);
  return [`ignoring nodes of other clusters in this gossip pool (S22): ${names.join(', ')}`];
}
