import { type ChildProcess, spawn } from 'node:child_process';
import { resolve } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import type { EtcdBinaries } from '../../../adapters/etcd/binaries/etcd-binaries.ts';
import { compareVersions } from '../../../adapters/etcd/binaries/etcd-version.ts';
import { etcdEnvironment } from '../../../adapters/etcd/flags/etcd-environment.ts';
import { classifyExit } from '../../../adapters/etcd/process/classify-exit.ts';
import type { RawExit } from '../../../adapters/etcd/process/running-etcd.ts';
import { E2dError, textOf } from '../../../base/errors/e2d-error.ts';
import { keepTail } from './run-tool.ts';
import { recordScratchProcess } from './scratch-directory.ts';
import { isMachineFailure, restoreFailedError } from './tool-failure.ts';

export interface ScratchOptions {
  readonly binaries: EtcdBinaries;
  /** A directory from `makeScratchDirectory`. It holds the sockets and a record of the process. */
  readonly directory: string;
  /** A data dir that was restored for one member. etcd writes to it. */
  readonly dataDir: string;
  readonly name: string;
  readonly signal: AbortSignal;
}

interface ProcessOptions extends ScratchOptions {
  /** Flags in addition to those that isolate etcd. */
  readonly flags?: readonly string[];
  /** Replaces all flags and variables. The caller must then keep etcd on `sockets`. */
  readonly command?: {
    readonly args: readonly string[];
    readonly environment: Readonly<Record<string, string>>;
  };
}

const killTimeoutMs = 10_000;
/** The timeout for a graceful stop. etcd may have a lot to write to a slow disk. */
const gracefulStopTimeoutMs = 5 * 60_000;

/** etcd requires a port in every URL. For a socket, the port becomes part of the file name. */
export const sockets = { client: 'client:1', peer: 'peer:1' };

function argumentsOf({ binaries, dataDir, name, flags = [] }: ProcessOptions): string[] {
  const [client, peer] = [`unix://${sockets.client}`, `unix://${sockets.peer}`];
  return [
    `--name=${name}`,
    `--data-dir=${resolve(dataDir)}`,
    `--listen-client-urls=${client}`,
    `--advertise-client-urls=${client}`,
    `--listen-peer-urls=${peer}`,
    `--initial-advertise-peer-urls=${peer}`,
    `--initial-cluster=${name}=${peer}`,
    '--enable-grpc-gateway=false',
    // A cluster of one need not wait for others before it elects itself.
    '--heartbeat-interval=10',
    '--election-timeout=100',
    '--quota-backend-bytes=-1',
    // Accept any request that the original cluster accepted, whatever its limit was.
    '--max-request-bytes=104857600',
    '--logger=zap',
    '--log-outputs=stderr',
    ...flags,
    ...(compareVersions(binaries.version, '3.5.0') < 0 ? [] : ['--unsafe-no-fsync']),
  ];
}

/** A scratch etcd process. It is killed when `signal` aborts, or when e2d exits for any reason. */
export class ScratchProcess {
  readonly #options: ProcessOptions;
  readonly #child: ChildProcess;
  readonly #log: () => string;
  readonly #exited: Promise<RawExit>;
  readonly #kill = () => this.#child.kill('SIGKILL');
  #watchdog: ChildProcess | undefined;
  #startError: Error | undefined;
  #exit: RawExit | undefined;

  constructor(options: ProcessOptions) {
    this.#options = options;
    const child = spawn(options.binaries.etcd, options.command?.args ?? argumentsOf(options), {
      cwd: options.directory,
      env: options.command?.environment ?? etcdEnvironment(process.env),
      stdio: ['ignore', 'ignore', 'pipe'],
    });
    this.#child = child;
    this.#log = keepTail(child.stderr);
    this.#exited = new Promise((done) => {
      child.once('error', (error) => {
        if (child.pid !== undefined) return;
        this.#startError = error;
        done({ code: null, signal: null });
      });
      child.once('close', (code, signal) => done({ code, signal }));
    });
    void this.#exited.then((exit) => {
      this.#exit = exit;
      this.#release();
    });
    process.once('exit', this.#kill);
    options.signal.addEventListener('abort', this.#kill);
  }

  get pid(): number {
    return this.#child.pid ?? 0;
  }

  /** How etcd exited, and the end of its log. Null while it runs. */
  get ended(): { readonly exit: RawExit; readonly log: string } | null {
    return this.#exit === undefined ? null : { exit: this.#exit, log: this.#log() };
  }

  async started(): Promise<void> {
    if (this.#child.pid === undefined) return;
    this.#watchdog = spawnWatchdog(this.#child.pid);
    await recordScratchProcess(this.#options.directory, this.#child.pid);
  }

  /**
   * Waits briefly, and throws the reason if etcd has exited. A lost connection is noticed before
   * the exit that caused it.
   */
  async throwIfExiting(): Promise<void> {
    await this.#exitsWithin(1_000);
    this.throwIfExited();
  }

  /** Throws the reason if etcd has exited. */
  throwIfExited(): void {
    if (this.#exit === undefined) return;
    this.#options.signal.throwIfAborted();
    throw exitError(this.#exit, this.#startError ?? this.#log());
  }

  /** Stops etcd gracefully, so that it commits its pending writes. */
  async end(): Promise<void> {
    this.throwIfExited();
    this.#child.kill('SIGTERM');
    if (await this.#exitsWithin(gracefulStopTimeoutMs)) return;
    throw restoreFailedError(
      `The scratch etcd did not finish writing its database within ${gracefulStopTimeoutMs / 1000} s.`,
    );
  }

  async kill(): Promise<void> {
    this.#kill();
    if (await this.#exitsWithin(killTimeoutMs)) return;
    throw new E2dError(`Cannot kill the scratch etcd (process ${this.pid}).`, {
      code: 'E2D_ETCD_STUCK',
      remedy: 'Check for an unresponsive disk.',
    });
  }

  async #exitsWithin(timeoutMs: number): Promise<boolean> {
    const timer = new AbortController();
    const waited = pause(timeoutMs, false, { signal: timer.signal }).catch(() => false);
    try {
      return await Promise.race([this.#exited.then(() => true), waited]);
    } finally {
      timer.abort();
    }
  }

  #release(): void {
    this.#watchdog?.kill('SIGKILL');
    process.removeListener('exit', this.#kill);
    this.#options.signal.removeEventListener('abort', this.#kill);
  }
}

/**
 * Starts a shell that kills etcd if e2d is killed. The shell waits for EOF on its stdin, which e2d
 * holds open and never writes to. Without a shell, `removeStaleScratch` kills etcd later.
 */
function spawnWatchdog(pid: number): ChildProcess {
  const watchdog = spawn('/bin/sh', ['-c', `read -r _; kill -9 ${pid}`], {
    env: {},
    stdio: ['pipe', 'ignore', 'ignore'],
  });
  watchdog.on('error', () => undefined);
  return watchdog;
}

function exitError(exit: RawExit, errorOrLog: Error | string): E2dError {
  if (errorOrLog instanceof Error)
    return restoreFailedError(`Cannot start the scratch etcd: ${textOf(errorOrLog)}.`, errorOrLog);
  const { kind, sentence, evidence } = classifyExit(exit, errorOrLog);
  const text = `etcd failed to start from the restored snapshot: ${sentence}`;
  if (kind === 'newer-data') {
    return new E2dError(text, {
      code: 'E2D_SNAPSHOT_NEWER',
      remedy: 'Use the etcd version that wrote the snapshot, or a newer one.',
    });
  }
  const isDataError = kind === 'corrupt-data' || kind === 'crashed';
  if (!isDataError || isMachineFailure({ signal: exit.signal, text: evidence ?? '' })) {
    return restoreFailedError(text);
  }
  return new E2dError(text, { code: 'E2D_SNAPSHOT_CORRUPT', remedy: 'Use another snapshot.' });
}
