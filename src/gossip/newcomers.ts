import type { MemberRecord } from './member-record.ts';
import type { Alive } from './messages.ts';

/**
 * The most nodes that are probed at once. This limits the cost of replayed packets with many names.
 */
const MAX_PENDING_NEWCOMERS = 256;

/** Probes a node directly. Returns a function that cancels the probe. */
export type ProbeDirectly = (
  record: MemberRecord,
  onDone: (hasAnswered: boolean) => void,
) => () => void;

interface PendingProbe {
  /** The latest alive message about the node. */
  news: Alive;
  readonly cancel: () => void;
}

/**
 * Nodes that are announced as alive, but were unknown, gone or at another address. A packet proves
 * only that a key holder sent it at some time, and a replayed one could revive a dead node. So a
 * newcomer becomes a member only after it has answered a fresh probe.
 */
export class Newcomers {
  readonly #pending = new Map<string, PendingProbe>();
  readonly #probeDirectly: ProbeDirectly;

  constructor(probeDirectly: ProbeDirectly) {
    this.#probeDirectly = probeDirectly;
  }

  /** Probes a newcomer. If it answers, `onAnswered` receives the latest alive message about it. */
  probe(record: MemberRecord, alive: Alive, onAnswered: (alive: Alive) => void): void {
    // The key includes the address, so that a stale message about the node's old address does not
    // block the probe of its new one.
    const key = `${record.addr.join('.')} ${record.port} ${record.name}`;
    const known = this.#pending.get(key);
    if (known !== undefined) {
      if (alive.incarnation > known.news.incarnation) known.news = alive;
      return;
    }
    if (this.#pending.size >= MAX_PENDING_NEWCOMERS) return;
    const cancel = this.#probeDirectly(record, (hasAnswered) => {
      const pending = this.#pending.get(key);
      this.#pending.delete(key);
      if (hasAnswered && pending !== undefined) onAnswered(pending.news);
    });
    this.#pending.set(key, { news: alive, cancel });
  }

  stop(): void {
    for (const { cancel } of this.#pending.values()) cancel();
    this.#pending.clear();
  }
}
