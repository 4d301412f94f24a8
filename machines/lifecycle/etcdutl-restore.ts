import { runOn, words } from '../advice/wording.ts';
import { type Remedy, takeAction } from '../remedy.ts';
import type { LifecycleFacts } from './lifecycle-facts.ts';

/**
 * S28: etcdutl gives the data a new cluster ID, and only one member unless it gets a list. If that
 * happened on every node, there is no cluster left to join.
 */
export function remediesAfterEtcdutl({ data, identity, answer }: LifecycleFacts): Remedy[] {
  if (data.kind !== 'readable' || answer.kind !== 'silent') return [];
  const isAlone = data.members?.length === 1 && identity.requiredSize > 1;
  const isOtherCluster =
    identity.clusterId !== null && identity.clusterId !== data.member?.clusterId;
  if (!isAlone && !isOtherCluster) return [];
  const restore = runOn('one node', 'snapshot', 'restore', 'FILE');
  return [
    takeAction(
      'repair-disk',
      words`Only if you restored every node with etcdutl: ${{ action: 'stop', on: 'all nodes' }}, and ${runOn('each', 'reset')}. Then ${restore}, with your snapshot file and that node's options, and ${{ action: 'start-again', on: 'all nodes' }}.`,
    ),
  ];
}
