import type { EtcdExitKind, EtcdExitReason } from '../../../../machines/exit-facts.ts';
import type { Timers } from '../../../base/clock/clock.ts';

/** An etcd process, as its launcher sees it. */
export interface EtcdProcess {
  readonly pid: number;
  /** Never rejects. `requested` is true if `stop` was called before the exit. */
  readonly exited: Promise<EtcdExit>;
  readonly isRunning: boolean;
  readonly isPaused: boolean;
  /** Sends SIGKILL. The data on disk remains. */
  kill(): void;
  /** Sends SIGTERM, and SIGKILL after `graceMs`. Resolves when the process has exited. */
  stop(graceMs: number, asCrash?: boolean): Promise<void>;
  /** Sends SIGSTOP. The process does nothing until `resume`. */
  pause(): void;
  resume(): void;
}

export interface EtcdExit {
  readonly requested: boolean;
  readonly reason: EtcdExitReason;
}

/** How long a graceful shutdown takes. */
const gracefulShutdownMs = 10;

export class SimulatedProcess implements EtcdProcess {
  readonly pid: number;
  readonly host: string;
  readonly exited: Promise<EtcdExit>;
  /** Called when the process exits, pauses or resumes. */
  onChange: () => void = () => undefined;
  /** Called before a graceful shutdown. */
  onStop: () => void = () => undefined;
  readonly #clock: Timers;
  readonly #exitListeners = new Set<() => void>();
  #resolveExit: (exit: EtcdExit) => void = () => undefined;
  #deferred: (() => void)[] = [];
  #queuedCalls: (() => void)[] = [];
  #serving = false;
  #running = true;
  #paused = false;
  #requested = false;

  constructor(pid: number, host: string, clock: Timers) {
    this.pid = pid;
    this.host = host;
    this.#clock = clock;
    this.exited = new Promise((resolve) => {
      this.#resolveExit = resolve;
    });
  }

  get isRunning(): boolean {
    return this.#running;
  }

  get isPaused(): boolean {
    return this.#paused;
  }

  /** Running, and not paused. */
  get isActive(): boolean {
    return this.#running && !this.#paused;
  }

  kill(): void {
    this.end('killed', 'etcd was killed by SIGKILL.');
  }

  async stop(graceMs: number, asCrash = false): Promise<void> {
    this.#requested ||= !asCrash;
    this.whenActive(() => {
      this.onStop();
      this.later(gracefulShutdownMs, () => this.end('stopped', 'etcd stopped on request.'));
    });
    const timer = this.#clock.setTimeout(() => this.kill(), graceMs);
    await this.exited;
    this.#clock.clearTimeout(timer);
  }

  pause(): void {
    if (!this.isActive) return;
    this.#paused = true;
    this.onChange();
  }

  resume(): void {
    if (!this.#running || !this.#paused) return;
    this.#paused = false;
    const deferred = this.#deferred;
    this.#deferred = [];
    for (const run of deferred) this.whenActive(run);
    this.onChange();
  }

  /** Makes the process exit for this reason. Does nothing if it has already exited. */
  end(kind: EtcdExitKind, message: string): void {
    if (!this.#running) return;
    this.#running = false;
    this.#deferred = [];
    this.#queuedCalls = [];
    for (const listener of [...this.#exitListeners]) listener();
    this.#exitListeners.clear();
    this.onChange();
    this.#resolveExit({ requested: this.#requested, reason: { kind, sentence: message } });
  }

  /** Calls `run` now, or when the process resumes. Never calls it after the process has exited. */
  whenActive(run: () => void): void {
    if (this.isActive) run();
    else if (this.#running) this.#deferred.push(run);
  }

  /** Sets a timer of the process, which fires late if the process is paused. */
  later(ms: number, run: () => void): void {
    this.#clock.setTimeout(() => this.whenActive(run), ms);
  }

  /** Accepts a client's call, which waits in the socket until the process serves clients. */
  accept(call: () => void): void {
    if (this.#serving) this.whenActive(call);
    else this.#queuedCalls.push(call);
  }

  /** Starts serving clients, beginning with the calls that were queued. */
  serve(): void {
    if (this.#serving || !this.#running) return;
    this.#serving = true;
    const queuedCalls = this.#queuedCalls;
    this.#queuedCalls = [];
    for (const call of queuedCalls) this.whenActive(call);
  }

  /** Calls the listener when the process ends. Returns the function that removes the listener. */
  addExitListener(listener: () => void): () => void {
    this.#exitListeners.add(listener);
    return () => this.#exitListeners.delete(listener);
  }
}
