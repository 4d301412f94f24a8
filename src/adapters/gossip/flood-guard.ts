import type { Timers } from '../../base/clock/clock.ts';
import { formatAddress, type SocketAddress } from './address.ts';
import type { Problems } from './problems.ts';
import { BoundedMap, TokenBucket } from './token-bucket.ts';

/**
 * The budget for unreadable packets, in packets of 1 KiB. Reading that many costs about 1% of a
 * core.
 */
const UNREADABLE_BUDGET = { burst: 200, perSecond: 200 };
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
  readonly #unknownSources: TokenBucket;
  readonly #known = new BoundedMap<TokenBucket>(MAX_KNOWN_SOURCES);
  #reportedAtMs = Number.NEGATIVE_INFINITY;

  constructor(deps: FloodGuardDeps) {
    this.#deps = deps;
    this.#unknownSources = new TokenBucket(deps.clock, UNREADABLE_BUDGET);
  }

  /** Returns false for a packet that must be dropped unread. */
  admits(from: SocketAddress): boolean {
    if (!this.#budgetOf(from).isSpent) return true;
    this.#reportFlood();
    return false;
  }

  /** Gives a source its own budget, after it sent a readable packet or was named as a member. */
  markKnown(source: SocketAddress): void {
    const key = formatAddress(source);
    if (this.#known.get(key) !== undefined) return;
    this.#known.set(key, new TokenBucket(this.#deps.clock, UNREADABLE_BUDGET));
  }

  /** Charges an unreadable packet to the budget of its source. */
  unreadable(from: SocketAddress, bytes: number): void {
    this.#budgetOf(from).spend(1 + bytes / BYTES_PER_UNIT);
  }

  #budgetOf(from: SocketAddress): TokenBucket {
    return this.#known.get(formatAddress(from)) ?? this.#unknownSources;
  }

  #reportFlood(): void {
    const { clock, problems } = this.#deps;
    const nowMs = clock.nowMs();
    if (nowMs - this.#reportedAtMs < REPORT_INTERVAL_MS) return;
    this.#reportedAtMs = nowMs;
    problems.report(
      'flooded',
      'packets',
      'too many unreadable gossip packets are arriving; the excess is dropped',
    );
  }
}
