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

interface Asked {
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
  readonly #asked = new Map<string, Asked>();
  readonly #askInPerson: ProbeDirectly;

  constructor(askInPerson: ProbeDirectly) {
    this.#askInPerson = askInPerson;
  }

  /** Probes a newcomer. If it answers, `onAnswered` receives the latest alive message about it. */
  meet(record: MemberRecord, news: Alive, onAnswered: (news: Alive) => void): void {
    // The key includes the address, so that a stale message about its old address does not block
    // it.
    const who = `${record.addr.join('.')} ${record.port} ${record.name}`;
    const known = this.#asked.get(who);
    if (known !== undefined) {
      if (news.incarnation > known.news.incarnation) known.news = news;
      return;
    }
    if (this.#asked.size >= MAX_PENDING_NEWCOMERS) return;
    const cancel = this.#askInPerson(record, (hasAnswered) => {
      const asked = this.#asked.get(who);
      this.#asked.delete(who);
      if (hasAnswered && asked !== undefined) onAnswered(asked.news);
    });
    this.#asked.set(who, { news, cancel });
  }

  stop(): void {
    for (const { cancel } of this.#asked.values()) cancel();
    this.#asked.clear();
  }
}
