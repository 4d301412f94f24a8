import { fitsSize, sizeOfCluster } from '../membership/size.ts';
import { memberAt, memberName } from '../quorum.ts';
import { advise, restartWith, runCommand, takeAction } from '../remedy.ts';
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
  const resize = (when: string) =>
    runCommand(['cluster', 'set', '--size', String(ownSize)], {
      when,
      on: members.map(memberName),
    });
  const otherCluster = takeAction(
    'change-flags',
    'If this node belongs to another cluster, correct --bootstrap-addrs.',
  );
  return {
    kind: 'ask',
    rule: 'S22',
    reason: `this node was started with -n ${ownSize}, but the running cluster has size ${theirs}`,
    // With -n 1, this node would create another cluster instead of joining.
    ...(theirs === 1
      ? advise(resize('To let this node join'), otherCluster)
      : advise(
          restartWith(['-n', String(theirs)]),
          resize('To resize that cluster instead'),
          otherCluster,
        )),
    facts: cite(facts, { clusterSize: theirs }),
  };
}
