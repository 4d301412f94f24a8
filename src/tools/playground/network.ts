import { type ChildProcess, execFileSync, spawn, spawnSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { readdirSync } from 'node:fs';
import { connect, createServer, type Server } from 'node:net';
import { join } from 'node:path';
import { E2dError } from '../../base/errors/e2d-error.ts';
import { signal } from './processes.ts';

/** A node's address in the namespace network, and how to reach it from outside. */
export interface IsolatedNode {
  readonly host: string;
  /** The prefix that runs a command in the node's namespace. */
  readonly commandPrefix: readonly string[];
  /** A local `host:port` that reaches the node's port 2379, even during a partition. */
  readonly reachableAt: string;
}

export interface NetworkOptions {
  readonly size: number;
  /** The directory for the sockets. */
  readonly directory: string;
  /** The prefix of the names of the namespaces; random unless given. */
  readonly id?: string;
}

const namespaceDirectory = '/run/netns';

/** Returns why this machine cannot partition nodes and how to fix that, or null if it can. */
export function partitionBlocker(): string | null {
  if (process.getuid?.() !== 0) {
    return (
      'Network partitions require network namespaces. Run the playground as root, or in a user ' +
      'namespace (unshare -rnm) as its documentation shows.'
    );
  }
  if (spawnSync('ip', ['-V'], { stdio: 'ignore' }).status !== 0) {
    return 'Network partitions require the ip command. Install iproute2.';
  }
  const name = `e2d-${randomBytes(3).toString('hex')}-probe`;
  const isCreated = spawnSync('ip', ['netns', 'add', name], { stdio: 'ignore' }).status === 0;
  spawnSync('ip', ['netns', 'delete', name], { stdio: 'ignore' });
  return isCreated
    ? null
    : 'Network partitions require network namespaces, which cannot be created here. Run the ' +
        'playground outside the container, or in a privileged one.';
}

/** Removes leftover namespaces. The processes in them must have exited. */
export function removeNamespaces(id: string): void {
  for (const name of namespacesOf(id)) {
    spawnSync('ip', ['netns', 'delete', name], { stdio: 'ignore' });
  }
}

function namespacesOf(id: string): string[] {
  try {
    return readdirSync(namespaceDirectory).filter((name) => name.startsWith(`${id}-`));
  } catch {
    return [];
  }
}

/**
 * One network namespace per node, joined by a bridge in its own namespace. The host network is not
 * touched, and any node can be partitioned. A node's etcd is reached through a Unix socket, which
 * partitions do not affect. Needs root and `ip` from iproute2.
 */
export class IsolatedNetwork {
  /** The address and the namespace of each node, in node order. */
  readonly places: IsolatedNode[] = [];
  readonly #id: string;
  readonly #relays: ChildProcess[] = [];
  readonly #servers: Server[] = [];
  readonly #onExit = (): void => this.#removeAll();

  private constructor(id: string) {
    this.#id = id;
    process.on('exit', this.#onExit);
  }

  /** Throws `E2D_NOT_AVAILABLE` if this machine cannot create such a network. */
  static async create(options: NetworkOptions): Promise<IsolatedNetwork> {
    const blocker = partitionBlocker();
    if (blocker !== null) throw new E2dError(blocker, { code: 'E2D_NOT_AVAILABLE' });
    const { size, directory, id = `e2d-${randomBytes(3).toString('hex')}` } = options;
    const network = new IsolatedNetwork(id);
    try {
      network.#addHub();
      for (let number = 1; number <= size; number += 1) {
        await network.#addNode(number, join(directory, `relay${number}`));
      }
    } catch (error) {
      network.destroy();
      throw error;
    }
    return network;
  }

  /** Disconnects nodes, so that all their traffic is dropped silently. */
  cut(...hosts: string[]): void {
    for (const host of hosts) ip('-n', this.#hub, 'link', 'set', linkOf(host), 'nomaster');
  }

  heal(...hosts: string[]): void {
    for (const host of hosts) ip('-n', this.#hub, 'link', 'set', linkOf(host), 'master', 'hub');
  }

  /** Stops the relays and removes the namespaces. The nodes' processes must have exited. */
  destroy(): void {
    this.#removeAll();
    for (const server of this.#servers) server.close();
    process.off('exit', this.#onExit);
  }

  get #hub(): string {
    return `${this.#id}-hub`;
  }

  #addHub(): void {
    addNamespace(this.#hub);
    ip('-n', this.#hub, 'link', 'add', 'hub', 'type', 'bridge');
    ip('-n', this.#hub, 'link', 'set', 'hub', 'up');
  }

  async #addNode(number: number, socket: string): Promise<void> {
    const namespace = `${this.#id}-${number}`;
    const host = `10.77.0.${number}`;
    const link = linkOf(host);
    addNamespace(namespace);
    const peerArgs = ['peer', 'name', 'eth0', 'netns', namespace];
    ip('-n', this.#hub, 'link', 'add', link, 'type', 'veth', ...peerArgs);
    ip('-n', this.#hub, 'link', 'set', link, 'master', 'hub', 'up');
    ip('-n', namespace, 'addr', 'add', `${host}/24`, 'dev', 'eth0');
    ip('-n', namespace, 'link', 'set', 'eth0', 'up');
    const commandPrefix = ['ip', 'netns', 'exec', namespace];
    this.#relays.push(startRelay(commandPrefix, socket, host));
    const server = await listenTcpToSocket(socket);
    this.#servers.push(server);
    this.places.push({ host, commandPrefix, reachableAt: addressOf(server) });
  }

  #removeAll(): void {
    for (const { pid } of this.#relays.splice(0)) if (pid !== undefined) signal(pid, 'SIGKILL');
    removeNamespaces(this.#id);
  }
}

function addNamespace(name: string): void {
  ip('netns', 'add', name);
  ip('-n', name, 'link', 'set', 'lo', 'up');
}

/** Starts a relay inside a namespace, from a unix socket to etcd's client port. */
function startRelay(prefix: readonly string[], socket: string, host: string): ChildProcess {
  const script = `
    const net = require('node:net');
    net.createServer((near) => {
      const far = net.connect(2379, process.argv[2]);
      near.pipe(far).pipe(near);
      near.on('error', () => far.destroy());
      far.on('error', () => near.destroy());
    }).listen(process.argv[1]);`;
  const argv = [...prefix, process.execPath, '-e', script, socket, host];
  return spawn(argv[0] ?? '', argv.slice(1), { stdio: 'ignore' });
}

async function listenTcpToSocket(socket: string): Promise<Server> {
  const server = createServer((clientSocket) => {
    const relaySocket = connect(socket);
    clientSocket.pipe(relaySocket).pipe(clientSocket);
    clientSocket.on('error', () => relaySocket.destroy());
    relaySocket.on('error', () => clientSocket.destroy());
  });
  await new Promise<void>((resolve, reject) => {
    server.on('error', reject);
    server.listen(0, '127.0.0.1', resolve);
  });
  // This server alone must not keep the process alive.
  server.unref();
  return server;
}

function addressOf(server: Server): string {
  const address = server.address();
  if (address === null || typeof address === 'string') throw new Error('the relay has no port');
  return `${address.address}:${address.port}`;
}

/** Returns the bridge-side name of a node's veth link, which ends in the address's last octet. */
function linkOf(host: string): string {
  return `port${host.slice(host.lastIndexOf('.') + 1)}`;
}

function ip(...args: string[]): void {
  execFileSync('ip', args, { stdio: ['ignore', 'ignore', 'pipe'] });
}
