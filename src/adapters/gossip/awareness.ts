/**
 * Returns Lifeguard's local health score after a change by `delta`. 0 is healthy. Each point above
 * it lengthens our probes by one interval, because a slow node should be slow to suspect others.
 */
export function adjustedScore(score: number, delta: number, maxMultiplier: number): number {
  return Math.min(Math.max(score + delta, 0), maxMultiplier - 1);
}

/**
 * Returns the change in our health score after a probe. A missing nack suggests a local problem.
 */
export function probeScoreDelta(probe: {
  readonly acknowledged: boolean;
  readonly nacksExpected: number;
  readonly nacksReceived: number;
}): number {
  if (probe.acknowledged) return -1;
  if (probe.nacksExpected === 0) return 1;
  return Math.max(0, probe.nacksExpected - probe.nacksReceived);
}

/**
 * Returns the points for the delay of our own event loop: one for each full `slowLoopMs` of delay.
 */
export function delayScore(delayMs: number, slowLoopMs: number): number {
  return Math.floor(Math.max(0, delayMs) / slowLoopMs);
}

/**
 * Our own health score. Probes move it, and a delay of our event loop raises it while the delay
 * lasts.
 */
export class Awareness {
  readonly #maxMultiplier: number;
  readonly #slowLoopMs: number;
  #probeScore = 0;
  #delayMs = 0;

  constructor(options: { readonly maxMultiplier: number; readonly slowLoopMs: number }) {
    this.#maxMultiplier = options.maxMultiplier;
    this.#slowLoopMs = options.slowLoopMs;
  }

  score(): number {
    const points = delayScore(this.#delayMs, this.#slowLoopMs);
    return adjustedScore(this.#probeScore, points, this.#maxMultiplier);
  }

  adjust(delta: number): void {
    this.#probeScore = adjustedScore(this.#probeScore, delta, this.#maxMultiplier);
  }

  setLocalDelay(delayMs: number): void {
    this.#delayMs = delayMs;
  }

  /** True while our event loop is slow. We then suspect no node, because the delay may be ours. */
  isSlow(): boolean {
    return this.#delayMs >= this.#slowLoopMs;
  }

  /** True if a timer fires so late that answers may still be waiting unread. */
  isLate(dueMs: number, nowMs: number): boolean {
    return nowMs - dueMs >= this.#slowLoopMs;
  }

  scaled(ms: number): number {
    return ms * (this.score() + 1);
  }
}
