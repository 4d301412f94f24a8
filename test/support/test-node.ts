import { type ChildProcess, execFile, spawn } from 'node:child_process';
import { existsSync, openSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { readdir, rm } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import type { StatusReport } from '../../machines/status-report.ts';
import { controlSocketOf } from '../../src/base/config/paths.ts';
import { askNode } from '../../src/cli/client/control-client.ts';
import type { MachineMarker } from '../../src/cluster/disk/machine-marker.ts';
import { sockets } from '../../src/cluster/restore/offline/scratch-process.ts';
import {
  argumentsOf,
  isRunning,
  killAndWait,
  processesIn,
  signal,
} from '../../src/tools/playground/processes.ts';
import { buildFor } from './built-program.ts';
import { type ClientFiles, registerTlsEndpoint } from './client-access.ts';
import { underLoad } from './deadline-under-load.ts';
import { EtcdGateway } from './etcd-gateway.ts';
import { waitUntil } from './wait-until.ts';

/** The Node.js that runs the e2d under test. CI gives the fault tests one with V8 options. */
export const testedRuntime = process.env['TEST_E2D_NODE'] ?? process.execPath;
const main = join(buildFor(testedRuntime), 'main.js');
/** The command that runs the e2d under test: the build, or the single binary in `E2D_BIN`. */
export const testedE2d: readonly string[] =
  process.env['E2D_BIN'] === undefined ? [testedRuntime, main] : [resolve(process.env['E2D_BIN'])];

export interface TestNodeOptions {
  readonly host: string;
  /** Null omits `--name`. */
  readonly name: string | null;
  /** This node's own directory, for its data and logs. */
  readonly directory: string;
  /** `--required-cluster-size` */
  readonly size: number;
  readonly bootstrapAddresses: readonly string[];
  readonly flags: readonly string[];
  /** A prefix for the command, such as `ip netns exec NAME`. */
  readonly commandPrefix?: readonly string[];
  /** Where the test reaches etcd's client port, if not at the node's own address. */
  readonly reachableAt?: string;
  /** `--wal-dir` */
  readonly walDir?: string;
  /** The TLS files for clients of its etcd. Without them, etcd uses plain HTTP. */
  readonly tls?: ClientFiles;
  /** Environment variables that e2d passes on to etcd. */
  readonly etcdVariables?: Readonly<Record<string, string>>;
}

export interface Exit {
  readonly code: number | null;
  readonly signal: NodeJS.Signals | null;
}

/** One machine: an address, a disk, an e2d process and the etcd that it started. */
export class TestNode {
  readonly host: string;
  readonly dataDir: string;
  readonly gateway: EtcdGateway;
  name: string | null;
  /** The e2d command that the next start runs. */
  program = testedE2d;
  readonly #options: TestNodeOptions;
  #e2d: ChildProcess | null = null;
  #exit: Promise<Exit> | null = null;

  constructor(options: TestNodeOptions) {
    this.#options = options;
    this.host = options.host;
    this.name = options.name;
    this.dataDir = join(options.directory, 'data');
    if (options.tls !== undefined) registerTlsEndpoint(this.endpoint, options.tls);
    this.gateway = new EtcdGateway(this.endpoint);
  }

  get endpoint(): string {
    return this.#options.reachableAt ?? `${this.host}:2379`;
  }

  get peerUrl(): string {
    const scheme = this.#options.tls === undefined ? 'http' : 'https';
    return `${scheme}://${this.host}:2380`;
  }

  /** The directory of the node's event log. */
  get eventsDir(): string {
    return join(this.dataDir, 'e2d', 'events');
  }

  get e2dPid(): number | null {
    const pid = this.#e2d?.pid;
    return pid !== undefined && isRunning(pid) ? pid : null;
  }

  /** The etcd processes of this data directory. More than one is a serious bug. */
  get etcdPids(): number[] {
    return processesIn(this.#options.directory, 'etcd').filter(isMember);
  }

  /** The PID of the running etcd. Throws unless there is exactly one. */
  get etcdPid(): number {
    const [pid, ...more] = this.etcdPids;
    if (pid === undefined || more.length > 0) {
      throw new Error(`${this.host} runs ${more.length + (pid ? 1 : 0)} etcd processes, not 1`);
    }
    return pid;
  }

  /** Starts e2d, and appends its output to the node's log. */
  start(...extraFlags: string[]): void {
    if (this.e2dPid !== null) throw new Error(`e2d of ${this.host} runs already`);
    const { directory, commandPrefix = [] } = this.#options;
    const log = openSync(join(directory, 'e2d.log'), 'a');
    const argv = [...commandPrefix, ...this.program, 'run', ...this.#flags(), ...extraFlags];
    const child = spawn(argv[0] ?? '', argv.slice(1), {
      stdio: ['ignore', log, log],
      cwd: directory,
      env: {
        ...childEnvironment(),
        STATE_DIRECTORY: join(directory, 'machine'),
        ...this.#options.etcdVariables,
      },
    });
    this.#e2d = child;
    this.#exit = new Promise((done) => {
      child.on('error', () => done({ code: null, signal: null }));
      child.on('exit', (code, signal) => done({ code, signal }));
    });
  }

  /** Runs one e2d command on this machine, as `runE2d` does. */
  run(...args: readonly string[]): Promise<Output> {
    const command = [...(this.#options.commandPrefix ?? []), ...this.program];
    return runCommand([...command, ...args, '--data-dir', this.dataDir]);
  }

  /** Like `run`, but with the daemon's marker directory, which `e2d reset` needs. */
  runWithMarkers(...args: readonly string[]): Promise<Output> {
    const { commandPrefix = [], directory } = this.#options;
    const command = [...commandPrefix, ...this.program, ...args, '--data-dir', this.dataDir];
    return runCommand(command, { STATE_DIRECTORY: join(directory, 'machine') });
  }

  /** Resolves when e2d exits or is killed. */
  async hasExited(withinMs: number): Promise<Exit> {
    const settled = new AbortController();
    const timeout = pause(underLoad(withinMs), null, { signal: settled.signal }).catch(() => null);
    const exit = await Promise.race([this.#exit, timeout]);
    settled.abort();
    if (exit === null) throw new Error(`e2d of ${this.host} did not end in ${withinMs} ms`);
    return exit;
  }

  /** Stops e2d gracefully with SIGTERM, and waits for its exit. */
  async stop(withinMs = 30_000): Promise<Exit> {
    if (this.e2dPid !== null) signal(this.e2dPid, 'SIGTERM');
    return this.hasExited(withinMs);
  }

  async killE2d(): Promise<void> {
    if (this.e2dPid !== null) await killAndWait(this.e2dPid);
  }

  async killEtcd(): Promise<void> {
    await Promise.all(this.etcdPids.map((pid) => killAndWait(pid)));
  }

  /** Simulates a power loss. e2d is killed first, so that it cannot restart etcd. */
  async killBoth(): Promise<void> {
    await this.killE2d();
    await this.killEtcd();
  }

  /** Pauses both processes, like a frozen virtual machine. */
  freeze(): void {
    for (const pid of this.#pids()) signal(pid, 'SIGSTOP');
  }

  thaw(): void {
    for (const pid of this.#pids()) signal(pid, 'SIGCONT');
  }

  /** Simulates a new, empty disk. etcd's data, its WAL and e2d's state are lost. */
  async loseDisk(): Promise<void> {
    await rm(this.dataDir, { recursive: true, force: true });
    const { walDir } = this.#options;
    if (walDir !== undefined) await rm(walDir, { recursive: true, force: true });
  }

  /** Deletes only etcd's member directory. e2d's identity is kept. */
  async loseMemberFolder(): Promise<void> {
    await rm(join(this.dataDir, 'member'), { recursive: true, force: true });
  }

  /** Returns the names of the directories that e2d moved aside. */
  async movedAside(): Promise<string[]> {
    const entries = await readdir(this.dataDir).catch((): string[] => []);
    return entries.filter((entry) => entry.startsWith('member.'));
  }

  get log(): string {
    const file = join(this.#options.directory, 'e2d.log');
    return existsSync(file) ? readFileSync(file, 'utf8') : '';
  }

  /** Resolves when e2d's log, from character `from` on, matches. */
  async hasLogged(pattern: RegExp, withinMs: number, from = 0): Promise<void> {
    await waitUntil(() => pattern.test(this.log.slice(from)), {
      what: `e2d of ${this.host} logs ${pattern}`,
      withinMs,
      explain: () => this.explain(),
    });
  }

  /** Resolves when the node runs a voting member and has recorded its ID. */
  async isSettled(): Promise<void> {
    await this.isInState(/standing\.voting/, 30_000);
  }

  /** Waits until the marker file, which outlives the data disk, has recorded something. */
  async hasRecorded(what: string, isRecorded: (marker: MachineMarker) => boolean): Promise<void> {
    // Few tests call this, and the module loads zod and thirty other files.
    const { readMachineMarker } = await import('../../src/cluster/disk/machine-marker.ts');
    const env = { STATE_DIRECTORY: join(this.#options.directory, 'machine') };
    await waitUntil(
      async () => {
        const marker = await readMachineMarker({ dataDir: this.dataDir, env });
        return marker !== null && isRecorded(marker);
      },
      {
        what: `${this.host} has recorded ${what}`,
        withinMs: 20_000,
        explain: () => this.explain(),
      },
    );
  }

  /** Resolves when the node's status reports a matching state. */
  async isInState(pattern: RegExp, withinMs = 20_000): Promise<StatusReport> {
    return waitUntil(
      async () => {
        const report = await this.report();
        return pattern.test(report.node.state) ? report : null;
      },
      {
        what: `the state of ${this.host} matches ${pattern}`,
        withinMs,
        explain: () => this.explain(),
      },
    );
  }

  /** Returns the node's status report, without starting an `e2d status` process. */
  async report(): Promise<StatusReport> {
    const socket = controlSocketOf(join(this.dataDir, 'e2d'));
    const timeoutMs = underLoad(5_000);
    return (await askNode(socket, { method: 'status' }, { timeoutMs })) as StatusReport;
  }

  /** Returns the node's state and latest log lines, for the message of a failed test. */
  async explain(): Promise<string> {
    const report = await this.report().then(
      ({ node }) => JSON.stringify(node),
      (error: Error) => error.message.split('\n')[0],
    );
    const head = `--- ${this.name ?? 'unnamed'} ${this.host}: ${this.#e2dState()}, etcd ${this.etcdPids}`;
    const etcdLogs = existsSync(this.dataDir)
      ? readdirSync(this.dataDir, { recursive: true, encoding: 'utf8' })
          .filter((file) => file.endsWith('etcd.log'))
          .map((file) => lastLines(readFileSync(join(this.dataDir, file), 'utf8'), 4))
      : [];
    return [head, report, lastLines(this.log, 12), ...etcdLogs].join('\n');
  }

  /** Kills all of the node's processes immediately. Safe to call in an exit handler. */
  destroy(): void {
    for (const pid of this.#pids()) signal(pid, 'SIGKILL');
    this.gateway.close();
  }

  removeFolder(): void {
    rmSync(this.#options.directory, { recursive: true, force: true, maxRetries: 5 });
  }

  #e2dState(): string {
    const { pid, exitCode, signalCode } = this.#e2d ?? {};
    if (pid === undefined) return 'e2d was not started';
    return this.e2dPid === null ? `e2d ended with ${exitCode ?? signalCode}` : `e2d ${pid}`;
  }

  #pids(): number[] {
    const others = processesIn(this.#options.directory);
    return this.e2dPid === null ? others : [this.e2dPid, ...others];
  }

  #flags(): string[] {
    const { host, size, bootstrapAddresses, flags, walDir, etcdVariables = {} } = this.#options;
    const variables = Object.keys(etcdVariables);
    return [
      ...(this.name === null ? [] : ['--name', this.name]),
      ...['--host', host, '--data-dir', this.dataDir, '-n', String(size)],
      ...['--client-addr', `${host}:2379`, '--peer-addr', `${host}:2380`],
      ...['--gossip-addr', `${host}:7980`, '--log-format', 'json', '--log-level', 'debug'],
      ...(bootstrapAddresses.length === 0
        ? []
        : ['--bootstrap-addrs', bootstrapAddresses.join(',')]),
      ...(variables.length === 0 ? [] : ['--etcd-pass-env', variables.join(',')]),
      ...(walDir === undefined ? [] : ['--wal-dir', walDir]),
      ...flags,
    ];
  }
}

export interface Output {
  readonly code: number | null;
  readonly stdout: string;
  readonly stderr: string;
}

/** Runs one e2d command. A command that hangs is killed, and its exit code is null. */
export function runE2d(...args: string[]): Promise<Output> {
  return runCommand([...testedE2d, ...args]);
}

export function runCommand(
  [command = '', ...args]: readonly string[],
  variables: NodeJS.ProcessEnv = {},
): Promise<Output> {
  const options = { env: { ...childEnvironment(), ...variables }, timeout: underLoad(60_000) };
  return new Promise((done) => {
    const child = execFile(command, args, options, (_error, stdout, stderr) => {
      done({ code: child.exitCode, stdout, stderr });
    });
  });
}

/**
 * Returns this process's environment without e2d and etcd settings, except those that locate etcd
 * binaries. It also drops `NODE_EXTRA_CA_CERTS`, which adds 70 ms to every start and is not needed
 * on loopback.
 */
export function childEnvironment(): NodeJS.ProcessEnv {
  const inherited = Object.entries(process.env).filter(
    ([name]) =>
      /^E2D_ETCD_(BIN_DIR|RELEASES_URL)$/.test(name) ||
      !/^(E2D|ETCD|ETCDCTL|VITEST|NODE_OPTIONS|NODE_EXTRA_CA_CERTS)/.test(name),
  );
  // Ten etcds share two cores. With one thread each, they spend less time looking for work.
  return { ...Object.fromEntries(inherited), GOMAXPROCS: '1' };
}

/** e2d also runs `etcd --version`, and temporary etcds, for example to verify a backup. */
function isMember(pid: number): boolean {
  const argv = argumentsOf(pid);
  const isTemporary = argv.includes(`--listen-client-urls=unix://${sockets.client}`);
  return argv.length > 1 && !argv.includes('--version') && !isTemporary;
}

function lastLines(text: string, count: number): string {
  return text
    .trimEnd()
    .split('\n')
    .slice(-count)
    .map((line) => line.slice(0, 400))
    .join('\n');
}
