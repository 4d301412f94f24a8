import { type Observable, of } from 'rxjs';
import type { Peer, Unheard } from '../../machines/facts.ts';
import { isEverybodys } from '../../machines/quorum.ts';
import { parseAddress } from '../config/address.ts';
import type { EtcdEndpoint } from '../etcd/client/endpoint.ts';
import { isDistrust, isForUsers, toEtcdFault } from '../etcd/client/etcd-fault.ts';
import { abortable$, repeatProbe$ } from '../etcd/probes/repeat-probe.ts';
import type { UnheardEtcd } from '../runtime/host.ts';
import { clientUrlAt } from '../runtime/host-of.ts';
import type { NodeSight } from '../runtime/resources.ts';

const askEveryMs = 1_000;
const askTimeoutMs = 1_000;

/** What gossip shows now: the other nodes, and the etcds where it hears nobody. */
interface Heard {
  readonly peers: readonly Peer[];
  readonly unheard?: Unheard;
  readonly undiscovered?: readonly string[];
}

/**
 * It tells of unheard etcds as soon as all required nodes are here: before, nobody acts on it.
 */
export function heardNow(resources: NodeSight): Heard {
  const { gossip, unheard: known } = resources;
  const undiscovered = gossip?.discoveryProblems() ?? [];
  const peers = gossip?.peers() ?? [];
  const heard = { peers, ...(undiscovered.length === 0 ? {} : { undiscovered }) };
  if (!areAllHere(peers, resources)) return heard;
  const silent = silentUrls(resources);
  const unheard = silent.some((url) => !known.has(url))
    ? 'unasked'
    : silent.filter((url) => known.get(url) !== null);
  return unheard.length === 0 ? heard : { ...heard, unheard };
}

function areAllHere(
  peers: readonly Peer[],
  { config, requiredSize = config.requiredSize }: NodeSight,
): boolean {
  return 1 + peers.filter(({ liveness }) => liveness === 'alive').length >= requiredSize;
}

/**
 * Asks for etcd wherever gossip hears nobody, again and again, once the answer matters. Emits after
 * every round. What may only be starting again stays there until a peer is heard in its place, also
 * when this machine itself starts anew (S7).
 */
export function askUnheard$(resources: NodeSight): Observable<unknown> {
  const { endpoints, gossip, host, unheard, scheduler } = resources;
  const asked = new Set<string>();
  let written = JSON.stringify([...unheard]);
  const ask = async (url: string, signal: AbortSignal) => {
    asked.add(url);
    const found = await etcdAt(endpoints.at(url), signal);
    if (!signal.aborted) unheard.set(url, found ?? lasting(unheard.get(url), resources));
  };
  // No effect of the chart: it is for the next start of this machine, and decides nothing now.
  const remember = async () => {
    const etcds = [...unheard].flatMap(([url, found]) => {
      const etcd = lasting(found, resources);
      return etcd === null ? [] : [[url, etcd] as const];
    });
    const text = JSON.stringify(etcds);
    if (text === written) return;
    // A disk that takes no writes is looked after elsewhere; the next round tries again.
    await host.unheard.write(new Map(etcds)).then(
      () => {
        written = text;
      },
      () => undefined,
    );
  };
  const round = async (signal: AbortSignal) => {
    if (!areAllHere(gossip?.peers() ?? [], resources)) {
      // Where nobody was, somebody may be by the time when it matters.
      for (const [url, found] of unheard) if (found === null) unheard.delete(url);
      return;
    }
    const urls = silentUrls(resources);
    // Whoever is heard again, and falls silent later, is asked anew. What was remembered at the
    // start waits until its address is known here again.
    for (const url of asked) {
      if (!urls.includes(url) && asked.delete(url)) unheard.delete(url);
    }
    await Promise.all(urls.map((url) => ask(url, signal)));
    await remember();
  };
  return repeatProbe$({ everyMs$: of(askEveryMs), scheduler }, () => abortable$(round));
}

async function etcdAt(endpoint: EtcdEndpoint, signal: AbortSignal): Promise<UnheardEtcd | null> {
  try {
    const { clusterId } = await endpoint.status({ timeoutMs: askTimeoutMs, signal });
    return { clusterId };
  } catch (problem) {
    const fault = toEtcdFault(problem);
    return isDistrust(fault) || isForUsers(fault) ? { clusterId: null } : null;
  }
}

/**
 * Returns an etcd that was found if it counts although it is silent now: to a node without a
 * cluster, and unless it was of the very cluster that this node has lost. That one is restored.
 */
function lasting(
  found: UnheardEtcd | null | undefined,
  { voters, belonging: { clusterId: own } }: Pick<NodeSight, 'voters' | 'belonging'>,
): UnheardEtcd | null {
  if (found === null || found === undefined || voters.length > 0) return null;
  const isOther = own === null || (found.clusterId !== null && found.clusterId !== own);
  return isOther ? found : null;
}

/** Returns the client URLs at the hosts where gossip hears nobody. */
function silentUrls({ gossip, config }: NodeSight): readonly string[] {
  const urls = (gossip?.search().silent ?? []).flatMap((address) => {
    const host = parseAddress(address)?.host ?? null;
    return host === null ? [] : [clientUrlAt(host, config.urls.clientAdvertise)];
  });
  // Whoever answers at our own address is nobody else (S22).
  const isElsewhere = (url: string) => url !== config.urls.clientAdvertise && !isEverybodys(url);
  return [...new Set(urls)].filter(isElsewhere);
}
