import { sayOn } from '../advice/render.ts';
import { clusterSize } from '../advice/wording.ts';
import { fitsSize, sizeOfCluster } from '../membership/size.ts';
import { memberAt, memberName } from '../quorum.ts';
import { advise, restartWith, runCommand, takeAction, worded } from '../remedy.ts';
import type { Decision } from './decision.ts';
import {
  cite,
  type LifecycleFacts,
  lostMemberOf,
  type ReachableAnswer,
} from './lifecycle-facts.ts';

/**
 * S22: a node never guesses which cluster to join. A new node that is configured for a size that
 * this cluster never had is probably meant for another cluster, so an operator is asked. A former
 * member, or a node that the cluster lists, belongs to it regardless of its flags.
 */
export function askForOtherSize(facts: LifecycleFacts, answer: ReachableAnswer): Decision | null {
  const { identity, data, peers } = facts;
  const { clusterId, members } = answer;
  const size = sizeOfCluster(answer, peers);
  const lostClusterId = lostMemberOf(data)?.clusterId;
  const isKnown =
    identity.clusterId !== null ||
    lostClusterId === clusterId ||
    memberAt(members, identity.peerUrl) !== undefined;
  if (isKnown || size === undefined || fitsSize(size, identity.requiredSize)) return null;
  const { requiredSize: ownSize } = identity;
  const { requiredSize: theirs } = size;
  const on = members.map(memberName);
  const resize = (when: string) => ({
    ...runCommand(['cluster', 'set', '--size', String(ownSize)], { on }),
    ...worded([{ action: 'resize', size: ownSize, on }], when),
  });
  const otherCluster = takeAction('change-flags', [{ action: 'correct-cluster' }]);
  const say = sayOn(facts.platform);
  return {
    kind: 'ask',
    rule: 'S22',
    reason: say`this node was started with ${clusterSize(ownSize)}, but the running cluster has size ${theirs}`,
    // With -n 1, this node would create another cluster instead of joining.
    ...(theirs === 1
      ? advise(resize('To let this node join'), otherCluster)
      : advise(
          restartWith(clusterSize(theirs)),
          resize('To resize that cluster instead'),
          otherCluster,
        )),
    facts: cite(facts, { clusterSize: theirs }),
  };
}
