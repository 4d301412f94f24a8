/** One attempt to write through a member. */
interface Attempt {
  acknowledge(raftTerm: number): void;
  /** Call this when the attempt has failed. */
  wasDropped(): boolean;
}

/**
 * Tells which failed writes through one member etcd dropped during a change of leader. The error
 * cannot tell, because a slow write gets the same timeout. But a member applies its writes in
 * order, so a slow write is never overtaken by a later one.
 */
export class DropDetector {
  #attempts = 0;
  #lastAcknowledged = { attempt: 0, raftTerm: Infinity };

  begin(): Attempt {
    const attempt = ++this.#attempts;
    const termBefore = this.#lastAcknowledged.raftTerm;
    return {
      acknowledge: (raftTerm) => {
        if (attempt > this.#lastAcknowledged.attempt)
          this.#lastAcknowledged = { attempt, raftTerm };
      },
      wasDropped: () =>
        this.#lastAcknowledged.attempt > attempt && this.#lastAcknowledged.raftTerm > termBefore,
    };
  }
}
