import { mkdirSync, rmSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { processesIn } from '../../src/tools/playground/processes.ts';
import { ClusterTls, type ClusterTlsOptions } from './cluster-tls.ts';
import { ContinuousWriter } from './continuous-writer.ts';
import { type HealthyView, healthyView } from './healthy-view.ts';
import { LoopbackBlock } from './loopback.ts';
import { MembershipRecorder } from './membership-recorder.ts';
import { Nat } from './nat.ts';
import { pauseProcess } from './pause-process.ts';
import { temporaryDirectory } from './temporary-directory.ts';
import { TestNode, type TestNodeOptions } from './test-node.ts';
import { waitUntil } from './wait-until.ts';

/** Where a node runs, if not on its own loopback address. */
export type NodeLocation = Pick<TestNodeOptions, 'host'> &
  Partial<Pick<TestNodeOptions, 'commandPrefix' | 'reachableAt'>>;

export interface TestClusterOptions {
  readonly size: number;
  /** Added to every node's flags; later ones win. */
  readonly flags?: readonly string[];
  /** Keeps e2d's default timeouts. Otherwise they are shortened. */
  readonly defaultTimeouts?: boolean;
  /** One place per node. Default: loopback addresses. */
  readonly places?: readonly NodeLocation[];
  /** Passes no bootstrap addresses, so `flags` must configure discovery. */
  readonly isDiscovered?: boolean;
  /** Gives every node certificates, and connects to it only over TLS. */
  readonly tls?: ClusterTlsOptions;
  /** Puts each node behind a `Nat`. Nothing answers at a single node's advertised address. */
  readonly behindNat?: boolean;
  /** Gives each node a `--wal-dir`. */
  readonly separateWal?: boolean;
}

const shortTimeouts = ['--health-check-timeout', '6s', '--health-check-interval', '2s'];

/** A flag that keeps the leader in place when the machine stalls for a few seconds. */
export const stableLeader = '--etcd-extra-args=--election-timeout=5000';

/** A cluster of real e2d and etcd processes on this machine, with one address per node. */
export class TestCluster {
  readonly nodes: TestNode[] = [];
  readonly directory = temporaryDirectory('cluster');
  /** Null for plain HTTP. */
  readonly tls: ClusterTls | null;
  readonly #options: TestClusterOptions;
  readonly #flags: readonly string[];
  readonly #bootstrapAddresses: readonly string[];
  readonly #block = new LoopbackBlock();
  readonly #watchers: { stop(): Promise<void> }[] = [];
  readonly #nats: Nat[] = [];
  #addedCount = 0;
  readonly #destroyNow = (): void => {
    for (const node of this.nodes) node.destroy();
  };

  constructor(options: TestClusterOptions) {
    this.#options = options;
    this.tls = options.tls === undefined ? null : new ClusterTls(this.directory, options.tls);
    const timeouts = options.defaultTimeouts === true ? [] : shortTimeouts;
    this.#flags = [...timeouts, ...(options.flags ?? [])];
    const places = options.places ?? this.#loopbackLocations(options.size);
    this.#bootstrapAddresses =
      options.size === 1 || options.isDiscovered ? [] : places.map((place) => `${place.host}:7980`);
    for (const place of places) this.addNode({ place });
    process.on('exit', this.#destroyNow);
  }

  /** Returns a node with the name and files of a stopped one, at another address. */
  moved(node: TestNode, options: { place?: NodeLocation; flags?: string[] } = {}): TestNode {
    return this.addNode({ ...options, name: node.name, directory: dirname(node.dataDir) });
  }

  /** Adds a node that knows the cluster's bootstrap addresses, without starting it. */
  addNode(
    options: {
      place?: NodeLocation;
      name?: string | null;
      size?: number;
      flags?: string[];
      directory?: string;
    } = {},
  ): TestNode {
    this.#addedCount += 1;
    const number = this.#addedCount;
    const directory = options.directory ?? join(this.directory, `n${number}`);
    mkdirSync(directory, { recursive: true });
    const place = options.place ?? { host: this.#block.next() };
    const { size, behindNat, separateWal } = this.#options;
    const nat = behindNat ? new Nat(place.host) : null;
    const node = new TestNode({
      ...place,
      ...(nat && { reachableAt: nat.reachableAt }),
      ...(separateWal && { walDir: join(directory, 'wal') }),
      ...(this.tls === null
        ? {}
        : { tls: this.tls.client, etcdVariables: this.tls.gatewayVariables }),
      name: options.name === undefined ? `n${number}` : options.name,
      directory,
      size: options.size ?? size,
      bootstrapAddresses: this.#bootstrapAddresses,
      flags: [
        ...(this.tls?.flagsFor(place.host) ?? []),
        ...(this.tls?.nodeLoginFlags ?? []),
        ...(nat?.flags ?? []),
        ...this.#flags,
        ...(options.flags ?? []),
      ],
    });
    if (nat !== null && size > 1) {
      nat.open();
      this.#nats.push(nat);
    }
    this.nodes.push(node);
    return node;
  }

  /** Returns the node at this index. Throws if there is none. */
  node(index: number): TestNode {
    const node = this.nodes[index];
    if (node === undefined) throw new Error(`the cluster has no node ${index}`);
    return node;
  }

  start(): void {
    for (const node of this.nodes) node.start();
  }

  /** Starts all nodes and waits until the cluster is healthy. */
  async startHealthy(): Promise<HealthyView> {
    this.start();
    return this.isHealthy();
  }

  /**
   * Resolves when the members are exactly `nodes` as started voters, every one of them answers a
   * linearizable read, and all agree on the member list, the cluster id and the leader.
   */
  async isHealthy(
    nodes: readonly TestNode[] = this.nodes,
    withinMs = 45_000,
  ): Promise<HealthyView> {
    return waitUntil(() => healthyView(nodes), {
      what: `${nodes.length} members are healthy voters`,
      withinMs,
      explain: () => this.explain(),
    });
  }

  /** Returns the leader among the running nodes. */
  async leader(): Promise<TestNode> {
    return waitUntil(
      async () => {
        for (const node of this.nodes) {
          // A frozen node must not block the search, which is retried anyway.
          const status = await node.gateway.status(1_500).catch(() => null);
          if (status !== null && status.leaderId === status.memberId) return node;
        }
        return null;
      },
      { what: 'a member leads', withinMs: 20_000, explain: () => this.explain() },
    );
  }

  /** Returns the node that writes the change log, which need not be the leader. */
  backupWriter(): Promise<TestNode> {
    return waitUntil(
      async () => {
        const leader = await this.leader();
        const asked = leader.e2dPid === null ? await this.follower() : leader;
        const { writer, changes } = (await asked.report()).snapshots ?? {};
        if (writer === undefined) return changes !== undefined && asked;
        return this.nodes.find(({ name, e2dPid }) => name === writer && e2dPid !== null);
      },
      { what: 'a node writes the change log', withinMs: 60_000, explain: () => this.explain() },
    );
  }

  /** Returns a running follower. */
  async follower(): Promise<TestNode> {
    const leader = await this.leader();
    const follower = this.nodes.find((node) => node !== leader && node.e2dPid !== null);
    if (follower === undefined) throw new Error('the cluster has no follower');
    return follower;
  }

  /** Starts a client that writes until it is stopped or the cluster is destroyed. */
  writer(nodes: readonly TestNode[] = this.nodes, everyMs?: number): ContinuousWriter {
    const writer = new ContinuousWriter(
      nodes.map((node) => node.endpoint),
      everyMs,
    );
    this.#watchers.push(writer);
    return writer;
  }

  /** Starts recording all member IDs and cluster IDs that appear. */
  recorder(nodes: readonly TestNode[] = this.nodes): MembershipRecorder {
    const recorder = new MembershipRecorder(nodes.map((node) => node.endpoint));
    this.#watchers.push(recorder);
    return recorder;
  }

  /** Runs `work` while every e2d is paused, so that no file changes or disappears under it. */
  async whileE2dIsPaused<T>(work: () => T): Promise<T> {
    const pids = this.nodes.flatMap(({ e2dPid }) => e2dPid ?? []);
    try {
      await Promise.all(pids.map(pauseProcess));
      return work();
    } finally {
      for (const pid of pids) process.kill(pid, 'SIGCONT');
    }
  }

  async explain(): Promise<string> {
    const parts = await Promise.all(this.nodes.map((node) => node.explain()));
    const lists = await Promise.all(
      this.nodes.map((node) =>
        node.gateway.members().then(
          (list) => `${node.host} lists ${JSON.stringify(list)}`,
          (error: Error) => error.message,
        ),
      ),
    );
    return [...parts, ...lists].join('\n');
  }

  /** Kills all processes and removes all files. `E2D_KEEP_TEST_FOLDERS=1` keeps the files. */
  async destroy(): Promise<void> {
    await Promise.all(this.#watchers.map((watcher) => watcher.stop()));
    const killAndCheckExited = () => {
      // Kill repeatedly, because an etcd that e2d was just spawning may appear only afterwards.
      this.#destroyNow();
      return this.nodes.every(({ dataDir }) => processesIn(dirname(dataDir), 'etcd').length === 0);
    };
    await waitUntil(killAndCheckExited, {
      what: 'every process of the cluster is gone',
      withinMs: 30_000,
    });
    for (const nat of this.#nats) nat.close();
    process.off('exit', this.#destroyNow);
    if (process.env['E2D_KEEP_TEST_FOLDERS'] === undefined) {
      rmSync(this.directory, { recursive: true, force: true, maxRetries: 5 });
    }
  }

  #loopbackLocations(count: number): NodeLocation[] {
    return Array.from({ length: count }, () => ({ host: this.#block.next() }));
  }
}
