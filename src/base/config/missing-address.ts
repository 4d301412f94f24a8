import { createServer, isIP } from 'node:net';
import { machine, outsideHelm } from '../../../machines/advice/wording.ts';
import { say } from '../errors/say.ts';
import { isUnspecified } from './address.ts';
import { tcpListeners } from './host-of.ts';
import type { EtcdUrls, NodeConfig } from './node-config.ts';

type ListenConfig = Pick<NodeConfig, 'urls' | 'gossip' | 'remoteControl'>;

/**
 * Returns a message about the first listen address that the machine does not have (yet), or null if
 * it has all of them.
 */
export async function missingAddress(config: ListenConfig): Promise<string | null> {
  const { urls, gossip, remoteControl } = config;
  const others = [gossip.host, ...(remoteControl === null ? [] : [remoteControl.host])];
  const ip = (await missingEtcdAddress(urls)) ?? (await firstMissing(others));
  if (ip === null) return null;
  const advice = outsideHelm(
    ' If that is permanent, set --host to one of its addresses. Behind NAT, set ' +
      '--listen-client-addr, --listen-peer-addr and --listen-gossip-addr.',
  );
  return say`Cannot listen on ${ip}, because this ${machine} does not have that address.${advice}`;
}

/** Returns etcd's first listen address that the machine does not have, or null. */
function missingEtcdAddress(urls: EtcdUrls): Promise<string | null> {
  return firstMissing(requiredAddresses(urls));
}

/** A member that loses one of a name's further addresses keeps serving on the first. */
function requiredAddresses({ clientListen, peerListen, otherHosts }: EtcdUrls): readonly string[] {
  return addressesIn([...clientListen, ...peerListen]).filter((ip) => !otherHosts?.includes(ip));
}

/** Leaves out the further addresses that the machine has lost, because etcd would not start. */
export async function withoutLostAddresses(urls: EtcdUrls): Promise<EtcdUrls> {
  const { otherHosts = [], clientListen, peerListen } = urls;
  const isUsable = await Promise.all(otherHosts.map(canListenOn));
  const lost = otherHosts.filter((_, index) => !isUsable[index]);
  const kept = (all: readonly string[]) =>
    all.filter((url) => !addressesIn([url]).some((ip) => lost.includes(ip)));
  return { ...urls, clientListen: kept(clientListen), peerListen: kept(peerListen) };
}

/**
 * Returns a function that finds an address that etcd needs and the machine lacks, or null. An etcd
 * that listens on all interfaces also needs its advertised address, but only if the machine has
 * that address now. Behind NAT it never does.
 */
export function missingAddressFinder(urls: EtcdUrls): () => Promise<string | null> {
  const listening = requiredAddresses(urls);
  const advertised = addressesIn([urls.clientAdvertise, urls.peerAdvertise]).filter((ip) =>
    isIP(ip),
  );
  const present = Promise.all(advertised.map(async (ip) => ((await isMissing(ip)) ? [] : [ip])));
  return async () => firstMissing([...listening, ...(await present).flat()]);
}

function addressesIn(urls: readonly string[]): readonly string[] {
  return tcpListeners(urls).map(({ host }) => host);
}

async function firstMissing(addresses: readonly string[]): Promise<string | null> {
  for (const ip of new Set(addresses)) {
    if (!isUnspecified(ip) && (await isMissing(ip))) return ip;
  }
  return null;
}

/**
 * Tells whether the machine lacks an address, by trying to listen on it. The kernel may accept
 * addresses that no interface lists.
 */
export async function isMissing(host: string): Promise<boolean> {
  return (await listenError(host))?.code === 'EADDRNOTAVAIL';
}

/** Unlike `isMissing`, this also notices a kernel without IPv6. */
export async function canListenOn(host: string): Promise<boolean> {
  return (await listenError(host)) === null;
}

function listenError(host: string): Promise<NodeJS.ErrnoException | null> {
  return new Promise((resolve) => {
    const server = createServer();
    server.once('error', resolve);
    server.listen({ host, port: 0, exclusive: true }, () => server.close(() => resolve(null)));
  });
}
