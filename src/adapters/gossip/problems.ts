import type { Timers } from '../../base/clock/clock.ts';

export type GossipProblemCode =
  | 'wrongKey'
  | 'otherPool'
  | 'flooded'
  | 'malformedPacket'
  | 'malformedStream'
  | 'malformedMember'
  | 'nameConflict'
  | 'incompatibleVersions'
  | 'tooManyNodes'
  | 'misaddressedPing'
  | 'tcpOnly'
  | 'unresolvedAddress'
  | 'silentAddress'
  | 'refusedByPeer'
  | 'transport';

/** A problem to report to the operator. Gossip keeps running. */
export interface GossipProblem {
  readonly code: GossipProblemCode;
  /** The node or address it is about. */
  readonly subject: string;
  readonly message: string;
}

const REPEAT_AFTER_MS = 60 * 60_000;
const MAX_REMEMBERED = 1024;
const MAX_REPORTS_PER_MINUTE = 20;
const MINUTE_MS = 60_000;
/** Problems that are reported again only after they have been cleared. */
const REPORTED_ONCE: ReadonlySet<GossipProblemCode> = new Set(['wrongKey']);
/** How long a problem stays active after it was last seen. */
const PROBLEM_ACTIVE_MS = 5 * MINUTE_MS;

/**
 * Problems that count as active only if they persist. A new machine may get a dead one's address,
 * and a killed node may return at another address before the pool has noticed its death.
 */
const TRANSIENT_PROBLEMS: ReadonlySet<GossipProblemCode> = new Set([
  'misaddressedPing',
  'nameConflict',
]);

interface TrackedProblem {
  readonly problem: GossipProblem;
  /** When the current series of occurrences began. */
  sinceMs: number;
  readonly reportedAtMs: number;
  seenAtMs: number;
}

/**
 * Reports each problem once per code and subject, because peers repeat themselves every second. A
 * problem is reported again after it was cleared or, except for a wrong key, after an hour. Memory
 * and reports per minute are limited, because anyone can send garbage.
 */
export class Problems {
  readonly #clock: Timers;
  readonly #publish: (problem: GossipProblem) => void;
  readonly #known = new Map<string, TrackedProblem>();
  #minuteStartMs = Number.NEGATIVE_INFINITY;
  #publishedThisMinute = 0;

  constructor(clock: Timers, publish: (problem: GossipProblem) => void) {
    this.#clock = clock;
    this.#publish = publish;
  }

  report(code: GossipProblemCode, subject: string, message: string): void {
    const key = `${code} ${subject}`;
    const nowMs = this.#clock.nowMs();
    const known = this.#known.get(key);
    const isOngoing = known !== undefined && nowMs - known.seenAtMs < PROBLEM_ACTIVE_MS;
    const sinceMs = isOngoing ? known.sinceMs : nowMs;
    if (known !== undefined) Object.assign(known, { sinceMs, seenAtMs: nowMs });
    if (known !== undefined && !isDueAgain(known, nowMs)) return;
    if (!this.#hasBudget(nowMs)) return;
    if (known === undefined && this.#known.size >= MAX_REMEMBERED) this.#forgetOldest();
    const problem = { code, subject, message };
    this.#known.set(key, { problem, sinceMs, reportedAtMs: nowMs, seenAtMs: nowMs });
    this.#publish(problem);
  }

  /** Clears a problem, so that it is reported again if it returns. */
  clear(code: GossipProblemCode, subject: string): void {
    if (this.#known.size > 0) this.#known.delete(`${code} ${subject}`);
  }

  /**
   * Must be called when the subject is seen without the problem. This clears the problem unless it
   * occurred in the last minute, because one host may run both a correct and a misconfigured node.
   */
  clearIfQuiet(code: GossipProblemCode, subject: string): void {
    if (this.#known.size === 0) return;
    const key = `${code} ${subject}`;
    const known = this.#known.get(key);
    if (known === undefined) return;
    if (this.#clock.nowMs() - known.seenAtMs >= MINUTE_MS) this.#known.delete(key);
  }

  /** Returns the problems with these codes that were seen in the last few minutes, oldest first. */
  standing(codes: ReadonlySet<GossipProblemCode>): readonly GossipProblem[] {
    const sinceMs = this.#clock.nowMs() - PROBLEM_ACTIVE_MS;
    return [...this.#known.values()]
      .filter(({ problem, seenAtMs }) => codes.has(problem.code) && seenAtMs >= sinceMs)
      .filter(
        (one) =>
          !TRANSIENT_PROBLEMS.has(one.problem.code) || one.seenAtMs - one.sinceMs >= MINUTE_MS,
      )
      .map(({ problem }) => problem);
  }

  #hasBudget(nowMs: number): boolean {
    if (nowMs - this.#minuteStartMs >= MINUTE_MS) {
      this.#minuteStartMs = nowMs;
      this.#publishedThisMinute = 0;
    }
    this.#publishedThisMinute += 1;
    return this.#publishedThisMinute <= MAX_REPORTS_PER_MINUTE;
  }

  #forgetOldest(): void {
    for (const oldest of this.#known.keys()) {
      this.#known.delete(oldest);
      return;
    }
  }
}

function isDueAgain({ problem, reportedAtMs }: TrackedProblem, nowMs: number): boolean {
  return !REPORTED_ONCE.has(problem.code) && nowMs - reportedAtMs >= REPEAT_AFTER_MS;
}
