/** The settings that determine the duration of a suspicion. */
export interface SuspicionRules {
  readonly suspicionMult: number;
  readonly suspicionMaxTimeoutMult: number;
  readonly probeIntervalMs: number;
}

/** The parameters of one suspicion, which are fixed when it starts. */
export interface SuspicionTerms {
  readonly minMs: number;
  readonly maxMs: number;
  /**
   * The independent confirmations needed to reach the shortest timeout. With 0, it applies at once.
   */
  readonly confirmationsWanted: number;
}

/**
 * The terms of a suspicion in a pool of `nodes` known nodes. Confirmations are only waited for
 * when the pool is large enough to have that many other observers.
 */
export function suspicionTerms(rules: SuspicionRules, nodes: number): SuspicionTerms {
  const scale = Math.max(1, Math.log10(Math.max(1, nodes)));
  const minMs = (rules.suspicionMult * rules.probeIntervalMs * Math.floor(scale * 1000)) / 1000;
  const wanted = Math.max(0, rules.suspicionMult - 2);
  return {
    minMs,
    maxMs: rules.suspicionMaxTimeoutMult * minMs,
    confirmationsWanted: nodes - 2 < wanted ? 0 : wanted,
  };
}

/** Returns the duration of a suspicion with that many confirmations, counted from its start. */
export function suspicionTimeoutMs(terms: SuspicionTerms, confirmations: number): number {
  if (terms.confirmationsWanted === 0) return terms.minMs;
  const share = Math.log(confirmations + 1) / Math.log(terms.confirmationsWanted + 1);
  const timeoutMs = Math.floor(terms.maxMs - (terms.maxMs - terms.minMs) * share);
  return Math.max(terms.minMs, timeoutMs);
}
