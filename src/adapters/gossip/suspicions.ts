import type { Timers } from '../../base/clock/clock.ts';
import type { Awareness } from './awareness.ts';

/** A suspected node's timer. The node is declared dead at `dueMs` unless it refutes. */
interface Suspicion {
  readonly terms: SuspicionTerms;
  readonly startedAtMs: number;
  /** The names of the accusers: the first one, then those that confirmed. */
  readonly accusers: Set<string>;
  timer: unknown;
  dueMs: number;
}

export interface SuspicionsDeps {
  readonly clock: Timers;
  readonly awareness: Awareness;
  readonly rules: SuspicionRules;
  /** Called when a suspicion was not refuted in time. */
  readonly onExpired: (name: string) => void;
}

/** One running timer per suspected node. */
export class Suspicions {
  readonly #deps: SuspicionsDeps;
  readonly #running = new Map<string, Suspicion>();

  constructor(deps: SuspicionsDeps) {
    this.#deps = deps;
  }

  start(name: string, accuser: string, nodes: number): void {
    this.stop(name);
    const { clock, rules } = this.#deps;
    const terms = suspicionTerms(rules, nodes);
    const timeoutMs = suspicionTimeoutMs(terms, 0);
    const startedAtMs = clock.nowMs();
    this.#running.set(name, {
      terms,
      startedAtMs,
      accusers: new Set([accuser]),
      dueMs: startedAtMs + timeoutMs,
      timer: clock.setTimeout(() => this.#fire(name), timeoutMs),
    });
  }

  /** Counts another node's accusation. Returns true if it is new and shortens the timeout. */
  confirm(name: string, accuser: string): boolean {
    const suspicion = this.#running.get(name);
    if (suspicion === undefined || suspicion.accusers.has(accuser)) return false;
    const confirmations = suspicion.accusers.size;
    if (confirmations > suspicion.terms.confirmationsWanted) return false;
    suspicion.accusers.add(accuser);
    const timeoutMs = suspicionTimeoutMs(suspicion.terms, confirmations);
    this.#rearm(name, suspicion, suspicion.startedAtMs + timeoutMs);
    return true;
  }

  stop(name: string): void {
    const suspicion = this.#running.get(name);
    if (suspicion === undefined) return;
    this.#deps.clock.clearTimeout(suspicion.timer);
    this.#running.delete(name);
  }

  stopAll(): void {
    for (const name of [...this.#running.keys()]) this.stop(name);
  }

  #rearm(name: string, suspicion: Suspicion, dueMs: number): void {
    const { clock } = this.#deps;
    clock.clearTimeout(suspicion.timer);
    suspicion.dueMs = dueMs;
    const waitMs = Math.max(0, dueMs - clock.nowMs());
    suspicion.timer = clock.setTimeout(() => this.#fire(name), waitMs);
  }

  /**
   * Expires a suspicion that was not refuted. After a stall of this process it waits longer,
   * because a refutation may still be unread.
   */
  #fire(name: string): void {
    const suspicion = this.#running.get(name);
    if (suspicion === undefined) return;
    const { awareness, clock, rules } = this.#deps;
    const nowMs = clock.nowMs();
    if (awareness.isSlow() || awareness.isLate(suspicion.dueMs, nowMs)) {
      this.#rearm(name, suspicion, nowMs + rules.probeIntervalMs);
      return;
    }
    this.#running.delete(name);
    this.#deps.onExpired(name);
  }
}

/** The settings that determine the duration of a suspicion. */
interface SuspicionRules {
  readonly suspicionMult: number;
  readonly suspicionMaxTimeoutMult: number;
  readonly probeIntervalMs: number;
}

/** The parameters of one suspicion, which are fixed when it starts. */
interface SuspicionTerms {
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
