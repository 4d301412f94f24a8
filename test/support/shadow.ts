import { type ChildProcess, spawn } from 'node:child_process';
import { existsSync, openSync, readFileSync } from 'node:fs';
import { resolve } from 'node:path';
import type { StatusReport } from '../../machines/status-report.ts';
import { controlSocketOf } from '../../src/base/config/paths.ts';
import { askNode } from '../../src/cli/client/control-client.ts';
import { underLoad } from './deadline-under-load.ts';
import type { EtcdProcess } from './etcd-launcher.ts';
import { childEnvironment } from './test-node.ts';
import { waitUntil } from './wait-until.ts';

const main = resolve(import.meta.dirname, '../../dist/src/cli/main.js');

/** An e2d in observe mode, next to an etcd that it does not manage. */
export class ObserverNode {
  readonly stateDir: string;
  readonly #member: EtcdProcess;
  #e2d: ChildProcess | null = null;

  constructor(member: EtcdProcess) {
    this.#member = member;
    this.stateDir = `${member.dataDir}.observed`;
  }

  get #logFile(): string {
    return `${this.stateDir}.log`;
  }

  get log(): string {
    return existsSync(this.#logFile) ? readFileSync(this.#logFile, 'utf8') : '';
  }

  start(...flags: readonly string[]): void {
    const { dataDir, clientUrl, peerUrl } = this.#member;
    const { hostname, host: client } = new URL(clientUrl);
    const log = openSync(this.#logFile, 'a');
    const nodeFlags = ['--host', hostname, '--data-dir', dataDir, '--state-dir', this.stateDir];
    const etcd = ['--client-addr', client, '--peer-addr', new URL(peerUrl).host];
    const commonFlags = [
      '-n',
      '3',
      '--health-check-timeout',
      '6s',
      '--health-check-interval',
      '1s',
    ];
    const args = ['run', '--observe', ...nodeFlags, ...etcd, ...commonFlags, ...flags];
    const stdio = ['ignore', log, log] as const;
    this.#e2d = spawn(process.execPath, [main, ...args], {
      stdio: [...stdio],
      env: { ...childEnvironment(), STATE_DIRECTORY: `${this.stateDir}.machine` },
    });
  }

  async report(): Promise<StatusReport> {
    const socket = controlSocketOf(this.stateDir);
    const timeoutMs = underLoad(5_000);
    return (await askNode(socket, { method: 'status' }, { timeoutMs })) as StatusReport;
  }

  async isInState(pattern: RegExp): Promise<void> {
    await waitUntil(async () => pattern.test((await this.report()).node.state), {
      what: `the state matches ${pattern}`,
      withinMs: 30_000,
      explain: () => this.log.slice(-4_000),
    });
  }

  /** Resolves when it sees `count` other shadows, and its member as a voter. */
  async seesPeers(count: number): Promise<void> {
    await waitUntil(async () => (await this.report()).peers.length === count, {
      what: `${count} observing nodes are seen in gossip`,
      withinMs: 30_000,
      explain: () => this.log.slice(-4_000),
    });
    await this.isInState(/standing\.voting/);
  }

  /** Stops it gracefully, and returns the exit code. */
  async stop(): Promise<number | null> {
    const e2d = this.#e2d;
    if (e2d === null) return null;
    const exit = new Promise<number | null>((done) => e2d.once('exit', done));
    e2d.kill('SIGTERM');
    return exit;
  }

  /** Suspends the process during `work`, so that it sees only the result. */
  async frozenDuring(work: () => Promise<unknown>): Promise<void> {
    this.#e2d?.kill('SIGSTOP');
    await work().finally(() => this.#e2d?.kill('SIGCONT'));
  }

  destroy(): void {
    this.#e2d?.kill('SIGKILL');
  }
}
