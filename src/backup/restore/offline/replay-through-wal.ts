import { rename, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { readDatabaseAlarms } from '../../../etcd/data-dir/database-alarms.ts';
import { type DatabaseEnd, readDatabaseEnd } from '../../../etcd/data-dir/database-end.ts';
import { readLastWrite } from '../../../etcd/data-dir/database-keys.ts';
import { readDatabaseLeases } from '../../../etcd/data-dir/database-leases.ts';
import { appendRequests, truncateWal } from './append-requests.ts';
import { mismatchAt, replayFailed } from './change-feed.ts';
import { mismatchKey } from './change-transaction.ts';
import {
  compactionOf,
  electionFlag,
  type Replay,
  requireSpaceForPortion,
  stallMs,
} from './replay.ts';
import { scratchDatabase } from './scratch-etcd.ts';
import { ScratchProcess, sockets } from './scratch-process.ts';
import { snapshotTool } from './snapshot-tool.ts';
import {
  requestsOfEnd,
  requestToCompact,
  requestToDisarm,
  requestToGrant,
  requestToWrite,
} from './wal-requests.ts';
import { largestWalRequest } from './wal-versions.ts';

const pollMs = 25;

/**
 * The scratch cluster has a second voter that does not exist, so it never elects a leader. Without
 * a leader etcd applies its WAL and does nothing else: no lease expires, however long it takes.
 */
const member = { name: 'scratch', peerUrl: 'unix://peer:1' };
const initialCluster = `${member.name}=${member.peerUrl},absent=unix://absent:1`;
/** Pre-vote keeps the term constant, and a WAL that is thrown away needs no raft snapshots. */
const flags = [electionFlag, '--pre-vote', '--snapshot-count=1000000000000'];

/**
 * Replays by writing the changes into the WAL of a scratch member as committed entries. Stops early
 * at a revision that is too large for this etcd's WAL, and puts it back.
 */
export async function replayThroughWal(replay: Replay): Promise<void> {
  const { file, folder, feed, leases, binaries, integrity, signal } = replay;
  const dataDir = join(folder, 'data');
  const database = scratchDatabase(folder);
  const cluster = { ...member, initialCluster, token: 'scratch', bumpRevision: null };
  await snapshotTool(binaries).restore({ file, dataDir, integrity, signal, ...cluster });
  feed.startAfter((await readDatabaseEnd(file)).revision);
  for (const [id, seconds] of await readDatabaseLeases(file)) leases.addExisting({ id, seconds });
  // The cluster accepted the later changes, so the snapshot's alarms had been cleared.
  let first = (await readDatabaseAlarms(file)).map(requestToDisarm);
  await rm(file);
  for (; ; first = []) {
    await requireSpaceForPortion(database, replay);
    const from = feed.revision;
    const index = await appendRequests(join(dataDir, 'member', 'wal'), portionOf(first, replay));
    if (feed.revision > from) await applyWal({ from, index, dataDir }, replay);
    if (feed.isDone || feed.hasPutBack) break;
    await truncateWal(join(dataDir, 'member'), (await readDatabaseEnd(database)).index);
  }
  await rename(database, file);
}

async function* portionOf(
  first: readonly Uint8Array[],
  replay: Replay,
): AsyncGenerator<Uint8Array> {
  const { feed, leases, portionBytes, binaries } = replay;
  const mostBytes = largestWalRequest(binaries);
  yield* first;
  const compaction = compactionOf(replay);
  if (compaction > 0) yield requestToCompact(compaction);
  for (let sizeBytes = 0; sizeBytes < portionBytes; ) {
    const change = await feed.next();
    if (change === null) break;
    const request = requestToWrite(change.events);
    if (request.length > mostBytes) {
      feed.putBack(change);
      break;
    }
    for (const lease of leases.add(change).added) yield requestToGrant(lease);
    sizeBytes += request.length;
    yield request;
  }
  yield* requestsOfEnd();
}

interface Portion {
  /** The revision of the database before this portion. */
  readonly from: number;
  /** The index of the last WAL entry. */
  readonly index: number;
  readonly dataDir: string;
}

/** Runs etcd until it has applied the WAL. A killed etcd resumes where its database ends. */
async function applyWal({ from, index, dataDir }: Portion, replay: Replay): Promise<void> {
  const { folder, feed } = replay;
  const database = scratchDatabase(folder);
  const wanted = { index, revision: feed.revision };
  feed.lastGoodRevision = from;
  for (;;) {
    // etcd 3.4 does not replace the sockets of an earlier process.
    for (const socket of Object.values(sockets)) await rm(join(folder, socket), { force: true });
    const etcd = new ScratchProcess({ ...replay, dataDir, name: member.name, flags });
    try {
      await etcd.started();
      await waitFor(wanted, etcd, replay);
    } finally {
      await etcd.kill();
    }
    // Read again, because reads while etcd was writing may have mixed two database states.
    const end = await readDatabaseEnd(database);
    const last = await readLastWrite(database);
    if (last?.key.equals(mismatchKey)) throw mismatchAt(last.createRevision);
    if (end.revision === wanted.revision) return;
    if (end.revision > wanted.revision || end.index >= index) {
      const why = `etcd reached revision ${end.revision} instead of ${wanted.revision}`;
      throw replayFailed(why, from);
    }
  }
}

async function waitFor(wanted: DatabaseEnd, etcd: ScratchProcess, replay: Replay): Promise<void> {
  const { folder, feed, signal, onProgress } = replay;
  let lastIndex = 0;
  for (let movedMs = performance.now(); performance.now() - movedMs < stallMs; ) {
    await pause(pollMs, null, { signal });
    etcd.throwIfEnded();
    // etcd may rewrite a page while it is being read.
    const end = await readDatabaseEnd(scratchDatabase(folder)).catch(() => null);
    if (end === null || end.index === lastIndex) continue;
    [lastIndex, movedMs] = [end.index, performance.now()];
    onProgress?.(end.revision);
    if (end.index >= wanted.index || end.revision >= wanted.revision) return;
    feed.lastGoodRevision = Math.max(feed.lastGoodRevision, end.revision);
  }
  const why = `etcd applied no change for ${stallMs / 60_000} minutes`;
  throw replayFailed(why, feed.lastGoodRevision);
}
