import { runOn, words } from '../advice/wording.ts';
import { advise, type Remedy, takeAction } from '../remedy.ts';
import type { Decision } from './decision.ts';
import { cite, type LifecycleFacts, namesOf } from './lifecycle-facts.ts';

/**
 * S7: data that etcdutl restored as a sole member creates a cluster when it starts. So it waits
 * like a bootstrap, until all nodes are present and no other has data.
 */
export function waitAfterEtcdutl(facts: LifecycleFacts): Decision | null {
  const { data, identity, peers } = facts;
  const { memberId, plan, requiredSize } = identity;
  if (data.kind !== 'readable' || memberId !== null || plan !== null) return null;
  // The first election starts term 2.
  if (requiredSize === 1 || data.members?.length !== 1 || data.logEnd?.term !== 1) return null;
  const alive = peers.filter(({ liveness }) => liveness === 'alive');
  const holders = alive.filter((peer) => peer.data !== 'none' && peer.data !== 'lost');
  if (holders.length === 0 && 1 + alive.length >= requiredSize) return null;
  const cause = "this node's data was restored as a new cluster of one member";
  const common = { rule: 'S7', facts: cite(facts) } as const;
  if (holders.length === 0) {
    const reason = `${cause}. It starts when all ${requiredSize} nodes are present, and no other has data`;
    const start = takeAction('start-members', [
      { action: 'start-missing', nodes: 'the missing nodes' },
    ]);
    return { kind: 'wait', ...common, reason, remedies: [start] };
  }
  return {
    kind: 'ask',
    ...common,
    reason: `${cause}, but ${namesOf(holders)} may have data too. Starting it could create two clusters`,
    ...advise(
      takeAction(
        'move-data-aside',
        'Choose whose data to keep. On the other nodes, move the directory "member" out of the data directory.',
      ),
      ...remediesAfterEtcdutl(facts),
    ),
  };
}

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
