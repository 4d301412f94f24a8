import type { DelegateVersions } from './versions.ts';
import type { Keyring } from './wire/keyring.ts';

/** The settings of the protocol. Those of memberlist keep their meaning and their LAN defaults. */
export interface GossipSettings {
  /**
   * Pause between two probes. Shorter finds failures sooner (everything about detection scales
   * with it) and costs one ping and one ack per node and interval.
   */
  readonly probeIntervalMs: number;
  /**
   * Wait for a direct answer before asking others to probe for us. Set it above the network's
   * 99th percentile; too short wastes indirect probes, too long leaves them no time.
   */
  readonly probeTimeoutMs: number;
  /**
   * How many other nodes are asked to probe an unresponsive one. More tolerate more lossy links, at
   * one packet each.
   */
  readonly indirectChecks: number;
  /**
   * Whether to also ping an unresponsive node over TCP, which tolerates a network that drops UDP.
   */
  readonly tcpFallbackPing: boolean;
  /**
   * A suspect is declared dead after `suspicionMult × max(1, log10(nodes)) × probeIntervalMs` at
   * the earliest. Higher gives a slow node more time to refute, and finds real failures later.
   */
  readonly suspicionMult: number;
  /**
   * The longest suspicion timeout, as a multiple of the shortest. It applies without confirmations.
   */
  readonly suspicionMaxTimeoutMult: number;
  /**
   * The highest factor by which our own bad health lengthens probes. A higher value causes fewer
   * suspicions and slower detection.
   */
  readonly awarenessMaxMultiplier: number;
  /** The event loop delay at which this node counts as slow and stops suspecting others. */
  readonly slowLoopMs: number;
  /**
   * The gossip interval while there are updates. A shorter one spreads them faster, in more
   * packets.
   */
  readonly gossipIntervalMs: number;
  /** The number of nodes contacted per round. More spread updates faster, at one packet each. */
  readonly gossipNodes: number;
  /**
   * A new update is sent immediately, unless the last round was less than this long ago. This caps
   * the rounds per second during a burst. A shorter time spreads bursts faster.
   */
  readonly eagerGossipMs: number;
  /**
   * An update is sent `retransmitMult × ceil(log10(nodes + 1))` times, and once more to
   * `gossipNodes`. A higher value survives more packet loss, at the cost of more packets.
   */
  readonly retransmitMult: number;
  /**
   * How long dead nodes are remembered and still receive updates, so that they can refute. A longer
   * time lets longer partitions heal automatically, but blocks the name for other addresses longer.
   */
  readonly gossipToTheDeadTimeMs: number;
  /**
   * How long until another address may take a dead node's name. 0 means only after the node has
   * been forgotten. A lower value admits a replacement sooner, but also an accidental duplicate.
   */
  readonly deadNodeReclaimTimeMs: number;
  /**
   * Decides from their metadata whether a live node yields its name to a node at another address.
   * By default, it never does.
   */
  readonly yieldsName: (holder: Uint8Array, claimant: Uint8Array) => boolean;
  /**
   * Pause between two full exchanges with a random node; repairs lost gossip. One connection each.
   */
  readonly pushPullIntervalMs: number;
  /** The longest time that one whole TCP exchange may take. */
  readonly tcpTimeoutMs: number;
  /** The most streams served at the same time; when there are more, an older one is closed. */
  readonly maxStreams: number;
  /** Largest datagram we send. Above the path's MTU packets are fragmented and lost more easily. */
  readonly udpBufferBytes: number;
  /**
   * Whether to compress outgoing data, which trades CPU for bytes. Packets are compressed only if
   * that makes them shorter.
   */
  readonly compress: boolean;
  /**
   * How a node with keys treats plaintext while a pool migrates to encryption. Set it on every node
   * to `sent` (which also accepts it), then to `accepted`, then to `refused`.
   */
  readonly plaintext: 'refused' | 'accepted' | 'sent';
  /**
   * The delays between attempts to reach a bootstrap address while no other node is known. The last
   * node to start, or a single-node cluster that grows, keeps the others waiting this long.
   */
  readonly bootstrapMinDelayMs: number;
  readonly bootstrapMaxDelayMs: number;
  /**
   * The delays between attempts to reach bootstrap addresses without a live member, while other
   * nodes are alive. These attempts merge two halves of a pool that have forgotten each other.
   * Longer delays cost less if an address is really gone, but merge later.
   */
  readonly mergeMinDelayMs: number;
  readonly mergeMaxDelayMs: number;
  /** The most nodes remembered: a limit on what a hostile peer can make us keep. */
  readonly maxNodes: number;
  /** The application's protocol versions; one pool must agree. Serf agents want 2 to 5. */
  readonly delegate: DelegateVersions;
}

/** memberlist's LAN profile, and our own additions. */
export const LAN_SETTINGS: GossipSettings = {
  probeIntervalMs: 1000,
  probeTimeoutMs: 500,
  indirectChecks: 3,
  tcpFallbackPing: true,
  suspicionMult: 4,
  suspicionMaxTimeoutMult: 6,
  awarenessMaxMultiplier: 8,
  slowLoopMs: 250,
  gossipIntervalMs: 200,
  gossipNodes: 3,
  eagerGossipMs: 20,
  retransmitMult: 4,
  gossipToTheDeadTimeMs: 30_000,
  deadNodeReclaimTimeMs: 0,
  yieldsName: () => false,
  pushPullIntervalMs: 30_000,
  tcpTimeoutMs: 10_000,
  maxStreams: 64,
  udpBufferBytes: 1400,
  compress: true,
  plaintext: 'refused',
  bootstrapMinDelayMs: 100,
  bootstrapMaxDelayMs: 1_000,
  mergeMinDelayMs: 1000,
  mergeMaxDelayMs: 5_000,
  maxNodes: 4096,
  delegate: { min: 0, max: 0, current: 0 },
};

/**
 * Returns the keys that encrypt what we send; undefined without a keyring, and as long as plaintext
 * is sent.
 */
export function sendingKeys({
  keyring,
  settings,
}: {
  readonly keyring: Keyring | undefined;
  readonly settings: Pick<GossipSettings, 'plaintext'>;
}): Keyring | undefined {
  return settings.plaintext === 'sent' ? undefined : keyring;
}
