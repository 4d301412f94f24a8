import { setTimeout as pause } from 'node:timers/promises';
import { anySignal } from '../../../base/clock/deadline.ts';
import { E2dError } from '../../../base/errors/e2d-error.ts';
import { recordTrustedData } from '../data-dir/trusted-data.ts';
import { classifyExit, type LoggedExitReason } from './classify-exit.ts';
import type { EtcdLog } from './etcd-log.ts';
import { closedItsData } from './exit-log-lines.ts';
import { type EtcdPidFile, removePidFile, writePidFile } from './pid-file.ts';
import { isSameProcessAlive, readProcessStat } from './proc.ts';

/** How an etcd process exited. For an adopted process, `code` and `signal` are both null. */
export interface EtcdExit {
  readonly pid: number;
  readonly code: number | null;
  readonly signal: string | null;
  /** True if a stop was requested through this handle. */
  readonly requested: boolean;
  readonly reason: LoggedExitReason;
}

export interface StopOptions {
  /** The time between the first signal and SIGKILL. */
  readonly graceMs: number;
  readonly signal?: NodeJS.Signals;
  /**
   * How etcd is hanging, if that is why it is stopped. The exit is then reported as unrequested,
   * with this as the reason, so that its supervisor restarts it.
   */
  readonly hang?: string;
  /** True if nothing casts doubt on etcd's data. An orderly exit is then recorded (S36). */
  readonly isTrusted?: boolean;
  /** Aborting this signal sends SIGKILL immediately, for an operator who cannot wait. */
  readonly force?: AbortSignal;
}

export interface RunningEtcdOptions {
  readonly stateDir: string;
  readonly record: EtcdPidFile;
  readonly log: EtcdLog;
  /** Set if etcd is e2d's own child. Otherwise the process table is polled. */
  readonly childExit?: Promise<RawExit>;
  readonly rotateEveryMs?: number;
}

export interface RawExit {
  readonly code: number | null;
  readonly signal: string | null;
}

const killTimeoutMs = 10_000;
const adoptedPollMs = 200;

/**
 * A running etcd, either launched or adopted. It holds nothing that keeps e2d or etcd alive.
 * `release` stops watching and leaves etcd running.
 */
export class RunningEtcd {
  readonly pid: number;
  readonly record: EtcdPidFile;
  /** True for an etcd that an earlier e2d launched. */
  readonly adopted: boolean;
  /** Resolves after the process has exited and the reason was read. Never rejects. */
  readonly exited: Promise<EtcdExit>;
  readonly #options: RunningEtcdOptions;
  readonly #watching = new AbortController();
  #stopRequested = false;
  #hang: string | null = null;
  #isTrusted = false;
  #ended = false;

  constructor(options: RunningEtcdOptions) {
    this.#options = options;
    this.record = options.record;
    this.pid = options.record.pid;
    this.adopted = options.childExit === undefined;
    const ended = options.childExit ?? this.#pollUntilGone();
    this.exited = ended.then((exit) => this.#finish(exit));
    void this.#rotateLogLoop();
  }

  /** Aborts when the process has exited or was released. */
  get watching(): AbortSignal {
    return this.#watching.signal;
  }

  /** Records that etcd's data has been compared with the other members', for a later adoption. */
  async recordCompared(): Promise<void> {
    const { isUncompared: _, ...record } = this.record;
    if (!this.#ended) await writePidFile(this.#options.stateDir, record);
  }

  /**
   * Sends `signal` (default SIGTERM), then SIGKILL after `graceMs`, and waits for the exit. Throws
   * `E2D_ETCD_STUCK` if etcd survives that, as a process that waits for a dead disk does.
   */
  async stop(options: StopOptions): Promise<EtcdExit> {
    this.#stopRequested ||= options.hang === undefined;
    this.#hang ??= options.hang ?? null;
    this.#isTrusted = options.isTrusted === true;
    await this.#signal(options.signal ?? 'SIGTERM');
    const graceful = await this.#exitWithin(options.graceMs, options.force);
    if (graceful !== null) return graceful;
    await this.#signal('SIGKILL');
    const killed = await this.#exitWithin(killTimeoutMs);
    if (killed !== null) return killed;
    throw new E2dError(`etcd (process ${this.pid}) did not exit, even after SIGKILL.`, {
      code: 'E2D_ETCD_STUCK',
      remedy: 'It is probably blocked on an unresponsive disk. Check the kernel log.',
    });
  }

  /** Returns up to 64 KiB from the end of what etcd has logged since its launch. */
  logTail(): Promise<string> {
    return this.#options.log.tail(this.record.logOffset);
  }

  /**
   * Stops watching and leaves etcd running (S16). `exited` of an adopted etcd then never resolves.
   */
  release(): void {
    this.#watching.abort();
  }

  /** Checks the process identity before signalling, because the pid may have been reused. */
  async #signal(signal: NodeJS.Signals): Promise<void> {
    if (this.#ended || !(await isSameProcessAlive(this.record))) return;
    try {
      process.kill(this.pid, signal);
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'ESRCH') throw error;
    }
  }

  async #exitWithin(timeoutMs: number, force?: AbortSignal): Promise<EtcdExit | null> {
    const timer = new AbortController();
    const signal = anySignal([timer.signal, force]);
    const timeout = pause(timeoutMs, null, { signal }).catch(() => null);
    try {
      return await Promise.race([this.exited, timeout]);
    } finally {
      timer.abort();
    }
  }

  async #pollUntilGone(): Promise<RawExit> {
    while (await this.#isRunning()) {
      if (!(await this.#pause(adoptedPollMs))) return new Promise(() => undefined);
    }
    return { code: null, signal: null };
  }

  /** A process table that cannot be read says nothing about etcd (S1). */
  async #isRunning(): Promise<boolean> {
    try {
      return (await readProcessStat(this.pid))?.startTime === this.record.startTime;
    } catch {
      return true;
    }
  }

  async #finish({ code, signal }: RawExit): Promise<EtcdExit> {
    this.#ended = true;
    this.release();
    const exit = { pid: this.pid, code, signal, requested: this.#stopRequested };
    // Without the log, the exit status still gives a reason. A stale pid file is harmless.
    const tail = await this.logTail().catch(() => '');
    const { stateDir } = this.#options;
    await removePidFile(stateDir, this.pid).catch(() => undefined);
    const reason = classifyExit({ ...exit, hang: this.#hang }, tail);
    // An adopted etcd that was killed during its shutdown counts as stopped too.
    const isOrderly = reason.kind === 'stopped' && closedItsData(tail);
    const { dataDir, version } = this.record;
    if (isOrderly && this.#isTrusted) await recordTrustedData({ stateDir, dataDir }, version);
    return { ...exit, reason };
  }

  async #rotateLogLoop(): Promise<void> {
    while (await this.#pause(this.#options.rotateEveryMs ?? 10_000)) {
      // A full disk or a missing directory does not affect etcd. Rotation is retried next time.
      await this.#options.log.rotateIfLong().catch(() => false);
    }
  }

  /** Resolves to false if watching has stopped. */
  #pause(timeoutMs: number): Promise<boolean> {
    const signal = this.#watching.signal;
    return pause(timeoutMs, true, { ref: false, signal }).catch(() => false);
  }
}
