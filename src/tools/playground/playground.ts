import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import type { Member } from '../../../machines/facts.ts';
import type { StatusReport } from '../../../machines/status-report.ts';
import { createEndpointPool } from '../../adapters/etcd/client/endpoint-pool.ts';
import { ClientProxy } from './client-proxy.ts';
import { describeLogLine } from './describe-log-line.ts';
import type { FeedLine } from './feed.ts';
import { KeptDirectory } from './kept-directory.ts';
import { type Listeners, loopbackListeners } from './loopback.ts';
import { IsolatedNetwork, partitionBlocker } from './network.ts';
import { PlaygroundNode } from './playground-node.ts';
import { eventsBetween } from './report-events.ts';
import { Sandbox } from './sandbox.ts';
import { Writer } from './writer.ts';

export interface PlaygroundOptions {
  readonly size: number;
  /** The directory of a persistent cluster, or null for a temporary one. */
  readonly keep: string | null;
  /** The command that runs e2d: the Node.js binary, its flags and the main script. */
  readonly program: readonly string[];
  /** The directory of the etcd binary. */
  readonly etcdBinDir: string;
  readonly environment: NodeJS.ProcessEnv;
  /** Gets the status of the e2d with this state directory. Rejects if it does not answer. */
  readonly askStatus: (stateDir: string, timeoutMs: number) => Promise<StatusReport>;
  readonly onFeed: (line: FeedLine) => void;
}

/**
 * Short timeouts let the user see a removal within a minute. The high removal limit keeps a long
 * session from hitting the limit that protects real clusters.
 */
const nodeFlags = [
  ...['--health-check-timeout', '10s', '--health-check-interval', '1s'],
  ...['--max-removals-per-hour', '1000'],
];
const portsInNamespace = { clientPort: 2379, peerPort: 2380, gossipPort: 7980 };
const pollIntervalMs = 300;
const requestTimeoutMs = 1_000;

interface Resources {
  readonly sandbox: Sandbox | KeptDirectory;
  readonly network: IsolatedNetwork | null;
  readonly listeners: readonly Listeners[];
  readonly proxy: ClientProxy;
}

const keptClusterPartitionMessage = 'Network partitions are not available with --keep.';

/** A real local cluster for fault injection. It cleans up everything except a kept directory. */
export class Playground {
  readonly nodes: PlaygroundNode[] = [];
  readonly writer: Writer;
  /** Why nodes cannot be partitioned, or null if they can. */
  readonly obstacle: string | null;
  readonly #options: PlaygroundOptions;
  readonly #sandbox: Sandbox | KeptDirectory;
  readonly #proxy: ClientProxy;
  readonly #network: IsolatedNetwork | null;
  readonly #endpoints = createEndpointPool();
  readonly #reports = new Map<PlaygroundNode, StatusReport>();
  readonly #startedMs = performance.now();
  readonly #stop = new AbortController();
  readonly #polling: Promise<unknown>;

  private constructor(
    options: PlaygroundOptions,
    { sandbox, network, listeners, proxy }: Resources,
  ) {
    this.#options = options;
    this.#sandbox = sandbox;
    this.#network = network;
    this.#proxy = proxy;
    this.obstacle =
      network !== null
        ? null
        : options.keep === null
          ? partitionBlocker()
          : keptClusterPartitionMessage;
    for (const [index, one] of listeners.entries()) {
      this.nodes.push(this.#createNode(one, index, listeners));
    }
    this.writer = new Writer(
      this.nodes.map(({ url }) => url),
      this.#endpoints,
    );
    this.#polling = Promise.all(this.nodes.map((node) => this.#pollStatus(node)));
  }

  /** Creates the directories and, if possible, the isolated network. Then starts every e2d. */
  static async start(options: PlaygroundOptions): Promise<Playground> {
    const { size, keep } = options;
    const sandbox = keep === null ? new Sandbox() : await KeptDirectory.open(keep, size);
    let network: IsolatedNetwork | null = null;
    let proxy: ClientProxy | null = null;
    try {
      if (sandbox instanceof Sandbox && partitionBlocker() === null) {
        const { directory, networkId: id } = sandbox;
        network = await IsolatedNetwork.create({ size, directory, id });
      }
      const listeners =
        sandbox instanceof KeptDirectory
          ? sandbox.listeners
          : (network?.places.map(({ host }) => ({ host, ...portsInNamespace })) ??
            (await loopbackListeners(size)));
      proxy = await ClientProxy.open(() => playground.#servingMember());
      const playground = new Playground(options, { sandbox, network, listeners, proxy });
      for (const node of playground.nodes) node.start();
      return playground;
    } catch (error) {
      proxy?.close();
      network?.destroy();
      await sandbox.remove();
      throw error;
    }
  }

  /** Aborts when the playground ends. */
  get signal(): AbortSignal {
    return this.#stop.signal;
  }

  get elapsedMs(): number {
    return performance.now() - this.#startedMs;
  }

  /** The directory that is kept afterwards, or null if nothing is kept. */
  get keptIn(): string | null {
    return this.#options.keep;
  }

  /** The address for the user's own client. */
  get clientAddress(): string {
    return this.#proxy.address;
  }

  /** Returns a node's latest report, or null while it does not answer. */
  reportOf(node: PlaygroundNode): StatusReport | null {
    return this.#reports.get(node) ?? null;
  }

  /** Partitions a node from the network. Works only if `obstacle` is null. */
  cut(node: PlaygroundNode): void {
    this.#network?.cut(node.host);
    node.isDisconnected = this.#network !== null;
  }

  heal(node: PlaygroundNode): void {
    this.#network?.heal(node.host);
    node.isDisconnected = false;
  }

  /** Adds a line from `who` to the feed. */
  addFeedLine(who: string, text: string): void {
    this.#options.onFeed({ atMs: this.elapsedMs, who, text });
  }

  /** Returns the node that claims to be leader with the highest term, or null if none does. */
  async leaderAmong(nodes: readonly PlaygroundNode[]): Promise<PlaygroundNode | null> {
    const leaderClaims = await Promise.all(
      nodes.map(async (node) => {
        const status = await this.#endpoints
          .at(node.url)
          .status({ timeoutMs: requestTimeoutMs })
          .catch(() => null);
        const isLeader = status !== null && status.leaderId === status.memberId;
        return isLeader ? { node, term: status.raftTerm } : null;
      }),
    );
    // A partitioned or paused leader may not know yet that it was replaced.
    const leaders = leaderClaims.filter((one) => one !== null).sort((a, b) => b.term - a.term);
    return leaders[0]?.node ?? null;
  }

  /**
   * Returns the members if the cluster is healthy and stable, and otherwise null. The members must
   * be exactly the nodes, all voters, and each node must confirm that and answer a quorum read.
   */
  async healthyMembers(): Promise<readonly Member[] | null> {
    const lists = await Promise.all(this.nodes.map((node) => this.#membersSeenBy(node)));
    const [first] = lists;
    const names = this.nodes.map(({ name }) => name).join();
    const isHealthy = lists.every((members) => {
      const sameIds = members?.map(({ id }) => id).join() === first?.map(({ id }) => id).join();
      return sameIds && members?.map(({ name }) => name).join() === names;
    });
    return isHealthy && first !== undefined ? first : null;
  }

  /** Checks whether a node accepts a write right now. */
  async takesWrites(node: PlaygroundNode): Promise<boolean> {
    const options = { timeoutMs: requestTimeoutMs };
    const put = this.#endpoints.at(node.url).put('/playground-probe', node.name, options);
    return put.then(
      () => true,
      () => false,
    );
  }

  /** Kills every process, and removes the directory and the network. */
  async destroy(): Promise<void> {
    this.#stop.abort();
    await Promise.all([this.writer.stop(), this.#polling]);
    this.#endpoints.close();
    this.#proxy.close();
    await this.#sandbox.remove();
    this.#network?.destroy();
  }

  /** Returns the address of a member that is believed to accept writes. */
  #servingMember(): string {
    const serving = this.nodes.find((node) => {
      const isReachable = !node.isDisconnected && !node.processes().paused;
      return isReachable && this.reportOf(node)?.quorum.state === 'held';
    });
    return new URL((serving ?? this.nodes[0])?.url ?? '').host;
  }

  async #membersSeenBy(node: PlaygroundNode): Promise<readonly Member[] | null> {
    const report = this.reportOf(node);
    if (report === null || !/standing\.voting/.test(report.node.state)) return null;
    const list = await this.#endpoints
      .at(node.url)
      .memberList({ timeoutMs: requestTimeoutMs })
      .catch(() => null);
    if (list === null || list.members.some(({ learner }) => learner)) return null;
    return [...list.members].sort((a, b) => (a.name < b.name ? -1 : 1));
  }

  async #pollStatus(node: PlaygroundNode): Promise<void> {
    const { signal } = this.#stop;
    while (!signal.aborted) {
      const before = this.reportOf(node);
      const report = await this.#options
        .askStatus(node.stateDir, requestTimeoutMs)
        .catch(() => null);
      if (signal.aborted) return;
      if (report === null) this.#reports.delete(node);
      else this.#reports.set(node, report);
      for (const text of eventsBetween(before, report)) this.addFeedLine(node.name, text);
      await pause(pollIntervalMs, null, { signal }).catch(() => undefined);
    }
  }

  #createNode(listeners: Listeners, index: number, all: readonly Listeners[]): PlaygroundNode {
    const { program, environment, size, etcdBinDir } = this.#options;
    const name = `n${index + 1}`;
    const isolatedNode = this.#network?.places[index];
    const seeds = all.map(({ host, gossipPort }) => `${host}:${gossipPort}`).join(',');
    return new PlaygroundNode({
      name,
      directory: join(this.#sandbox.directory, name),
      listeners,
      commandPrefix: isolatedNode?.commandPrefix ?? [],
      reachableAt: isolatedNode?.reachableAt ?? `${listeners.host}:${listeners.clientPort}`,
      program,
      flags: [
        ...['-n', String(size), '--etcd-bin-dir', etcdBinDir, ...nodeFlags],
        ...(size === 1 ? [] : ['--bootstrap-addrs', seeds]),
      ],
      environment,
      onLine: (line) => {
        const text = describeLogLine(line);
        if (text !== null) this.addFeedLine(name, text);
      },
    });
  }
}
