import { join } from 'node:path';
import { leftoverRemover } from '../../adapters/etcd/data-dir/defrag-leftovers.ts';
import type { Clock } from '../../base/clock/clock.ts';
import { startPolling } from '../../base/clock/polling.ts';
import { textOf } from '../../base/errors/e2d-error.ts';
import type { Log } from '../../base/log/create-log.ts';
import { throttledLogger } from '../../base/log/throttled-logger.ts';
import { freeBytesIn } from '../../base/preflight/free-space.ts';

const checkEveryMs = 3_000;

/** Measures the free space on etcd's disk, and removes what a failed defragmentation left there. */
export class DiskWatch {
  readonly #dataDir: string;
  #freeBytes: number | null = null;

  constructor(dataDir: string) {
    this.#dataDir = dataDir;
  }

  /** Null before the first check, and while the disk cannot be measured. */
  freeBytes(): number | null {
    return this.#freeBytes;
  }

  start(clock: Clock, log: Pick<Log, 'warn'>): { readonly stop: () => void } {
    const removeLeftovers = leftoverRemover(this.#dataDir);
    const warnOnce = throttledLogger((message) => log.warn(message), clock);
    const check = async () => {
      try {
        for (const path of await removeLeftovers(clock.wallTime())) {
          log.warn({ rule: 'S27' }, `Removed ${path}, left behind by a failed defragmentation.`);
        }
      } catch (error) {
        warnOnce(`Cannot remove the files of a failed defragmentation: ${textOf(error)}.`);
      }
      this.#freeBytes = await this.#measure();
      return checkEveryMs;
    };
    return startPolling(check, { clock, firstAfterMs: 0 });
  }

  #measure(): Promise<number | null> {
    return freeBytesIn(join(this.#dataDir, 'member', 'snap'))
      .catch(() => freeBytesIn(this.#dataDir))
      .catch(() => null);
  }
}
