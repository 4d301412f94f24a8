import { type ChildProcess, execFile, spawn } from 'node:child_process';
import { mkdirSync, mkdtempSync, openSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { promisify } from 'node:util';
import { isRunning, killAndWait, signal } from '../src/tools/playground/processes.ts';
import { etcdctlFlags, registerTlsEndpoint } from '../test/support/client-access.ts';
import { ClusterTls } from '../test/support/cluster-tls.ts';
import { EtcdGateway } from '../test/support/etcd-gateway.ts';
import { type HealthyView, healthyView } from '../test/support/healthy-view.ts';
import { LoopbackBlock } from '../test/support/loopback.ts';
import { waitUntil } from '../test/support/wait-until.ts';
import { median, secondsOf } from './compare.ts';
import { findNodeWithRole } from './roles.ts';

const run = promisify(execFile);
/** Enough for a database of several GB. */
export const withinMs = 7_200_000;

/** How etcd joins: `new` with the initial members, or `existing` with the current members. */
export interface Join {
  readonly state: 'new' | 'existing';
  readonly initialCluster: string;
}

/** One etcd process with an address and a data directory, started without e2d. */
export class PlainMember {
  readonly host: string;
  readonly name: string;
  readonly gateway: EtcdGateway;
  readonly #directory: string;
  readonly #flags: readonly string[];
  readonly #scheme: 'http' | 'https';
  #etcd: ChildProcess | null = null;

  constructor(options: {
    host: string;
    name: string;
    directory: string;
    flags: readonly string[];
    tls: ClusterTls | null;
  }) {
    const { host, tls } = options;
    this.host = host;
    this.name = options.name;
    this.#directory = options.directory;
    this.#flags = [...options.flags, ...(tls === null ? [] : tlsFlags(tls, host))];
    this.#scheme = tls === null ? 'http' : 'https';
    if (tls !== null) registerTlsEndpoint(`${host}:2379`, tls.client);
    this.gateway = new EtcdGateway(`${host}:2379`);
  }

  get peerUrl(): string {
    return `${this.#scheme}://${this.host}:2380`;
  }

  get dataDir(): string {
    return this.#directory;
  }

  get etcdPid(): number {
    if (this.#etcd?.pid === undefined) throw new Error(`etcd of ${this.host} was not started`);
    return this.#etcd.pid;
  }

  /** `binDir` selects another etcd binary than the default one. */
  start(join: Join, moreFlags: readonly string[] = [], binDir?: string): void {
    mkdirSync(this.#directory, { recursive: true, mode: 0o700 });
    const log = openSync(`${this.#directory}.log`, 'a');
    const client = `${this.#scheme}://${this.host}:2379`;
    this.#etcd = spawn(
      binDir === undefined ? binaryPath('etcd') : `${binDir}/etcd`,
      [
        ...['--name', this.name, '--data-dir', this.#directory],
        ...['--listen-client-urls', client, '--advertise-client-urls', client],
        ...['--listen-peer-urls', this.peerUrl, '--initial-advertise-peer-urls', this.peerUrl],
        ...['--initial-cluster', join.initialCluster, '--initial-cluster-state', join.state],
        ...this.#flags,
        ...moreFlags,
      ],
      { stdio: ['ignore', log, log], env: withoutEtcdVariables() },
    );
  }

  /** Restores the data directory from a snapshot, as an operator would. */
  async restore(file: string, initialCluster: string): Promise<void> {
    await run(binaryPath('etcdutl'), [
      ...['snapshot', 'restore', file, '--data-dir', this.#directory, '--name', this.name],
      ...['--initial-cluster', initialCluster, '--initial-advertise-peer-urls', this.peerUrl],
    ]);
  }

  /** Stops etcd gracefully and waits until it has exited. */
  async stop(): Promise<void> {
    const pid = this.etcdPid;
    signal(pid, 'SIGTERM');
    await waitUntil(() => !isRunning(pid), {
      what: 'etcd has exited',
      withinMs,
      everyMs: 5,
    });
  }

  async kill(): Promise<void> {
    await killAndWait(this.etcdPid);
  }

  loseDisk(): void {
    rmSync(this.#directory, { recursive: true, force: true });
  }

  destroy(): void {
    if (this.#etcd?.pid !== undefined) signal(this.#etcd.pid, 'SIGKILL');
    this.gateway.close();
  }
}

/** The reference: a cluster of plain etcd processes with a static configuration and no manager. */
export class PlainCluster {
  readonly nodes: PlainMember[];
  readonly tls: ClusterTls | null;
  readonly #directory = mkdtempSync(join(tmpdir(), 'plain-etcd-'));
  readonly #killAll = (): void => {
    for (const node of this.nodes) node.destroy();
  };

  /** `flags` are given to every etcd, so that both sides run with the same tuning. */
  constructor(size: number, flags: readonly string[], { hasTls = false } = {}) {
    this.tls = hasTls ? new ClusterTls(this.#directory) : null;
    const block = new LoopbackBlock();
    this.nodes = Array.from({ length: size }, (_, index) => {
      const name = `n${index + 1}`;
      return new PlainMember({
        host: block.next(),
        name,
        directory: join(this.#directory, name),
        flags,
        tls: this.tls,
      });
    });
    process.on('exit', this.#killAll);
  }

  get initialCluster(): string {
    return initialClusterOf(this.nodes);
  }

  start(): void {
    for (const node of this.nodes)
      node.start({ state: 'new', initialCluster: this.initialCluster });
  }

  async startHealthy(): Promise<HealthyView> {
    this.start();
    return this.isHealthy();
  }

  async isHealthy(everyMs = 20): Promise<HealthyView> {
    const what = 'the reference cluster is healthy';
    return waitUntil(() => healthyView(this.nodes), { what, withinMs, everyMs });
  }

  async destroy(): Promise<void> {
    this.#killAll();
    process.off('exit', this.#killAll);
    rmSync(this.#directory, { recursive: true, force: true, maxRetries: 5 });
  }
}

/** Replaces a member whose disk was lost, with the four commands that an operator would run. */
export async function replaceByScript(cluster: PlainCluster, lost: PlainMember): Promise<void> {
  const others = cluster.nodes.filter((node) => node !== lost);
  const endpoints = others.map((node) => `${node.host}:2379`).join(',');
  const list = await others[0]?.gateway.members();
  const dead = list?.members.find((member) => member.peerUrls.includes(lost.peerUrl));
  if (dead === undefined) throw new Error(`no member has the peer URL ${lost.peerUrl}`);
  await etcdctl(endpoints, 'member', 'remove', dead.id);
  await joinByScript(endpoints, lost, cluster.initialCluster);
}

/** Joins the other nodes to the first member, as an operator would. */
export async function growByScript({ nodes }: PlainCluster): Promise<void> {
  const [first, ...others] = nodes;
  const members = [...(first ? [first] : [])];
  for (const node of others) {
    const endpoints = members.map(({ host }) => `${host}:2379`).join(',');
    members.push(node);
    await joinByScript(endpoints, node, initialClusterOf(members));
  }
}

/** Moves leadership to a follower, as an operator would before maintenance on the leader. */
export async function transferLeadershipByScript({ nodes }: PlainCluster): Promise<void> {
  const leader = await findNodeWithRole(nodes, 'leader');
  const { members } = await leader.gateway.members();
  const next = members.find(({ peerUrls }) => !peerUrls.includes(leader.peerUrl));
  if (next === undefined) throw new Error('the cluster has no follower');
  await etcdctl(`${leader.host}:2379`, 'move-leader', next.id);
}

/** Removes the leader without an election, as an operator would. */
export async function removeLeaderByScript(cluster: PlainCluster): Promise<void> {
  const leader = await findNodeWithRole(cluster.nodes, 'leader');
  const { memberId } = await leader.gateway.status();
  await transferLeadershipByScript(cluster);
  const others = cluster.nodes.filter((node) => node !== leader);
  await etcdctl(others.map(({ host }) => `${host}:2379`).join(','), 'member', 'remove', memberId);
}

/** Saves a snapshot of the first member to `file`. */
export async function saveByScript({ nodes }: PlainCluster, file: string): Promise<void> {
  await etcdctl(`${nodes[0]?.host}:2379`, 'snapshot', 'save', file);
}

/**
 * Does a rolling restart with the etcd in `binDir`, leader last, as an operator would. Returns the
 * longest stop and start.
 */
export async function restartByScript(cluster: PlainCluster, binDir?: string) {
  let stopSeconds = 0;
  const starts: number[] = [];
  const leader = await findNodeWithRole(cluster.nodes, 'leader');
  for (const node of [...cluster.nodes.filter((one) => one !== leader), leader]) {
    if (node === leader) await transferLeadershipByScript(cluster);
    stopSeconds = Math.max(stopSeconds, await secondsOf(() => node.stop()));
    node.start({ state: 'existing', initialCluster: cluster.initialCluster }, [], binDir);
    starts.push(await secondsOf(() => cluster.isHealthy()));
  }
  return { stopSeconds, ...startFigures(starts) };
}

/** With e2d, the longest start shares the cores with the read of a new backup writer. */
export function startFigures(seconds: readonly number[]) {
  return { startSeconds: Math.max(...seconds), medianStartSeconds: median(seconds) };
}

async function joinByScript(
  endpoints: string,
  node: PlainMember,
  initialCluster: string,
): Promise<void> {
  const peerUrl = `--peer-urls=${node.peerUrl}`;
  const added = await etcdctl(endpoints, 'member', 'add', node.name, peerUrl, '--learner');
  const learnerId = /Member\s+([0-9a-f]+) added/.exec(added)?.[1];
  if (learnerId === undefined) throw new Error(`etcdctl member add wrote ${added}`);
  node.start({ state: 'existing', initialCluster });
  await etcdctl(endpoints, 'member', 'promote', learnerId);
}

export function initialClusterOf(nodes: readonly PlainMember[]): string {
  return nodes.map((node) => `${node.name}=${node.peerUrl}`).join(',');
}

/** Retries until the command succeeds. It fails while there is no leader or the learner lags. */
async function etcdctl(endpoints: string, ...args: string[]): Promise<string> {
  const startedAtMs = performance.now();
  return waitUntil(
    async () => {
      // Constant retries would take a core from a learner that loads a large database.
      if (performance.now() - startedAtMs > 3_000) await pause(250);
      const options = { env: { ...withoutEtcdVariables(), ETCDCTL_API: '3' } };
      const flags = [...etcdctlFlags(endpoints.split(',')), '--command-timeout', '1s'];
      const { stdout } = await run(binaryPath('etcdctl'), [...flags, ...args], options);
      return stdout;
    },
    { what: `etcdctl ${args.join(' ')} succeeds`, withinMs, everyMs: 20 },
  );
}

function tlsFlags(tls: ClusterTls, host: string): readonly string[] {
  const pair = tls.authority.issue('etcd', [host, '127.0.0.1']);
  const { certificate, key } = tls.pairFiles(host, pair);
  return ['--', '--peer-'].flatMap((prefix) => [
    `${prefix}cert-file=${certificate}`,
    `${prefix}key-file=${key}`,
    `${prefix}trusted-ca-file=${tls.caFile}`,
  ]);
}

export function binaryPath(name: string): string {
  const directory = process.env['E2D_ETCD_BIN_DIR'];
  return directory === undefined ? name : join(directory, name);
}

function withoutEtcdVariables(): NodeJS.ProcessEnv {
  const kept = Object.entries(process.env).filter(([name]) => !name.startsWith('ETCD'));
  return Object.fromEntries(kept);
}
