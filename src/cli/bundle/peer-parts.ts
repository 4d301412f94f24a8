import { resolve } from 'node:path';
import { option, runThere } from '../../../machines/advice/wording.ts';
import { readTlsFile } from '../../adapters/x509/read-tls-file.ts';
import { type Address, hostPort, parseAddress } from '../../base/config/address.ts';
import { defaultControlPort } from '../../base/config/control-config.ts';
import { hostOf } from '../../base/config/host-of.ts';
import type { OptionValues } from '../../base/config/options.ts';
import { textWithRemedy } from '../../base/errors/e2d-error.ts';
import { say } from '../../base/errors/say.ts';
import { readKnownAddresses } from '../../cluster/peers/known-addresses.ts';
import { bundleLimits } from '../../tools/inspect-page/page/bundle-format.ts';
import { type CollectOptions, emptyPart, type NodePart, settingsIn } from './node-part.ts';
import { remotePart } from './remote-part.ts';

export interface PeerOptions extends CollectOptions {
  readonly values: OptionValues;
  /** The value of `--peers`. */
  readonly addresses: readonly Address[] | undefined;
}

interface Peer {
  readonly name: string | null;
  readonly host: string;
  /** Null if the admin API is not enabled. */
  readonly port: number | null;
}

/** Returns the first node's part, and one part for each other node, even if it is unreachable. */
export async function withPeers(first: NodePart, options: PeerOptions): Promise<NodePart[]> {
  const peers = await findPeers(first, options.addresses);
  const selected = peers.slice(0, bundleLimits.nodes - 1);
  const skipped = peers.length - selected.length;
  const warnings = skipped === 0 ? [] : [`Skipped ${skipped} of its peers. Choose with --peers.`];
  const parts: NodePart[] = [{ ...first, warnings: first.warnings.concat(warnings) }];
  const answers = await Promise.all(selected.map((peer) => askPeer(peer, first, options)));
  for (const [index, part] of answers.entries()) {
    const expected = selected[index]?.name ?? part.name;
    const isNew = part.status === null || !parts.some((other) => isSameNode(other, part));
    if (isNew) parts.push(part);
    if (expected === part.name || answers.some(({ name }) => name === expected)) continue;
    const warning = `Not collected: ${part.name} answers at this address. Pass --peers HOST:PORT.`;
    parts.push(emptyPart(expected, part.source, warning));
  }
  return parts.slice(0, bundleLimits.nodes);
}

function isSameNode(a: NodePart, b: NodePart): boolean {
  return a.status !== null && a.status.node.nodeId === b.status?.node.nodeId;
}

async function askPeer({ name, host, port }: Peer, first: NodePart, options: PeerOptions) {
  const source = port === null ? host : hostPort(host, port);
  const missing = (why: string) => emptyPart(name ?? host, source, `Not collected: ${why}`);
  if (port === null) {
    return missing(
      say`the admin API (${option('control-addr')}) is not enabled. ${runThere('that node', 'inspect', '--bundle', 'FILE')} too.`,
    );
  }
  const { 'client-cert': certificate, 'client-key': key } = options.values;
  const ca = options.values['ca-cert'] ?? settingsIn(first.config).tls?.caCertFile;
  if (ca === undefined || certificate === undefined || key === undefined) {
    const files = { '--ca-cert': ca, '--client-cert': certificate, '--client-key': key };
    const absent = Object.entries(files).flatMap(([flag, file]) => (file ? [] : flag));
    const flags = new Intl.ListFormat('en-GB').format(absent);
    return missing(
      `the admin API needs a certificate of e2d:viewers or e2d:operators. Pass ${flags}.`,
    );
  }
  try {
    const node = {
      host,
      port,
      ca: await readTlsFile(resolve(ca)),
      certificate: await readTlsFile(resolve(certificate)),
      key: await readTlsFile(resolve(key)),
    };
    return await remotePart(node, options);
  } catch (error) {
    return missing(textWithRemedy(error));
  }
}

/** Nodes do not announce their admin port, so each is assumed to use the first node's. */
async function findPeers(
  first: NodePart,
  given: readonly Address[] | undefined,
): Promise<readonly Peer[]> {
  const port = settingsIn(first.config).remoteControl?.port ?? null;
  if (given !== undefined) {
    return given.map((address) => ({
      name: null,
      host: address.host ?? 'localhost',
      port: address.port ?? port ?? defaultControlPort,
    }));
  }
  const { members = [], peers = [] } = first.status ?? {};
  if (first.status === null || members.length + peers.length === 0) {
    return (await rememberedHosts(first)).map((host) => ({ name: null, host, port }));
  }
  // Gossip comes last, so its address wins over an outdated one in the member list.
  const urls = new Map([...members, ...peers].map(({ name, peerUrl }) => [name, peerUrl]));
  return [...urls]
    .filter(([name, url]) => name !== '' && name !== first.name && URL.canParse(url))
    .map(([name, url]) => ({ name, host: hostOf(url), port }));
}

/** Returns the hosts where the node last saw its peers, or else its seeds. */
async function rememberedHosts({ source, config }: NodePart): Promise<readonly string[]> {
  const { gossip, bootstrapAddresses = [] } = settingsIn(config);
  const log = { warn: () => undefined };
  const known = source.startsWith('/') ? await readKnownAddresses({ stateDir: source, log }) : [];
  const addresses = known.length > 0 ? known.map(parseAddress) : bootstrapAddresses;
  const hosts = addresses.flatMap((address) => address?.host ?? []);
  return [...new Set(hosts)].filter((host) => host !== gossip?.advertise.host);
}
