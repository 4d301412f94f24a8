import { AddressResolver, systemResolveHost } from './address-resolver.ts';
import { Bootstrapper } from './bootstrapper.ts';
import { Dissemination } from './dissemination.ts';
import { FailureDetector } from './failure-detector.ts';
import { createFoundation, type GossipDeps, type NodeOutputs } from './foundation.ts';
import type { GossipConfig } from './gossip-config.ts';
import { Inbox } from './inbox.ts';
import { Membership } from './membership.ts';
import { Probe } from './probe.ts';
import { Responder } from './responder.ts';
import { StateExchange } from './state-exchange.ts';
import { StreamClient } from './stream-client.ts';
import { StreamServer } from './stream-server.ts';
import { encodeMessage } from './wire/message-encode.ts';

export type NodeParts = ReturnType<typeof createParts>;

/**
 * Creates and connects the parts of one node without starting them. Throws like `checkedSettings`.
 */
export function createParts(config: GossipConfig, deps: GossipDeps, outputs: NodeOutputs) {
  const foundation = createFoundation(config, deps, outputs);
  const { packets, problems } = foundation;
  const dissemination = new Dissemination(foundation);
  packets.takeNewsFrom((room) => dissemination.takeFor(room));
  const streams = new StreamClient(foundation);
  const membership: Membership = new Membership({
    ...foundation,
    askInPerson: (record, onDone) => {
      const deps = { ...foundation, membership, streams };
      const probe = new Probe(deps, record, ({ acknowledged }) => onDone(acknowledged));
      return () => probe.cancel();
    },
    spread: (about, news, onSpread) => dissemination.spread(about, encodeMessage(news), onSpread),
  });
  const exchange = new StateExchange({ ...foundation, membership, streams });
  const responder = new Responder(foundation);
  const inbox = new Inbox({ ...foundation, responder, membership, exchange });
  const server = new StreamServer({
    ...foundation,
    answer: (question, from) => inbox.question(question, from),
  });
  const detector = new FailureDetector({ ...foundation, membership, streams });
  const resolver = new AddressResolver({
    resolveHost: deps.resolveHost ?? systemResolveHost,
    defaultPort: config.bind.port,
    problems,
  });
  const contacts = config.bootstrap ?? [];
  const bootstrapper = new Bootstrapper(
    { ...foundation, membership, resolver, exchange },
    contacts,
  );
  return {
    ...foundation,
    dissemination,
    membership,
    streams,
    exchange,
    responder,
    inbox,
    server,
    detector,
    bootstrapper,
  };
}
