import { once } from 'node:events';
import { realpath, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { neededFreeBytes } from '../../../machines/defrag/disk-space.ts';
import { capitalize, mebibytes } from '../../../machines/phrases.ts';
import { databaseBytesIn } from '../../adapters/etcd/data-dir/database-size.ts';
import { databaseSyncer } from '../../adapters/etcd/data-dir/database-sync.ts';
import { leftoverRemover } from '../../adapters/etcd/data-dir/defrag-leftovers.ts';
import type { Clock } from '../../base/clock/clock.ts';
import { deadline } from '../../base/clock/deadline.ts';
import { startPolling } from '../../base/clock/polling.ts';
import { textOf } from '../../base/errors/e2d-error.ts';
import { inodeShortage } from '../../base/errors/inodes.ts';
import { say } from '../../base/errors/say.ts';
import type { Log } from '../../base/log/create-log.ts';
import { throttledLogger } from '../../base/log/throttled-logger.ts';
import { freeBytesIn } from '../../base/preflight/free-space.ts';
import type { HiddenDataWatch } from './hidden-data.ts';

const checkEveryMs = 3_000;
/** A hung disk delays e2d's exit by no more than this. */
const lastCheckMs = 3_000;
/** Only a warning depends on the WAL's disk. */
const checksPerWalCheck = 5;

/** Measures the free space on etcd's disks, and cleans up and syncs after a defragmentation. */
export class DiskWatch {
  readonly #dataDir: string;
  readonly #stateDir: string;
  readonly #hiddenData: HiddenDataWatch;
  #freeBytes: number | null = null;
  #databaseBytes = 0;
  #walWarning: string | null = null;
  #inodeWarning: string | null = null;
  #syncDatabase: (() => Promise<void>) | null = null;

  constructor(dataDir: string, hiddenData: HiddenDataWatch, stateDir = dataDir) {
    this.#stateDir = stateDir;
    this.#dataDir = dataDir;
    this.#hiddenData = hiddenData;
  }

  /** Null before the first check, and while the disk cannot be measured. */
  freeBytes(): number | null {
    return this.#freeBytes;
  }

  /** 0 without a database, and while it cannot be measured. */
  databaseBytes(): number {
    return this.#databaseBytes;
  }

  /** Warnings for `e2d status`. */
  warnings(): readonly string[] {
    return [this.#inodeWarning, this.#walWarning].filter((warning) => warning !== null);
  }

  /** Syncs a replaced database in the background, without waiting for the next check. */
  syncDatabase(): void {
    void this.#syncDatabase?.();
  }

  start(clock: Clock, log: Pick<Log, 'info' | 'warn'>): { readonly stop: () => Promise<void> } {
    const removeLeftovers = leftoverRemover(this.#dataDir);
    const warnOnce = throttledLogger((message) => log.warn(message), clock);
    const syncIfReplaced = databaseSyncer(this.#dataDir);
    this.#syncDatabase = async () => {
      try {
        if (await syncIfReplaced()) log.info('Synced the directory of the new database file.');
      } catch (error) {
        warnOnce(`Cannot sync the directory of the database: ${textOf(error)}.`);
      }
    };
    let checks = 0;
    const check = async () => {
      // This comes first, because the first launch needs it.
      this.#databaseBytes = await databaseBytesIn(this.#dataDir);
      await this.#hiddenData.check();
      await this.#syncDatabase?.();
      try {
        for (const path of await removeLeftovers(clock.wallTime())) {
          log.warn({ rule: 'S27' }, `Removed ${path}, left behind by a failed defragmentation.`);
        }
      } catch (error) {
        warnOnce(`Cannot remove the files of a failed defragmentation: ${textOf(error)}.`);
      }
      this.#freeBytes = await this.#measure();
      this.#inodeWarning = await this.#checkInodes();
      if (this.#inodeWarning !== null) warnOnce(`${capitalize(this.#inodeWarning)}.`);
      if (checks++ % checksPerWalCheck === 0) {
        this.#walWarning = await this.#checkWalDisk().catch(() => null);
      }
      return checkEveryMs;
    };
    const polling = startPolling(check, { clock, firstAfterMs: 0 });
    return {
      stop: async () => {
        polling.stop();
        // S1: a restart often follows a mount at once, and only this process knows what it hides.
        await Promise.race([this.#hiddenData.check(), once(deadline(lastCheckMs), 'abort')]);
      },
    };
  }

  async #checkInodes(): Promise<string | null> {
    return (
      (await inodeShortage(this.#dataDir)) ??
      (await inodeShortage(this.#stateDir)) ??
      inodeShortage(join(this.#dataDir, 'member', 'wal'))
    );
  }

  async #checkWalDisk(): Promise<string | null> {
    const member = join(this.#dataDir, 'member');
    const [wal, snap] = [join(member, 'wal'), join(member, 'snap')];
    const [free, needed] = [await freeBytesIn(wal), neededFreeBytes(0)];
    if (free === null || free >= needed) return null;
    if ((await stat(wal)).dev === (await stat(snap)).dev) return null;
    return (
      `low disk space for the WAL in ${await realpath(wal)}: ${mebibytes(free, 0)} is ` +
      `free, and etcd needs ${mebibytes(needed, 0)}. etcd exits when the disk is ` +
      say`full. ${{ action: 'enlarge-disk' }}, or delete other files on it`
    );
  }

  #measure(): Promise<number | null> {
    return freeBytesIn(join(this.#dataDir, 'member', 'snap'))
      .catch(() => freeBytesIn(this.#dataDir))
      .catch(() => null);
  }
}
