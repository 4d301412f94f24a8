import type { Timers } from '../clock/clock.ts';
import { formatAddress, type SocketAddress } from './address.ts';
import { Allowance, BoundedMap } from './allowance.ts';
import type { Problems } from './problems.ts';

/**
 * The budget for unreadable packets, in packets of 1 KiB. Reading that many costs about 1% of a
 * core.
 */
const UNREADABLE = { burst: 200, perSecond: 200 };
const BYTES_PER_UNIT = 1024;
const MAX_KNOWN_SOURCES = 1024;
const REPORT_INTERVAL_MS = 60_000;

export interface FloodGuardDeps {
  readonly clock: Timers;
  readonly problems: Problems;
}

/**
 * Limits the cost of packets from outside the pool. Each known pool member has its own budget for
 * unreadable packets, and all other sources share one. Packets over budget are dropped unread. That
 * is cheap enough to keep the socket buffer empty, so that members' packets get through.
 */
export class FloodGuard {
  readonly #deps: FloodGuardDeps;
  readonly #strangers: Allowance;
  readonly #known = new BoundedMap<Allowance>(MAX_KNOWN_SOURCES);
  #toldAtMs = Number.NEGATIVE_INFINITY;

  constructor(deps: FloodGuardDeps) {
    this.#deps = deps;
    this.#strangers = new Allowance(deps.clock, UNREADABLE);
  }

  /** Returns false for a packet that must be dropped unread. */
  admits(from: SocketAddress): boolean {
    if (!this.#allowanceOf(from).isSpent) return true;
    this.#tell();
    return false;
  }

  /** Gives a source its own budget, after it sent a readable packet or was named as a member. */
  know(source: SocketAddress): void {
    const key = formatAddress(source);
    if (this.#known.get(key) !== undefined) return;
    this.#known.set(key, new Allowance(this.#deps.clock, UNREADABLE));
  }

  unreadable(from: SocketAddress, bytes: number): void {
    this.#allowanceOf(from).spend(1 + bytes / BYTES_PER_UNIT);
  }

  #allowanceOf(from: SocketAddress): Allowance {
    return this.#known.get(formatAddress(from)) ?? this.#strangers;
  }

  #tell(): void {
    const { clock, problems } = this.#deps;
    const nowMs = clock.nowMs();
    if (nowMs - this.#toldAtMs < REPORT_INTERVAL_MS) return;
    this.#toldAtMs = nowMs;
    problems.report(
      'flooded',
      'packets',
      'too many unreadable gossip packets are arriving; the excess is dropped',
    );
  }
}
