import type { Clock } from '../../../base/clock/clock.ts';
import type { ChangeLog } from './change-log.ts';
import type { ChangeSpool } from './change-spool.ts';
import type { RecordQueue } from './record-queue.ts';

/** The chart may follow a new snapshot a little later, for example after a leader election. */
const adoptWithinMs = 10_000;

interface EarlyChangeLogDeps {
  readonly clock: Clock;
  readonly spool: ChangeSpool;
  readonly records: RecordQueue;
}

/**
 * Runs the change log of a snapshot that the chart does not know yet, because it is still being
 * uploaded. Its segments stay in the spool until it is either adopted or discarded.
 */
export class EarlyChangeLog {
  readonly #deps: EarlyChangeLogDeps;
  /** Null once it is adopted or discarded. */
  #log: ChangeLog | null;
  #timer: unknown;

  constructor(log: ChangeLog, deps: EarlyChangeLogDeps) {
    this.#deps = deps;
    this.#log = log;
    deps.spool.hold(log.snapshotId);
    log.run();
  }

  /** Hands over the running change log if it belongs to this snapshot. */
  adopt(snapshotId: string): ChangeLog | null {
    if (this.#log?.snapshotId !== snapshotId) return null;
    this.#deps.spool.release(snapshotId);
    return this.#detach();
  }

  discardUnlessAdoptedSoon(): void {
    if (this.#log === null) return;
    this.#timer = this.#deps.clock.setTimeout(() => void this.discard(), adoptWithinMs);
  }

  /** Does nothing if the change log has been adopted. */
  async discard(): Promise<void> {
    const log = this.#detach();
    if (log === null) return;
    await log.stop();
    this.#deps.records.discard(log.snapshotId);
    await this.#deps.spool.discard(log.snapshotId);
  }

  #detach(): ChangeLog | null {
    const log = this.#log;
    this.#log = null;
    if (this.#timer !== undefined) this.#deps.clock.clearTimeout(this.#timer);
    this.#timer = undefined;
    return log;
  }
}
