import type { NodeContext } from '../context.ts';
import type { ClusterAnswer, Peer, Unheard } from '../facts.ts';
import type { GossipKeyReading } from '../gossip-key-facts.ts';
import { withLaterOrders } from '../lifecycle/cluster-record.ts';
import { lostMemberOf } from '../lifecycle/lifecycle-facts.ts';
import { belongingOf, isStranger } from '../lifecycle/strangers.ts';
import type { Message } from '../messages.ts';
import { message } from '../messages.ts';
import type { EffectInput } from '../runtime/effect-input.ts';
import { because } from '../runtime/effect-input.ts';
import type { SupervisorContext, SupervisorUpdate } from './context.ts';
import type { NodeEvent } from './events.ts';

/** S22: strangers are told apart where gossip comes in, so that nothing else has to. */
export function recordPeers(
  { identity, answer, data }: Pick<NodeContext, 'identity' | 'answer' | 'data'>,
  seen: {
    readonly peers: readonly Peer[];
    readonly unheard?: Unheard | undefined;
    readonly undiscovered?: readonly string[] | undefined;
  },
): SupervisorUpdate {
  const own = belongingOf({ identity, answer });
  const lost = lostMemberOf(data)?.clusterId;
  const isOther = (peer: Peer) => isStranger(peer, own) && peer.clusterId !== lost;
  return {
    peers: seen.peers.filter((peer) => !isOther(peer)),
    strangers: seen.peers.filter(isOther),
    unheard: seen.unheard ?? [],
    undiscovered: seen.undiscovered ?? [],
  };
}

/** Takes in news of this node's own cluster, and tells peers and strangers apart anew. */
export function knowing(
  context: SupervisorContext,
  news: Partial<Pick<NodeContext, 'identity' | 'answer'>>,
): SupervisorUpdate {
  const peers = [...context.peers, ...context.strangers].sort((a, b) =>
    a.nodeId < b.nodeId ? -1 : 1,
  );
  const { unheard, undiscovered } = context;
  const seen = { peers, unheard, undiscovered };
  return { ...news, ...recordPeers({ ...context, ...news }, seen) };
}

export function recordAnswer(context: SupervisorContext, answer: ClusterAnswer): SupervisorUpdate {
  return knowing(context, { answer, ...recordDesiredState(context, answer) });
}

export function forgetAnswer(_: SupervisorContext): SupervisorUpdate {
  return { answer: { kind: 'silent' } };
}

/** Takes what was ordered of our cluster while our own etcd could not tell. */
export function recordDesiredState(
  context: SupervisorContext,
  answer: ClusterAnswer,
): SupervisorUpdate {
  const { identity: known } = context;
  if (answer.kind !== 'answers' || answer.clusterId !== known.clusterId) return {};
  const identity = withLaterOrders(known, answer.record);
  return identity === known ? {} : { identity, send: [message('settings.requested')] };
}

/** A file that cannot be used leaves everything as it was. */
export function gossipKeysAreNew(
  _: SupervisorContext,
  { inFile, inUse, problem }: GossipKeyReading,
): boolean {
  return problem === null && inFile.join() !== inUse.join();
}

export function gossipKeysRequest(event: NodeEvent | Message): EffectInput<'useGossipKeys'> {
  const ids = event.type === 'gossipKeys.read' ? event.reading.inFile : [];
  return { ids, ...because('S22', 'the gossip key file holds other keys than are in use') };
}
