import { rename, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { readDatabaseAlarms } from '../../../adapters/etcd/data-dir/database-alarms.ts';
import { type DatabaseEnd, readDatabaseEnd } from '../../../adapters/etcd/data-dir/database-end.ts';
import { readLastWrite } from '../../../adapters/etcd/data-dir/database-keys.ts';
import { readDatabaseLeases } from '../../../adapters/etcd/data-dir/database-leases.ts';
import { appendRequests, truncateWal } from './append-requests.ts';
import { mismatchError, replayFailedError } from './change-feed.ts';
import { mismatchKey } from './change-transaction.ts';
import {
  compactionRevisionOf,
  electionFlag,
  type Replay,
  requireSpaceForBatch,
  stallMs,
} from './replay.ts';
import { scratchDatabase } from './scratch-etcd.ts';
import { ScratchProcess, sockets } from './scratch-process.ts';
import { snapshotTool } from './snapshot-tool.ts';
import {
  endMarkerRequests,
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
  const { file, directory, feed, leases, binaries, integrity, signal } = replay;
  const dataDir = join(directory, 'data');
  const database = scratchDatabase(directory);
  const cluster = { ...member, initialCluster, token: 'scratch', bumpRevision: null };
  await snapshotTool(binaries).restore({ file, dataDir, integrity, signal, ...cluster });
  feed.startAfter((await readDatabaseEnd(file)).revision);
  for (const [id, seconds] of await readDatabaseLeases(file)) leases.addExisting({ id, seconds });
  // The cluster accepted the later changes, so the snapshot's alarms had been cleared.
  let initialRequests = (await readDatabaseAlarms(file)).map(requestToDisarm);
  await rm(file);
  for (; ; initialRequests = []) {
    await requireSpaceForBatch(database, replay);
    const from = feed.revision;
    const wal = await appendRequests(
      join(dataDir, 'member', 'wal'),
      batchRequests(initialRequests, replay),
    );
    if (feed.revision > from) await applyWal({ from, index: wal.index, dataDir }, replay);
    if (feed.isDone || feed.hasPutBack) break;
    const { index } = await readDatabaseEnd(database);
    await truncateWal(join(dataDir, 'member'), { ...wal, index });
  }
  await rename(database, file);
}

async function* batchRequests(
  initialRequests: readonly Uint8Array[],
  replay: Replay,
): AsyncGenerator<Uint8Array> {
  const { feed, leases, batchBytes, binaries } = replay;
  const maxRequestBytes = largestWalRequest(binaries);
  yield* initialRequests;
  const compaction = compactionRevisionOf(replay);
  if (compaction > 0) yield requestToCompact(compaction);
  for (let sizeBytes = 0; sizeBytes < batchBytes; ) {
    const change = await feed.next();
    if (change === null) break;
    const request = requestToWrite(change.events);
    if (request.length > maxRequestBytes) {
      feed.putBack(change);
      break;
    }
    for (const lease of leases.add(change).added) yield requestToGrant(lease);
    sizeBytes += request.length;
    yield request;
  }
  yield* endMarkerRequests();
}

interface Batch {
  /** The revision of the database before this batch. */
  readonly from: number;
  /** The index of the last WAL entry. */
  readonly index: number;
  readonly dataDir: string;
}

/** Runs etcd until it has applied the WAL. A killed etcd resumes where its database ends. */
async function applyWal({ from, index, dataDir }: Batch, replay: Replay): Promise<void> {
  const { directory, feed } = replay;
  const database = scratchDatabase(directory);
  const target = { index, revision: feed.revision };
  feed.lastGoodRevision = from;
  for (;;) {
    // etcd 3.4 does not replace the sockets of an earlier process.
    for (const socket of Object.values(sockets)) await rm(join(directory, socket), { force: true });
    const etcd = new ScratchProcess({ ...replay, dataDir, name: member.name, flags });
    try {
      await etcd.started();
      await waitUntilApplied(target, etcd, replay);
    } finally {
      await etcd.kill();
    }
    // Read again, because reads while etcd was writing may have mixed two database states.
    const end = await readDatabaseEnd(database);
    const last = await readLastWrite(database);
    if (last?.key.equals(mismatchKey)) throw mismatchError(last.createRevision);
    if (end.revision === target.revision) return;
    if (end.revision > target.revision || end.index >= index) {
      const reason = `etcd reached revision ${end.revision} instead of ${target.revision}`;
      throw replayFailedError(reason, from);
    }
  }
}

async function waitUntilApplied(
  target: DatabaseEnd,
  etcd: ScratchProcess,
  replay: Replay,
): Promise<void> {
  const { directory, feed, signal, onProgress } = replay;
  let lastIndex = 0;
  for (let progressAtMs = performance.now(); performance.now() - progressAtMs < stallMs; ) {
    await pause(pollMs, null, { signal });
    etcd.throwIfExited();
    // etcd may rewrite a page while it is being read.
    const end = await readDatabaseEnd(scratchDatabase(directory)).catch(() => null);
    if (end === null || end.index === lastIndex) continue;
    [lastIndex, progressAtMs] = [end.index, performance.now()];
    onProgress?.(end.revision);
    if (end.index >= target.index || end.revision >= target.revision) return;
    feed.lastGoodRevision = Math.max(feed.lastGoodRevision, end.revision);
  }
  const reason = `etcd applied no change for ${stallMs / 60_000} minutes`;
  throw replayFailedError(reason, feed.lastGoodRevision);
}
