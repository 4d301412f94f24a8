import { isIP } from 'node:net';
import { networkInterfaces } from 'node:os';
import { option, words } from '../../../machines/advice/wording.ts';
import type { Identity } from '../../../machines/facts.ts';
import { createGossip } from '../../adapters/gossip/gossip.ts';
import { GossipError } from '../../adapters/gossip/gossip-error.ts';
import type { Keyring } from '../../adapters/gossip/wire/keyring.ts';
import { systemClock } from '../../base/clock/clock.ts';
import { hostPort, parseAddress } from '../../base/config/address.ts';
import { reachableAddresses } from '../../base/config/hosts.ts';
import type { GossipConfig, NodeConfig } from '../../base/config/node-config.ts';
import { E2dError } from '../../base/errors/e2d-error.ts';
import type { Log } from '../../base/log/create-log.ts';
import { describeGossipProblem } from './gossip-advice.ts';
import { persistKnownAddresses, readKnownAddresses } from './known-addresses.ts';
import { PeerGossip, poolConfig } from './peer-gossip.ts';
import { isSingleNode } from './single-node.ts';

export interface RealPeersOptions {
  /** Undefined if gossip is not encrypted. */
  readonly keyring: Keyring | undefined;
  readonly log: Log;
}

/** Joins the gossip pool over real sockets. */
export async function joinRealGossip(
  config: NodeConfig,
  identity: Identity,
  { keyring, log }: RealPeersOptions,
): Promise<PeerGossip> {
  const incarnation = incarnationAt(systemClock.wallTime());
  const addressFile = { stateDir: config.stateDir, log };
  const known = await readKnownAddresses(addressFile);
  const gossip = inFamilyOfPeers(config.gossip, known);
  const settings = poolConfig({ ...config, gossip }, identity.name);
  const pool = createGossip({ ...settings, keyring, incarnation });
  pool.problems$.subscribe((problem) =>
    log.warn({ code: problem.code, subject: problem.subject }, describeGossipProblem(problem)),
  );
  const options = { known, log, listensOnly: isSingleNode(config, identity) };
  const peers = await PeerGossip.start(identity.name, pool, options).catch((error) => {
    throw error instanceof GossipError ? gossipStartError(error) : error;
  });
  persistKnownAddresses(peers.addresses$(), addressFile);
  const { discovery, requiredSize } = config;
  const { host, port } = gossip.advertise;
  const ownAddress = hostPort(host, port);
  log.info(`This node's gossip address is ${ownAddress}.`);
  if (discovery.methods.length > 0) {
    const access = { doToken: discovery.doToken, own: ownAddress, env: process.env };
    // Discovery may list any address of the host name, because gossip listens on all of them.
    const ofName = gossip.otherHosts === undefined ? [] : [gossip.host, ...gossip.otherHosts];
    const ownAddresses = () =>
      reachableAddresses(networkInterfaces())
        .map(({ address }) => address)
        .filter((address) => !ofName.includes(address));
    const discoveryOptions = {
      methods: discovery.methods,
      access,
      port,
      ownAddresses,
      clock: systemClock,
      log,
    };
    peers.discover(discoveryOptions, requiredSize);
  }
  return peers;
}

/**
 * Advertises an address of the family that the known peers use. While a network gains a second
 * family, this node may prefer one that they do not have yet.
 */
export function inFamilyOfPeers(gossip: GossipConfig, known: readonly string[]): GossipConfig {
  const { host, otherHosts = [], advertise } = gossip;
  if (advertise.host !== host) return gossip;
  const families = known.map((address) => isIP(parseAddress(address)?.host ?? ''));
  const shared = [host, ...otherHosts].find((one) => families.includes(isIP(one)));
  return { ...gossip, advertise: { ...advertise, host: shared ?? host } };
}

/**
 * Returns the error for gossip that cannot start. An address in use gets no remedy, because it may
 * be free a minute later.
 */
function gossipStartError(cause: GossipError): E2dError {
  const isInUse = cause.code === 'GOSSIP_ADDRESS_IN_USE';
  const remedy = words`Set ${option('gossip-addr')} to an address and port that e2d can bind.`;
  return new E2dError(`Cannot start gossip: ${cause.message}.`, {
    code: 'E2D_GOSSIP_ADDR',
    ...(isInUse ? {} : { remedy }),
    cause,
  });
}

const maxInitialIncarnation = 0xf000_0000;

/**
 * Returns an incarnation above that of every earlier run, provided that the clock has advanced. If
 * it has not, the node raises its incarnation once the pool tells it the earlier one (S21).
 */
function incarnationAt(now: Date): number {
  return Math.min(Math.max(1, Math.floor(now.getTime() / 1000)), maxInitialIncarnation);
}
