import { type ChildProcess, spawn } from 'node:child_process';
import { mkdirSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import type { Listeners } from './loopback.ts';
import { isRunning, killAndWait, processesIn, signal } from './processes.ts';

export interface NodeOptions {
  readonly name: string;
  /** This node's directory. Its `data` subdirectory acts as the disk. */
  readonly directory: string;
  readonly listeners: Listeners;
  /** A prefix for the command, such as `ip netns exec NAME`. */
  readonly commandPrefix: readonly string[];
  /** The `host:port` at which the playground reaches its etcd. */
  readonly reachableAt: string;
  /** The command that runs e2d: the Node.js binary, its flags and the main script. */
  readonly program: readonly string[];
  /** The flags that all nodes share. */
  readonly flags: readonly string[];
  readonly environment: NodeJS.ProcessEnv;
  /** Receives each line that e2d logs. */
  readonly onLine: (line: string) => void;
}

/** The state of a node's two processes: which of them run, and whether they are paused. */
export interface Processes {
  readonly e2d: boolean;
  readonly etcd: boolean;
  readonly paused: boolean;
}

const maxLogLines = 30;

/** One machine of the playground: an address, a disk, an e2d process and the etcd it started. */
export class PlaygroundNode {
  readonly name: string;
  readonly host: string;
  readonly dataDir: string;
  readonly url: string;
  /** The last lines that e2d logged, for the report of a failed story. */
  readonly lastLines: string[] = [];
  /** True while the node is partitioned from the network. */
  isDisconnected = false;
  readonly #options: NodeOptions;
  #e2d: ChildProcess | null = null;
  #paused = false;
  #seenEtcdPids: readonly number[] = [];

  constructor(options: NodeOptions) {
    this.#options = options;
    this.name = options.name;
    this.host = options.listeners.host;
    this.dataDir = join(options.directory, 'data');
    this.url = `http://${options.reachableAt}`;
    mkdirSync(options.directory, { recursive: true });
  }

  get stateDir(): string {
    return join(this.dataDir, 'e2d');
  }

  processes(): Processes {
    // This is polled, and a search reads the arguments of every process on the machine.
    if (!this.#seenEtcdPids.some(isRunning)) this.#seenEtcdPids = this.#etcdPids();
    return {
      e2d: this.#e2dPid !== null,
      etcd: this.#seenEtcdPids.length > 0,
      paused: this.#paused,
    };
  }

  /** Starts e2d unless it is already running. */
  start(): void {
    if (this.#e2dPid !== null) return;
    const { commandPrefix, program, directory, environment } = this.#options;
    const argv = [...commandPrefix, ...program, 'run', ...this.#flags()];
    // Use a new session, so that Ctrl-C reaches only the playground.
    const child = spawn(argv[0] ?? '', argv.slice(1), {
      stdio: ['ignore', 'ignore', 'pipe'],
      cwd: directory,
      // Keep e2d's per-machine state inside the playground, so that it is removed with it.
      env: { ...environment, STATE_DIRECTORY: join(directory, 'machine') },
      detached: true,
    });
    child.on('error', (error) => this.#recordLogLine(error.message));
    createInterface({ input: child.stderr }).on('line', (line) => this.#recordLogLine(line));
    this.#e2d = child;
  }

  async killE2d(): Promise<void> {
    if (this.#e2dPid !== null) await killAndWait(this.#e2dPid);
    if (this.#etcdPids().length === 0) this.#paused = false;
  }

  async killEtcd(): Promise<void> {
    await Promise.all(this.#etcdPids().map((pid) => killAndWait(pid)));
    if (this.#e2dPid === null) this.#paused = false;
  }

  /** Kills both processes, like a power loss. e2d goes first, so that it cannot restart etcd. */
  async powerOff(): Promise<void> {
    await this.killE2d();
    await this.killEtcd();
  }

  /** Suspends both processes, like a frozen virtual machine. */
  pause(): void {
    for (const pid of this.#pids()) signal(pid, 'SIGSTOP');
    this.#paused = true;
  }

  resume(): void {
    for (const pid of this.#pids()) signal(pid, 'SIGCONT');
    this.#paused = false;
  }

  /**
   * Powers the node off and gives it a new, empty disk: etcd's data and e2d's identity are both
   * gone.
   */
  async loseDisk(): Promise<void> {
    await this.powerOff();
    await rm(this.dataDir, { recursive: true, force: true, maxRetries: 5 });
  }

  get #e2dPid(): number | null {
    const pid = this.#e2d?.pid;
    return pid !== undefined && isRunning(pid) ? pid : null;
  }

  #etcdPids(): number[] {
    return processesIn(this.#options.directory, 'etcd');
  }

  /** The running processes. e2d comes first, so that it is paused before it sees etcd paused. */
  #pids(): number[] {
    const etcd = this.#etcdPids();
    return this.#e2dPid === null ? etcd : [this.#e2dPid, ...etcd];
  }

  #recordLogLine(line: string): void {
    this.lastLines.push(line);
    this.lastLines.splice(0, this.lastLines.length - maxLogLines);
    this.#options.onLine(line);
  }

  #flags(): string[] {
    const { host, clientPort, peerPort, gossipPort } = this.#options.listeners;
    return [
      ...['--name', this.name, '--host', host, '--data-dir', this.dataDir],
      ...['--client-addr', `${host}:${clientPort}`, '--peer-addr', `${host}:${peerPort}`],
      ...['--gossip-addr', `${host}:${gossipPort}`, '--log-format', 'json', '--log-level', 'debug'],
      ...this.#options.flags,
    ];
  }
}
