import type { Clock } from '../clock/clock.ts';
import type { VirtualTime } from './virtual-time.ts';

interface ProcessTimer {
  readonly run: () => void;
  /** When the timer is due, in process time. */
  readonly dueMs: number;
  handle: unknown;
}

/** The phase of a process. Timers wait while it is paused, and never run after it has ended. */
type Phase = 'running' | 'paused' | 'ended';

/** 2026-01-01: simulated wall clocks start here. */
const epochMs = 1_767_225_600_000;

/**
 * The clock of one simulated process. It may run slightly fast or slow, and owns all timers of the
 * process. They wait while the process is paused, and end with it.
 */
export class ProcessTime implements Clock {
  readonly #world: VirtualTime;
  /** The speed of this clock relative to true time. */
  readonly #rate: number;
  readonly #timers = new Set<ProcessTimer>();
  #late: (() => void)[] = [];
  #phase: Phase = 'running';
  /** The true time that the machine was suspended, which its clock does not count. */
  #asleepMs = 0;
  /** The offset of the wall clock. It changes when an operator or NTP sets the clock. */
  wallSkewMs = 0;

  constructor(world: VirtualTime, rate = 1) {
    this.#world = world;
    this.#rate = rate;
  }

  get isRunning(): boolean {
    return this.#phase === 'running';
  }

  get hasEnded(): boolean {
    return this.#phase === 'ended';
  }

  nowMs(): number {
    return Math.floor((this.#world.nowMs() - this.#asleepMs) * this.#rate);
  }

  wallTime(): Date {
    return new Date(epochMs + this.#world.nowMs() + this.wallSkewMs);
  }

  setTimeout(run: () => void, delayMs: number): number & NodeJS.Timeout {
    const timer: ProcessTimer = { run, dueMs: this.nowMs() + delayMs, handle: null };
    if (this.#phase !== 'ended') this.#start(timer, delayMs);
    // Both interfaces treat the handle as opaque.
    return timer as unknown as number & NodeJS.Timeout;
  }

  #start(timer: ProcessTimer, delayMs: number): void {
    this.#timers.add(timer);
    const fire = () => {
      this.#timers.delete(timer);
      this.whenRunning(timer.run);
    };
    timer.handle = this.#world.setTimeout(fire, delayMs / this.#rate);
  }

  clearTimeout(timer: unknown): void {
    const known = timer as ProcessTimer | undefined;
    if (known === undefined || known === null) return;
    this.#timers.delete(known);
    this.#world.clearTimeout(known.handle);
    this.#late = this.#late.filter((run) => run !== known.run);
  }

  /** Calls `run` now, or when the process resumes. Never calls it after the process has ended. */
  whenRunning(run: () => void): void {
    if (this.#phase === 'running') run();
    else if (this.#phase === 'paused') this.#late.push(run);
  }

  pause(): void {
    if (this.#phase === 'running') this.#phase = 'paused';
  }

  resume(): void {
    if (this.#phase !== 'paused') return;
    this.#phase = 'running';
    // Each callback may pause or end the process.
    for (let next = this.#late.shift(); next !== undefined; next = this.#late.shift()) {
      next();
      if (!this.isRunning) return;
    }
  }

  /**
   * Suspends the process and its clock. When the returned function is called, the process continues
   * as if no time had passed.
   */
  suspend(): () => void {
    const sinceMs = this.#world.nowMs();
    const left = [...this.#timers].map((timer) => [timer, timer.dueMs - this.nowMs()] as const);
    for (const [{ handle }] of left) this.#world.clearTimeout(handle);
    this.pause();
    return () => {
      if (this.hasEnded) return;
      this.#asleepMs += this.#world.nowMs() - sinceMs;
      for (const [timer, leftMs] of left) this.#start(timer, Math.max(0, leftMs));
      this.resume();
    };
  }

  end(): void {
    this.#phase = 'ended';
    for (const { handle } of this.#timers) this.#world.clearTimeout(handle);
    this.#timers.clear();
    this.#late = [];
  }
}
