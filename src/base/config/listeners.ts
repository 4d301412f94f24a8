import { machine } from '../../../machines/advice/wording.ts';
import { say } from '../errors/say.ts';
import { formatUrl, hostPort, isLoopback, isUnspecified } from './address.ts';
import type { Host, ListenerName, ListenerRequest } from './hosts.ts';
import { chooseHost, listenerNames, literalHost, resolve } from './hosts.ts';
import type { ListenAddress } from './listen-addresses.ts';
import type { Endpoint, EtcdUrls, GossipConfig } from './node-config.ts';
import type { MutableFindings } from './raw-values.ts';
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
  readonly absentHosts?: readonly string[];
}

/** The listen and advertised addresses for one kind of traffic. */
interface Listener {
  /** The option that decides the listen addresses, with its origin. */
  readonly label: string;
  /** The TCP addresses to bind. Each host is an IP address, possibly unspecified. */
  readonly bound: readonly BoundAddress[];
  readonly absentIps: Host['absentIps'];
  readonly socketUrls: readonly string[];
  readonly advertise: Host & { readonly port: number };
}

type Scheme = 'http' | 'https';

interface BoundAddress extends Endpoint {
  /** Null if the TLS options decide. */
  readonly scheme: Scheme | null;
  /** True for the second and later addresses of a host name. */
  readonly isFurther: boolean;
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
  const [gossipBound] = gossip?.bound ?? [];
  if (!client || !peer || !gossip || !gossipBound) return undefined;
  const listeners = { 'client-addr': client, 'peer-addr': peer, 'gossip-addr': gossip };
  reportSharedPorts(listeners, request, findings);
  for (const listener of [client, peer]) reportWrongScheme(listener, request, findings);
  warnIfExposed(listeners, request, findings);
  reportLoopbackOnly(listeners, request, findings);
  const absentHosts = [...new Set([client, peer, gossip].flatMap(({ absentIps }) => absentIps))];
  if (absentHosts.length > 0) {
    findings.warnings.push(
      `This node does not listen on ${absentHosts.join(', ')}. Its host name resolves ` +
        say`there, but this ${machine} does not have that address. Correct the name in DNS, ` +
        'or add the address and restart e2d and etcd.',
    );
  }
  const { served, advertised } = schemesOf(request.tls);
  return {
    host: host.advertised,
    ...(absentHosts.length > 0 && { absentHosts }),
    urls: {
      clientListen: listenUrlsOf(client, served),
      clientAdvertise: formatUrl(advertised, client.advertise.advertised, client.advertise.port),
      peerListen: listenUrlsOf(peer, [advertised]),
      peerAdvertise: formatUrl(advertised, peer.advertise.advertised, peer.advertise.port),
      ...otherHostsOf([...client.bound, ...peer.bound]),
    },
    gossip: {
      host: gossipBound.host,
      port: gossipBound.port,
      advertise: { host: gossip.advertise.ip, port: gossip.advertise.port },
      ...otherHostsOf(gossip.bound),
    },
  };
}

function listenUrlsOf({ bound, socketUrls }: Listener, schemes: readonly Scheme[]): string[] {
  const tcpUrls = bound.flatMap(({ scheme, host, port }) =>
    (scheme === null ? schemes : [scheme]).map((one) => formatUrl(one, host, port)),
  );
  return [...new Set([...tcpUrls, ...socketUrls])];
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
  const { values, origins } = request;
  const address = values[name];
  const port = address.port ?? defaultPorts[name];
  const listen = listenAddressesOf(name, values);
  const label = optionLabel(listen === undefined ? name : `listen-${name}`, origins);
  const tcp = listen?.filter((one) => 'host' in one);
  const context = { ...request, findings };
  // A name that is only advertised need not resolve here. Gossip advertises an IP address.
  const isOnlyAdvertised = name !== 'gossip-addr' && tcp?.every((one) => one.host !== null);
  let advertise: Host | undefined = host;
  if (address.host !== null && !isUnspecified(address.host)) {
    advertise = isOnlyAdvertised
      ? literalHost(address.host)
      : await resolve(optionLabel(name, origins), address.host, context);
  }
  if (advertise === undefined) return undefined;
  const own =
    address.host !== null && isUnspecified(address.host) ? literalHost(address.host) : advertise;
  const bound: BoundAddress[] = [];
  const absentIps: string[] = [];
  for (const one of tcp ?? defaultListenAddresses(name, own)) {
    // etcd binds only the IPv4 address of localhost.
    const given = one.host === 'localhost' ? '127.0.0.1' : one.host;
    const resolved = given === null ? own : await resolve(label, given, context);
    if (resolved === undefined) return undefined;
    absentIps.push(...resolved.absentIps);
    for (const [index, ip] of resolved.listenIps.entries()) {
      bound.push({ scheme: one.scheme, host: ip, port: one.port ?? port, isFurther: index > 0 });
    }
  }
  const socketUrls = (listen ?? []).flatMap((one) => ('socketUrl' in one ? one.socketUrl : []));
  // Only with its own listen address can a node be reached at an address that it does not have.
  const listensElsewhere = own !== advertise || tcp?.some((one) => one.host !== null);
  const ip = listensElsewhere ? advertise.ip : advertise.listenIps[0];
  return { label, bound, absentIps, socketUrls, advertise: { ...advertise, ip, port } };
}

function listenAddressesOf(
  name: ListenerName,
  values: ListenerRequest['values'],
): readonly ListenAddress[] | undefined {
  if (name !== 'gossip-addr') return values[`listen-${name}`];
  const address = values['listen-gossip-addr'];
  return address && [{ ...address, scheme: null }];
}

/** etcd also listens on 127.0.0.1, so that local tools can always reach it. */
function defaultListenAddresses(name: ListenerName, { ip }: Host) {
  const addsLoopback = name === 'client-addr' && !isLoopback(ip) && !isUnspecified(ip);
  const hosts = addsLoopback ? [null, '127.0.0.1'] : [null];
  return hosts.map((host) => ({ scheme: null, host, port: null }));
}

/** Returns the addresses that are bound only as further addresses of a host name. */
function otherHostsOf(bound: readonly BoundAddress[]): Pick<EtcdUrls, 'otherHosts'> {
  const hosts = new Set(bound.map(({ host }) => host));
  for (const { host, isFurther } of bound) if (!isFurther) hosts.delete(host);
  return hosts.size === 0 ? {} : { otherHosts: [...hosts] };
}

type ListenersByName = Readonly<Record<ListenerName, Listener>>;

function reportSharedPorts(
  listeners: ListenersByName,
  { values }: ListenerRequest,
  { problems }: MutableFindings,
): void {
  const reusesPorts = values['etcd-extra-args']?.some((arg) => /^--?socket-reuse-port/.test(arg));
  const all = listenerNames.flatMap((name) =>
    listeners[name].bound.map((one) => ({ ...one, name, label: listeners[name].label })),
  );
  const found = new Map<string, string>();
  for (const [index, a] of all.entries()) {
    for (const b of all.slice(index + 1)) {
      // etcd serves clients with and without TLS on one address.
      const isRepeated = a.name === b.name && (a.host === b.host || reusesPorts);
      const pair = `${a.name} ${b.name}`;
      if (isRepeated || !overlaps(a, b) || found.has(pair)) continue;
      const shared = hostPort(isUnspecified(a.host) ? b.host : a.host, a.port);
      found.set(
        pair,
        a.name === b.name
          ? `${a.label} has two addresses that both use ${shared}. Remove one of them.`
          : `${a.label} and ${b.label} both use ${shared}. Give them different ports.`,
      );
    }
  }
  problems.push(...found.values());
}

/** Tells whether two listeners cannot both be bound. */
export function overlaps(a: Endpoint, b: Endpoint): boolean {
  return a.port === b.port && (a.host === b.host || isUnspecified(a.host) || isUnspecified(b.host));
}

function reportWrongScheme(
  { label, bound, socketUrls }: Listener,
  { tls }: ListenerRequest,
  { problems }: MutableFindings,
): void {
  const { advertised } = schemesOf(tls);
  const schemes = bound.map(({ scheme }) => scheme ?? advertised);
  const usesTls = schemes.includes('https') || socketUrls.some((url) => url.startsWith('unixs:'));
  if (tls === null && usesTls) {
    problems.push(`${label} has a TLS listener, but TLS is off. Set the certificate options.`);
  } else if (schemes.length > 0 && !schemes.includes(advertised)) {
    problems.push(
      `${label} has no ${advertised}:// listener, but this node advertises ${advertised}://. ` +
        'Add one, or omit the scheme.',
    );
  }
}

function warnIfExposed(
  listeners: ListenersByName,
  { values, tls }: ListenerRequest,
  { warnings }: MutableFindings,
): void {
  const exposedOf = (name: ListenerName) =>
    listeners[name].bound.filter(({ host }) => !isLoopback(host));
  const exposed = listenerNames.filter((name) => exposedOf(name).length > 0);
  const etcdExposed = exposed.some((name) => name !== 'gossip-addr');
  if (etcdExposed && tls === null) {
    warnings.push(
      say`etcd is reachable from other ${machine}s without TLS, so anyone who can connect ` +
        say`can read and change all data. Set ${{ action: 'tls-options' }}.`,
    );
  }
  for (const name of tls === null ? [] : exposed) {
    if (!exposedOf(name).some(({ scheme }) => scheme === 'http')) continue;
    warnings.push(
      say`${listeners[name].label} lets other ${machine}s connect to etcd without TLS.`,
    );
  }
  const hasGossipKey = [values['gossip-key-file'], values['ca-key']].some(Boolean);
  if (exposed.includes('gossip-addr') && tls !== null && !hasGossipKey) {
    warnings.push(
      say`Gossip is not encrypted, although TLS is on. Set ${{ action: 'gossip-key-options' }}.`,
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
      effect: say`Until then, only this ${machine} can connect to it.`,
    });
  }
}
