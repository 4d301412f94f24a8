import { rename, rm, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import type { StoredRevision } from '../../../../machines/snapshots/chain.ts';
import { E2dError } from '../../../errors/e2d-error.ts';
import type { EtcdBinaries } from '../../../etcd/binaries/etcd-binaries.ts';
import { readDatabaseAlarms } from '../../../etcd/data-dir/database-alarms.ts';
import { type DatabaseEnd, readDatabaseEnd } from '../../../etcd/data-dir/database-end.ts';
import { requireRoom } from '../disk-room.ts';
import { appendRequests, renewLog } from './append-requests.ts';
import { requestsOf, requestsOfEnd, requestToCompact, requestToDisarm } from './change-requests.ts';
import { makeScratchFolder } from './scratch-folder.ts';
import { failed, ScratchProcess, sockets } from './scratch-process.ts';
import { type RestoreRequest, snapshotTool } from './snapshot-tool.ts';

export interface ReplayRequest {
  /**
   * The database of a full snapshot. It is replaced by one that holds the changes too, and is gone
   * in between: after a failure it may be missing.
   */
  readonly file: string;
  readonly integrity: RestoreRequest['integrity'];
  /** All changes after the snapshot, in order. It may have the first of them already. */
  readonly changes: AsyncIterable<StoredRevision>;
  /** An existing folder with room for the database that is made, and a log. */
  readonly workDir: string;
  readonly binaries: EtcdBinaries;
  readonly signal: AbortSignal;
  readonly onProgress?: (revision: number) => void;
  /** Called at most once, after a successful replay, if the TTL of any lease is unknown. */
  readonly onWarning?: (message: string) => void;
  /** The size of the log that etcd is given at a time: it reads all of it into memory. */
  readonly portionBytes?: number;
  /** Returns the revision before which history may be forgotten; by default none of it may. */
  readonly forgetBefore?: () => number;
  /** The bytes that stay free for others who write to the same disk. */
  readonly reserveBytes?: number;
}

const defaultPortionBytes = 128 * 1024 * 1024;
/** The longest time for which etcd may write nothing down: it reads a large database first. */
const silenceMs = 10 * 60_000;
const pollMs = 25;

/**
 * The scratch member has a vote, and so has another that does not exist. Without a leader etcd
 * carries out what its log holds, and nothing else: no lease ends, however long it takes.
 */
const member = { name: 'scratch', peerUrl: 'unix://peer:1' };
const initialCluster = `${member.name}=${member.peerUrl},absent=unix://absent:1`;
/**
 * It need not begin a later term to ask for the vote of the absent member, nor shorten a log that
 * is thrown away. No lease is granted for less than one and a half times the time-out of elections.
 */
const patience = [...['--election-timeout=600', '--pre-vote', '--snapshot-count=1000000000000']];

/**
 * Makes the changes after a snapshot again, each with the revision that it had: keys, versions and
 * leases come out as they were. The changes are put into the log of a member that nobody can reach,
 * and its etcd carries them out. Returns the revision that the database has then.
 *
 * Throws `E2D_CHAIN_BROKEN` when the changes do not fit the snapshot, `E2D_DISK_FULL` before there
 * is too little room to go on, and as `snapshotTool`.
 */
export async function replayChanges(request: ReplayRequest): Promise<number> {
  const { file, workDir } = request;
  const changes = request.changes[Symbol.asyncIterator]();
  const folder = await makeScratchFolder(workDir);
  const scratch = { ...request, folder, dataDir: join(folder, 'data') };
  const database = join(scratch.dataDir, 'member', 'snap', 'db');
  try {
    const before = await readDatabaseEnd(file);
    const disarming = (await readDatabaseAlarms(file)).map(requestToDisarm);
    await restoreInto(scratch.dataDir, request);
    await rm(file);
    let { isLast, revision } = await replaySome(changes, before.revision, scratch, disarming);
    while (!isLast) {
      await renewLog(join(scratch.dataDir, 'member'), (await readDatabaseEnd(database)).index);
      ({ isLast, revision } = await replaySome(changes, revision, scratch));
    }
    await rename(database, file);
    return revision;
  } finally {
    await changes.return?.();
    await rm(folder, { recursive: true, force: true });
  }
}

async function replaySome(
  changes: AsyncIterator<StoredRevision>,
  revision: number,
  scratch: Scratch,
  disarming: readonly Uint8Array[] = [],
): Promise<Pick<Portion, 'revision' | 'isLast'>> {
  const { portionBytes = defaultPortionBytes, reserveBytes = 0, forgetBefore } = scratch;
  const member = join(scratch.dataDir, 'member');
  const { size } = await stat(join(member, 'snap', 'db'));
  await requireRoom({
    // The portion, as log and as data; and what is made here is copied once more.
    ...{ folder: scratch.folder, bytes: size + 2 * portionBytes, reserveBytes },
    work: 'making the stored changes again',
  });
  const forgotten = Math.min(revision, forgetBefore?.() ?? 0);
  const first = [...disarming, ...(forgotten > 0 ? [requestToCompact(forgotten)] : [])];
  const portion = new Portion(changes, { revision, portionBytes });
  const index = await appendRequests(join(member, 'wal'), portion.requests(first));
  if (portion.revision > revision) await carryOut({ index, revision: portion.revision }, scratch);
  return portion;
}

function restoreInto(dataDir: string, request: ReplayRequest): Promise<void> {
  const { file, binaries, integrity, signal } = request;
  const as = { ...member, initialCluster, token: 'scratch', bumpRevision: null };
  return snapshotTool(binaries).restore({ file, dataDir, integrity, signal, ...as });
}

/** As many changes as etcd is given at a time. */
class Portion {
  readonly #changes: AsyncIterator<StoredRevision>;
  readonly #portionBytes: number;
  /** The last revision that was taken. */
  revision: number;
  isLast = false;

  constructor(
    changes: AsyncIterator<StoredRevision>,
    { revision, portionBytes }: { readonly revision: number; readonly portionBytes: number },
  ) {
    this.#changes = changes;
    this.#portionBytes = portionBytes;
    this.revision = revision;
  }

  async *requests(first: readonly Uint8Array[]): AsyncGenerator<Uint8Array> {
    yield* first;
    for (let sizeBytes = 0; sizeBytes < this.#portionBytes; ) {
      const next = await this.#changes.next();
      this.isLast = next.done === true;
      if (next.done === true) break;
      if (next.value.revision <= this.revision) continue;
      if (next.value.revision !== this.revision + 1) {
        throw misfit(`revision ${next.value.revision} comes after ${this.revision}`);
      }
      this.revision = next.value.revision;
      for (const request of requestsOf(next.value)) {
        sizeBytes += request.length;
        yield request;
      }
    }
    yield* requestsOfEnd();
  }
}

interface Scratch extends ReplayRequest {
  readonly folder: string;
  readonly dataDir: string;
}

/**
 * Has etcd write down all of its log. It may be killed at any time: it goes on where its database
 * ends.
 */
async function carryOut(wanted: DatabaseEnd, scratch: Scratch): Promise<void> {
  const database = join(scratch.dataDir, 'member', 'snap', 'db');
  for (;;) {
    // etcd 3.4 does not listen where the one before it did.
    for (const socket of Object.values(sockets)) {
      await rm(join(scratch.folder, socket), { force: true });
    }
    const etcd = new ScratchProcess({ ...scratch, name: member.name, flags: patience });
    try {
      await etcd.started();
      await reach(wanted, { ...scratch, database, etcd });
    } finally {
      await etcd.kill();
    }
    // Only now is it certain: what was read while etcd wrote may have been of two moments.
    const { index, revision } = await readDatabaseEnd(database);
    if (revision === wanted.revision) return;
    if (revision > wanted.revision || index >= wanted.index) {
      throw misfit(`they lead to revision ${revision} and not to ${wanted.revision}`);
    }
  }
}

interface Running extends Scratch {
  readonly database: string;
  readonly etcd: ScratchProcess;
}

async function reach(
  wanted: DatabaseEnd,
  { database, etcd, signal, onProgress }: Running,
): Promise<void> {
  let lastIndex = 0;
  for (let heardMs = performance.now(); performance.now() - heardMs < silenceMs; ) {
    await pause(pollMs, null, { signal });
    etcd.throwIfEnded();
    // A page may be written anew while it is read.
    const end = await readDatabaseEnd(database).catch(() => null);
    if (end === null || end.index === lastIndex) continue;
    [lastIndex, heardMs] = [end.index, performance.now()];
    onProgress?.(end.revision);
    if (end.index >= wanted.index || end.revision >= wanted.revision) return;
  }
  throw failed(
    `etcd has carried out none of the stored changes for ${silenceMs / 60_000} minutes.`,
  );
}

function misfit(how: string): E2dError {
  return new E2dError(`The stored changes do not fit their snapshot: ${how}.`, {
    code: 'E2D_CHAIN_BROKEN',
    remedy: 'Restore the snapshot alone, by its ID, or a moment after another one.',
  });
}
