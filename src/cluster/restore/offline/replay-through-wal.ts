import { rename, rm, stat } from 'node:fs/promises';
import { readDatabaseAlarms } from '../../../adapters/etcd/data-dir/database-alarms.ts';
import { readDatabaseEnd } from '../../../adapters/etcd/data-dir/database-end.ts';
import { readDatabaseLeases } from '../../../adapters/etcd/data-dir/database-leases.ts';
import { applyWal, type Portion, restoreWithoutLeader } from './apply-wal.ts';
import { ChangeEntries } from './change-entries.ts';
import { type Replay, requireSpaceForBatch } from './replay.ts';
import { scratchDatabase } from './scratch-etcd.ts';
import { ScratchWal } from './scratch-wal.ts';
import { requestToDisarm } from './wal-requests.ts';

/**
 * Replays by writing the changes into the WAL of a scratch member as committed entries. While etcd
 * applies one portion, the next is downloaded and written. Stops early at a revision that is too
 * large for this etcd's WAL, and puts it back.
 */
export async function replayThroughWal(replay: Replay): Promise<void> {
  const { file, directory, feed, leases } = replay;
  const database = scratchDatabase(directory);
  const wal = await ScratchWal.ofNewMember(await restoreWithoutLeader(replay, replay));
  feed.startAfter((await readDatabaseEnd(file)).revision);
  for (const [id, seconds] of await readDatabaseLeases(file)) leases.addExisting({ id, seconds });
  // The cluster accepted the later changes, so the snapshot's alarms had been cleared.
  const entries = new ChangeEntries(replay, (await readDatabaseAlarms(file)).map(requestToDisarm));
  await rm(file);
  await requireSpaceForBatch(database, replay);
  const etcd = new BackgroundApplier(replay);
  while (!feed.isDone && !feed.hasPutBack) {
    const from = feed.revision;
    let index: number;
    try {
      const minBytes = minPortionBytes((await stat(database)).size);
      const isEnough = (bytes: number) => etcd.hasFailed || (etcd.isIdle && bytes >= minBytes);
      index = await wal.writeNext((log) => entries.addPortion(log, isEnough));
    } finally {
      // A failure of etcd concerns earlier revisions, so it replaces a failure to read.
      await etcd.finish();
    }
    if (feed.revision === from) break;
    await wal.useNext();
    // The size of the database is exact only while etcd is stopped.
    await requireSpaceForBatch(database, replay);
    etcd.start({ from, target: { index, revision: feed.revision }, lastGoodRevision: from });
  }
  await etcd.finish();
  await rename(database, file);
}

/** etcd reads its whole database at each start, so a small portion would waste time. */
function minPortionBytes(databaseBytes: number): number {
  return Math.max(8 * 1024 * 1024, databaseBytes / 4);
}

/** Applies one portion at a time, and keeps a failure for `finish`. */
class BackgroundApplier {
  readonly #replay: Replay;
  #applying: Promise<void> = Promise.resolve();
  #failure: { readonly error: unknown; readonly portion: Portion } | null = null;
  isIdle = true;

  constructor(replay: Replay) {
    this.#replay = replay;
  }

  get hasFailed(): boolean {
    return this.#failure !== null;
  }

  start(portion: Portion): void {
    this.isIdle = false;
    this.#applying = applyWal(portion, this.#replay).then(
      () => {
        this.isIdle = true;
      },
      (error: unknown) => {
        this.#failure = { error, portion };
      },
    );
  }

  async finish(): Promise<void> {
    await this.#applying;
    if (this.#failure === null) return;
    this.#replay.feed.lastGoodRevision = this.#failure.portion.lastGoodRevision;
    throw this.#failure.error;
  }
}
