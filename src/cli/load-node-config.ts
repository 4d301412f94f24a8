import { isIP } from 'node:net';
import { isUnspecified } from '../config/address.ts';
import type { HostEnvironment } from '../config/host-environment.ts';
import { listenerNames, reachableAddresses, seedHosts } from '../config/hosts.ts';
import { type CommandLine, loadConfig, loadValues } from '../config/load-config.ts';
import type { NodeConfig } from '../config/node-config.ts';
import type { AskSource } from '../discovery/own-address.ts';
import { E2dError } from '../errors/e2d-error.ts';
import { readIdentity } from '../etcd/data-dir/identity-file.ts';
import { hostOf } from '../runtime/host-of.ts';

export interface LoadingOptions {
  readonly ask?: AskSource;
  /** Whether a member waits for the address at which the others know it, where that is missing. */
  readonly awaitsKnown?: boolean;
}

/**
 * Loads the configuration of this node. Where nobody names its host, a member stays at the address
 * where the others know it, and a new node takes the one at which the others are told to look for
 * it: the first interface may lead to a network in which all machines have the same address.
 *
 * @throws E2dError as `loadConfig`; `E2D_NOT_READY` also while that address is missing or not told
 */
export async function loadNodeConfig(
  flags: CommandLine,
  environment: HostEnvironment,
  { ask, awaitsKnown = false }: LoadingOptions = {},
): Promise<NodeConfig> {
  const config = await loadConfig(flags, environment);
  if (config.requiredSize === 1) return config;
  const values = await loadValues({ help: 'e2d run --help', flags }, environment);
  const named = (values['bootstrap-addrs'] ?? []).map(({ host }) => host);
  const isOpen = listenerNames.some((role) => isUnspecified(values[role].host ?? '0.0.0.0'));
  const own = reachableAddresses(environment.networkInterfaces()).map(({ address }) => address);
  const isSettled = values.host !== undefined || own.some((address) => named.includes(address));
  if (isSettled || !isOpen) return config;
  const at = (origin: string, text: string) =>
    loadConfig(
      { ...flags, given: [...flags.given, { option: 'host', origin, text }] },
      environment,
    );
  const known = await knownHosts(config);
  const [first] = known;
  if (first !== undefined) {
    // One that was given for its peers alone says nothing of where its clients look for it.
    if (!isUnspecified(values['peer-addr'].host ?? '0.0.0.0')) return config;
    const here = known.find((host) => own.includes(host));
    if (here !== undefined) return here === config.host ? config : at('identity.json', here);
    // At boot it may be late. A name says nothing of which address is meant.
    if (awaitsKnown && isIP(first) !== 0) throw notThere(first);
    return config;
  }
  const { methods, doToken } = config.discovery;
  const { findOwnAddress } = await import('../discovery/own-address.ts');
  const found = await findOwnAddress({
    own: [...new Set([config.host, ...own])],
    // Seeds may be names, which lead to addresses as those of a source do.
    methods: [{ name: 'static', argument: seedHosts(values).join() }, ...methods],
    access: { doToken, env: environment.env },
    ask,
  });
  return found === null || found === config.host ? config : at('--peer-discovery', found);
}

/** Returns the hosts at which the others know this member, or may; none for a node that is none. */
async function knownHosts({ stateDir }: NodeConfig): Promise<readonly string[]> {
  // Whatever is wrong with the file is told by the node itself.
  const identity = await readIdentity(stateDir).catch(() => null);
  if (identity === null || (identity.memberId === null && identity.plan === null)) return [];
  const { movedFrom, peerUrl } = identity;
  return [...(movedFrom === undefined ? [] : [movedFrom]), peerUrl].map(hostOf);
}

function notThere(known: string): E2dError {
  const sentence = `The others know this member at ${known}, which this machine does not have yet; --host can name another address.`;
  return new E2dError(sentence, { code: 'E2D_NOT_READY' });
}
