import { isIP } from 'node:net';
import { machine, outsideHelm } from '../../../machines/advice/wording.ts';
import { textOf } from '../errors/e2d-error.ts';
import { say } from '../errors/say.ts';
import { isLinkLocal, isLoopback, isUnspecified, parseAddress } from './address.ts';
import type { HostEnvironment } from './host-environment.ts';
import { addressesOfName, type NameAddresses } from './name-addresses.ts';
import type { TlsFiles } from './node-config.ts';
import type { OptionValues } from './options.ts';
import type { MutableFindings } from './raw-values.ts';
import type { Origins } from './values.ts';
import { optionLabel } from './values.ts';

/** The options of the three listeners: etcd clients, etcd peers, and gossip. */
export const listenerNames = ['client-addr', 'peer-addr', 'gossip-addr'] as const;
export type ListenerName = (typeof listenerNames)[number];

export interface ListenerRequest {
  readonly values: OptionValues;
  readonly origins: Origins;
  readonly tls: Pick<TlsFiles, 'migration'> | null;
  readonly environment: HostEnvironment;
}

/** A host as it is advertised (a name is not resolved), and its IP addresses. */
export interface Host extends NameAddresses {
  readonly advertised: string;
}

/** Returns a host that is used as it is written. */
export function literalHost(ip: string): Host {
  return { advertised: ip, ip, listenIps: [ip], absentIps: [] };
}

/**
 * Chooses the host for addresses that do not specify one. Returns undefined if there is none, and
 * adds that to the findings.
 */
export async function chooseHost(
  request: ListenerRequest,
  findings: MutableFindings,
): Promise<Host | undefined> {
  const { values, origins, tls, environment } = request;
  if (values.host !== undefined) {
    return resolve(optionLabel('host', origins), values.host, { ...request, findings });
  }
  const configuredHosts = listenerNames.map((listener) => values[listener].host);
  if (
    values['required-cluster-size'] === 1 &&
    tls === null &&
    configuredHosts.every((host) => host === null)
  ) {
    return literalHost('127.0.0.1');
  }
  const detected = firstReachableAddress(environment.networkInterfaces(), seedHosts(values));
  if (detected !== undefined) return literalHost(detected);
  const [client] = configuredHosts;
  if (client && configuredHosts.every((host) => host !== null && !isUnspecified(host))) {
    return resolve(optionLabel('client-addr', origins), client, { ...request, findings });
  }
  findings.missing.push(
    say`No active network interface has a non-loopback address.${outsideHelm(' Set --host to the address to use.')}`,
  );
  return undefined;
}

/** Returns the hosts that `--bootstrap-addrs` and `--peer-discovery static` name. */
export function seedHosts(
  values: Pick<OptionValues, 'bootstrap-addrs' | 'peer-discovery'>,
): readonly string[] {
  const staticSeeds = (values['peer-discovery'] ?? [])
    .filter(({ name }) => name === 'static')
    .flatMap(({ argument }) => argument.split(','))
    .map(parseAddress);
  return [...(values['bootstrap-addrs'] ?? []), ...staticSeeds].flatMap((one) => one?.host ?? []);
}

interface ResolveContext {
  readonly values: ListenerRequest['values'];
  readonly environment: HostEnvironment;
  readonly findings: MutableFindings;
}

/**
 * Resolves one of this node's own hosts, because etcd binds only IP addresses. Returns undefined if
 * there is no usable address, and adds that to the findings.
 */
export async function resolve(
  origin: string,
  host: string,
  { values, environment, findings }: ResolveContext,
): Promise<Host | undefined> {
  if (isIP(host) !== 0) return literalHost(host);
  let addresses: NameAddresses;
  try {
    addresses = await addressesOfName(host, environment);
  } catch (error) {
    findings.missing.push(`Cannot resolve the host "${host}" of ${origin} (${textOf(error)}).`);
    return undefined;
  }
  const { ip } = addresses;
  if (isLoopback(ip) && !isLoopback(host) && mayHaveRemotePeers(host, values)) {
    // This happens with a wrong /etc/hosts, or while the machine has no other address yet.
    findings.missing.push(
      say`The host "${host}" of ${origin} resolves to the loopback address ${ip}, which other ${machine}s cannot reach.`,
    );
    return undefined;
  }
  return { advertised: host, ...addresses };
}

/** A cluster is on one machine if its seeds are loopback addresses, or several ports of `host`. */
function mayHaveRemotePeers(host: string, values: OptionValues): boolean {
  if (values['required-cluster-size'] === 1) return false;
  const seeds = values['bootstrap-addrs'];
  if (seeds === undefined || values['peer-discovery'] !== undefined) return true;
  const hasSeveralPorts = new Set(seeds.map(({ port }) => port)).size > 1;
  return !seedHosts(values).every((seed) => isLoopback(seed) || (seed === host && hasSeveralPorts));
}

/**
 * Returns the first address that is neither internal nor link-local, IPv4 before IPv6, or
 * undefined. An address in `preferred` wins, because the first interface may be on a network in
 * which all machines have the same address.
 */
export function firstReachableAddress(
  interfaces: ReturnType<HostEnvironment['networkInterfaces']>,
  preferred: readonly string[] = [],
): string | undefined {
  const candidates = reachableAddresses(interfaces);
  const found =
    candidates.find(({ address }) => preferred.includes(address)) ??
    candidates.find(({ family }) => family === 'IPv4') ??
    candidates[0];
  return found?.address;
}

/** Returns all addresses that are neither internal nor link-local. */
export function reachableAddresses(interfaces: ReturnType<HostEnvironment['networkInterfaces']>) {
  return Object.values(interfaces)
    .flatMap((addresses) => addresses ?? [])
    .filter(({ internal, address }) => !internal && !isLinkLocal(address));
}
