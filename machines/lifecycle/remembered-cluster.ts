import { advise, resetNodes, restartWith, runCommand, takeAction } from '../remedy.ts';
import type { Decision } from './decision.ts';
import { cite, type LifecycleFacts, lostMemberOf, presentNodes } from './lifecycle-facts.ts';

/** What a person is asked before machines that remember a cluster begin another one. */

/**
 * S8: a machine that has lost its data and is started without its old flags would begin a cluster
 * of its own: a person is asked first.
 */
export function askForForgottenSize(facts: LifecycleFacts): Decision | null {
  const { data, identity } = facts;
  const lost = lostMemberOf(data);
  const { requiredSize: size = 1, memberId } = lost ?? {};
  if (identity.requiredSize > 1 || size === 1) return null;
  return {
    kind: 'ask',
    rule: 'S8',
    reason: `this machine was member ${memberId} of a cluster of ${size}, has lost its data, and is started as a cluster of its own (-n 1)`,
    ...advise(
      restartWith(['-n', String(size)], 'this node with its previous flags, and'),
      resetNodes({ when: 'Only if you no longer need that cluster' }),
    ),
    facts: cite(facts, { clusterSize: size }),
  };
}

/**
 * S4: a restored cluster begins with the size that the lost one had reached. New machines know only
 * their flags, which may be from before it grew or shrank.
 */
export function askForReachedSize(facts: LifecycleFacts): Decision | null {
  const { identity, origin, data } = facts;
  const { requiredSize: own, clusterId } = identity;
  const reached = origin?.requiredSize ?? 1;
  const present = presentNodes(facts);
  // Whatever their flags say: by them, none might ever see enough others.
  const empty = facts.peers.filter(
    ({ liveness, data }) => liveness === 'alive' && (data === 'none' || data === 'lost'),
  );
  // One that was restored to grow has the size of its flags, and one of one knows no others.
  const isOther = data.kind === 'none' && clusterId === null && own > 1 && reached > 1;
  if (!isOther || own === reached || 1 + empty.length < Math.min(own, reached)) return null;
  const start = restartWith(['-n', String(reached)], 'all nodes');
  const when = `To restore it with ${own} members instead`;
  return {
    kind: 'ask',
    rule: 'S4',
    reason: `the newest snapshot is of a cluster of ${reached}, and this node was started for one of ${own} (-n ${own})`,
    ...(present < own ? advise(start) : advise(start, runCommand(['restore', 'latest'], { when }))),
    facts: cite(facts, { present, reachedSize: reached }),
  };
}

/** S1: a machine that has lost its data knows of snapshots, and was not told where they are. */
export function askForForgottenStore(facts: LifecycleFacts, everyone: string): Decision | null {
  const backup = facts.data.kind === 'none' ? facts.data.backup : undefined;
  if (facts.store !== 'none' || backup === undefined) return null;
  const { storeUrl } = backup;
  return {
    kind: 'ask',
    rule: 'S1',
    reason: `${everyone} and none has data, but this machine knows of snapshots of its cluster in ${storeUrl}, and no snapshot store is configured`,
    ...advise(
      restartWith(['--snapshot-backup-url', storeUrl], 'all nodes'),
      resetNodes({ when: 'Only if you no longer need that cluster' }),
    ),
    facts: cite(facts),
  };
}

/**
 * S8: fewer machines have lost their data than the cluster had members. The others may only be
 * switched off, and new ones have come in their place.
 */
export function askForOtherMembers(facts: LifecycleFacts, everyone: string): Decision | null {
  const { data, peers, identity } = facts;
  const lost = lostMemberOf(data);
  const others = peers.filter(({ liveness, wasMember }) => liveness === 'alive' && wasMember);
  const losers = [...(lost ? [identity.name] : []), ...others.map(({ name }) => name)];
  const size = Math.max(lost?.requiredSize ?? 0, identity.requiredSize);
  if (losers.length === 0 || losers.length >= size) return null;
  return {
    kind: 'ask',
    rule: 'S8',
    reason: `${everyone} and none has data, but ${losers.join(' and ')} had a part in a cluster of ${size}, and the other members may still have theirs`,
    ...advise(
      takeAction('start-members', 'Start the other members.'),
      resetNodes({ when: 'Only if their data is permanently lost', on: losers }),
    ),
    facts: cite(facts, { losers: losers.join(', ') }),
  };
}

/**
 * S1: the nodes may find one another by other ways, and not the cluster that runs. So none is begun
 * or restored before each source of `--peer-discovery` has told where the others are.
 */
export function waitForDiscovery(facts: LifecycleFacts, everyone: string): Decision | null {
  const { undiscovered } = facts;
  if (undiscovered.length === 0) return null;
  return {
    kind: 'wait',
    rule: 'S1',
    reason: `${everyone} and none has data, but a cluster may run that they do not find: ${undiscovered.join(' ')}`,
    remedies: [
      takeAction('fix-cause', 'Make that discovery source work.'),
      takeAction(
        'change-flags',
        'If no such cluster exists, restart all nodes without that source.',
      ),
    ],
    facts: cite(facts, { undiscovered: undiscovered.length }),
  };
}

/**
 * S7: gossip may be all that is closed between these nodes and a cluster that runs. So etcd itself
 * is asked for wherever gossip hears nobody, before anybody begins a cluster or restores one.
 */
export function askAboutUnheard(facts: LifecycleFacts, everyone: string): Decision | null {
  const { unheard, identity } = facts;
  if (identity.requiredSize === 1 || unheard.length === 0) return null;
  if (unheard === 'unasked') {
    const reason = `${everyone}, and etcd is asked for first where gossip hears nobody`;
    return { kind: 'wait', rule: 'S7', reason, facts: cite(facts) };
  }
  return {
    kind: 'ask',
    rule: 'S7',
    reason: `${everyone} and none has data, but etcd answered at ${unheard.join(', ')}, where gossip hears no peer: a firewall, another gossip key or a --name that two nodes have keeps it apart`,
    ...advise(
      takeAction(
        'repair-network',
        'Open the gossip port (UDP and TCP) between all nodes. Give them the same gossip key, and each a different --name.',
      ),
      takeAction(
        'change-flags',
        'Only if that etcd belongs to another cluster or is permanently gone, remove its address from --bootstrap-addrs and --peer-discovery.',
      ),
    ),
    facts: cite(facts, { unheard: unheard.join(', ') }),
  };
}

/** S2: the machines of the cluster that this node waited beside may only be switched off. */
export function askAboutKnownCluster(facts: LifecycleFacts, everyone: string): Decision | null {
  const { standsBy } = facts.identity;
  if (standsBy === undefined) return null;
  const { clusterId, names } = standsBy;
  return {
    kind: 'ask',
    rule: 'S2',
    reason: `${everyone} and none has data, but this node has waited beside cluster ${clusterId} (${names.join(', ')}), which may still have its data`,
    ...advise(
      takeAction('start-members', 'Start the machines of that cluster.'),
      resetNodes({ when: 'If it is permanently lost' }),
    ),
    facts: cite(facts, { clusterKnown: clusterId }),
  };
}
