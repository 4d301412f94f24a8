import { formatUrl, hostPort, isLoopback, isUnspecified } from './address.ts';
import type { Host, ListenerName, ListenerRequest } from './hosts.ts';
import { chooseHost, listenerNames, resolve } from './hosts.ts';
import type { EtcdUrls, GossipConfig } from './node-config.ts';
import type { MutableFindings } from './raw-values.ts';
import type { Origins } from './values.ts';
import { optionLabel } from './values.ts';

export const defaultPorts = {
  'client-addr': 2379,
  'peer-addr': 2380,
  'gossip-addr': 7980,
} as const;

export interface Listeners {
  readonly host: string;
  readonly urls: EtcdUrls;
  readonly gossip: GossipConfig;
}

interface Listener {
  readonly port: number;
  /** An IP to bind, possibly unspecified. */
  readonly bind: string;
  readonly advertise: Host;
}

/** Decides what etcd and gossip bind and advertise. Undefined if a problem prevents that. */
export async function decideListeners(
  request: ListenerRequest,
  findings: MutableFindings,
): Promise<Listeners | undefined> {
  const host = await chooseHost(request, findings);
  if (host === undefined) return undefined;
  const client = await decideListener('client-addr', { host, request, findings });
  const peer = await decideListener('peer-addr', { host, request, findings });
  const gossip = await decideListener('gossip-addr', { host, request, findings });
  if (client === undefined || peer === undefined || gossip === undefined) return undefined;
  const listeners = { 'client-addr': client, 'peer-addr': peer, 'gossip-addr': gossip };
  reportSharedPorts(listeners, request.origins, findings);
  warnIfExposed(listeners, request, findings);
  reportLoopbackOnly(listeners, request, findings);
  const schemes = schemesOf(request.tls);
  return {
    host: host.advertised,
    urls: {
      clientListen: withLoopback(client.bind).flatMap((ip) =>
        schemes.served.map((scheme) => formatUrl(scheme, ip, client.port)),
      ),
      clientAdvertise: formatUrl(schemes.advertised, client.advertise.advertised, client.port),
      peerListen: [formatUrl(schemes.advertised, peer.bind, peer.port)],
      peerAdvertise: formatUrl(schemes.advertised, peer.advertise.advertised, peer.port),
    },
    gossip: {
      host: gossip.bind,
      port: gossip.port,
      advertise: { host: gossip.advertise.ip, port: gossip.port },
    },
  };
}

/** Returns the URL schemes that etcd serves to clients, and the one that it advertises. */
export function schemesOf(tls: ListenerRequest['tls']) {
  if (tls === null) return { served: ['http'], advertised: 'http' } as const;
  switch (tls.migration) {
    case 'prepare':
      return { served: ['http', 'https'], advertised: 'http' } as const;
    case 'switch':
      return { served: ['http', 'https'], advertised: 'https' } as const;
    case null:
      return { served: ['https'], advertised: 'https' } as const;
  }
}

interface ListenerContext {
  readonly host: Host;
  readonly request: ListenerRequest;
  readonly findings: MutableFindings;
}

async function decideListener(
  name: ListenerName,
  { host, request, findings }: ListenerContext,
): Promise<Listener | undefined> {
  const address = request.values[name];
  const port = address.port ?? defaultPorts[name];
  if (address.host === null) return { port, bind: host.ip, advertise: host };
  if (isUnspecified(address.host)) return { port, bind: address.host, advertise: host };
  const configuredHost = await resolve(optionLabel(name, request.origins), address.host, {
    ...request,
    findings,
  });
  return configuredHost && { port, bind: configuredHost.ip, advertise: configuredHost };
}

/** etcd also listens on 127.0.0.1, so that local tools can always reach it. */
function withLoopback(ip: string): readonly string[] {
  return isLoopback(ip) || isUnspecified(ip) ? [ip] : [ip, '127.0.0.1'];
}

type ListenersByName = Readonly<Record<ListenerName, Listener>>;

function reportSharedPorts(
  listeners: ListenersByName,
  origins: Origins,
  { problems }: MutableFindings,
): void {
  for (const [index, name] of listenerNames.entries()) {
    for (const other of listenerNames.slice(index + 1)) {
      const [a, b] = [listeners[name], listeners[other]];
      const sameHost = a.bind === b.bind || isUnspecified(a.bind) || isUnspecified(b.bind);
      const loopback = name === 'client-addr' && withLoopback(a.bind).includes(b.bind);
      if (a.port !== b.port || !(sameHost || loopback)) continue;
      const sharedAddress = hostPort(isUnspecified(a.bind) ? b.bind : a.bind, a.port);
      problems.push(
        `${optionLabel(name, origins)} and ${optionLabel(other, origins)} both use ${sharedAddress}. Give them ` +
          'different ports.',
      );
    }
  }
}

function warnIfExposed(
  listeners: ListenersByName,
  { values, tls }: ListenerRequest,
  { warnings }: MutableFindings,
): void {
  const exposed = listenerNames.filter((name) => !isLoopback(listeners[name].bind));
  const etcdExposed = exposed.some((name) => name !== 'gossip-addr');
  if (etcdExposed && tls === null) {
    warnings.push(
      'etcd is reachable from other machines without TLS, so anyone who can connect can read ' +
        'and change all data. Set --ca-cert, --server-cert, --server-key, --peer-cert and ' +
        '--peer-key.',
    );
  }
  const hasGossipKey = [values['gossip-key-file'], values['ca-key']].some(Boolean);
  if (exposed.includes('gossip-addr') && tls !== null && !hasGossipKey) {
    warnings.push(
      'Gossip is not encrypted, although TLS is on. Set --gossip-key-file or --ca-key.',
    );
  }
}

/**
 * Reports the listeners that advertise a loopback address while others do not: the other machines
 * of the cluster cannot reach them.
 */
function reportLoopbackOnly(
  listeners: ListenersByName,
  { values, origins }: ListenerRequest,
  { tolerated }: MutableFindings,
): void {
  const loopbackOnly = listenerNames.filter((name) => isLoopback(listeners[name].advertise.ip));
  if (loopbackOnly.length === listenerNames.length || values['required-cluster-size'] === 1) return;
  for (const name of loopbackOnly) {
    tolerated.push({
      option: name,
      problem:
        `${optionLabel(name, origins)} uses the loopback address ${listeners[name].advertise.ip}, ` +
        "which peers cannot reach. Use the same host as for this node's other addresses.",
      effect: 'Until then, only this machine can connect to it.',
    });
  }
}
