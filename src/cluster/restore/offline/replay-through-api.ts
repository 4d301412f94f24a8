import { rename, rm, stat } from 'node:fs/promises';
import type { StoredRevision } from '../../../../machines/backup/change-log-segments.ts';
import type { EtcdBinaries } from '../../../adapters/etcd/binaries/etcd-binaries.ts';
import { EtcdError } from '../../../adapters/etcd/client/etcd-error.ts';
import { loadEtcd3 } from '../../../adapters/etcd/client/load-etcd3.ts';
import { MessageWriter } from '../../../adapters/etcd/data-dir/protobuf.ts';
import { BrokenChangeLogError } from '../../backup/change-log/segments/change-log-errors.ts';
import { mismatchError, replayFailedError } from './change-feed.ts';
import { deletesRange, emptyTransaction, writeTransaction } from './change-transaction.ts';
import { LeaseRenewer } from './lease-renewer.ts';
import { compactionRevisionOf, type Replay, requireSpaceForBatch, stallMs } from './replay.ts';
import { restoreScratch, type ScratchEtcd, startScratchEtcd } from './scratch-etcd.ts';
import { snapshotTool } from './snapshot-tool.ts';
import { TransactionClient, type TransactionResult } from './transaction-client.ts';

/** etcd raises the TTL of a lease to 1.5 election timeouts. This keeps that minimum at 1 s. */
const electionFlag = '--election-timeout=600';
/** One revision must be one request. gRPC allows no message of 2 GiB or more. */
const flags = [electionFlag, '--max-txn-ops=2000000000', '--max-request-bytes=2000000000'];

/**
 * Replays one batch by sending each revision to a scratch etcd as one transaction. Only etcd and
 * its own snapshot tool interpret etcd's files, so this works with versions that e2d does not know.
 * Each batch gets a new etcd, because its raft log would otherwise fill the memory and the disk.
 *
 * This etcd has a leader, so a lease can expire and add a revision. Leases are therefore renewed,
 * and the revision is checked at the start, after every transaction and at the end.
 */
export async function replayThroughApi(replay: Replay, binaries: EtcdBinaries): Promise<void> {
  const { file, directory, integrity, signal, feed } = replay;
  // Leases start to expire as soon as etcd serves, so the client must be loaded by then.
  await loadEtcd3();
  const database = await restoreScratch({ binaries, directory, file, integrity, signal });
  await rm(file);
  await requireSpaceForBatch((await stat(database)).size, replay);
  const lastWritten = async () =>
    (await snapshotTool(binaries).status(database, { signal })).revision;
  const before = await lastWritten();
  const etcd = await startScratchEtcd({ binaries, directory, signal, flags });
  const renewer = new LeaseRenewer(etcd.connection, replay);
  const client = new TransactionClient(etcd.url, etcd.writeToken);
  try {
    await renewer.start();
    if (feed.revision === 0 && (await startedUnchanged(etcd, before, signal))) {
      feed.startAfter(etcd.revision);
    }
    if (etcd.revision !== feed.revision) throw leaseExpiredError(replay);
    await disarmAlarms(etcd, signal);
    await sendBatch({ etcd, renewer, client }, replay);
    await renewer.finish();
    client.close();
    await etcd.end();
  } catch (error) {
    if (error instanceof EtcdError) await etcd.throwIfExiting();
    throw error;
  } finally {
    renewer.stop();
    client.close();
    await etcd.stop();
  }
  const expected = feed.revision > etcd.revision ? feed.revision : before;
  if ((await lastWritten()) !== expected) throw leaseExpiredError(replay);
  await rename(database, file);
}

/**
 * Tells whether no lease expired while etcd started. The last written revision is lower than etcd's
 * own if a compaction removed the newest deletions, and then nothing older can be read.
 */
async function startedUnchanged(
  { connection, revision }: ScratchEtcd,
  lastWritten: number,
  signal: AbortSignal,
): Promise<boolean> {
  if (revision === Math.max(1, lastWritten)) return true;
  const range = { key: Buffer.of(0), revision: revision - 1 };
  try {
    await connection.local(({ kv }, call) => kv.range(range, call), { signal, timeoutMs: stallMs });
    return false;
  } catch (error) {
    if (error instanceof EtcdError && error.code === 'compacted') return true;
    throw error;
  }
}

/** The cluster accepted the later changes, so the snapshot's alarms had been cleared. */
async function disarmAlarms({ connection }: ScratchEtcd, signal: AbortSignal): Promise<void> {
  await connection.quorum(
    async ({ maintenance }, call) => {
      const { alarms } = await maintenance.alarm({ action: 'Get' }, call);
      for (const { memberID, alarm } of alarms) {
        await maintenance.alarm({ action: 'Deactivate', memberID, alarm }, call);
      }
    },
    { signal, timeoutMs: stallMs },
  );
}

interface Session {
  readonly etcd: ScratchEtcd;
  readonly renewer: LeaseRenewer;
  readonly client: TransactionClient;
}

async function sendBatch({ etcd, renewer, client }: Session, replay: Replay): Promise<void> {
  const { feed, leases, batchBytes, onProgress } = replay;
  const compaction = compactionRevisionOf(replay);
  for (let sizeBytes = 0; sizeBytes < batchBytes;) {
    const change = await feed.next();
    if (change === null) return;
    if (sizeBytes === 0 && compaction > 0) await etcd.compact(compaction);
    for (const lease of leases.add(change).used) await renewer.grantIfMissing(lease);
    const transaction = writeTransaction(new MessageWriter(), change.events).take();
    sizeBytes += transaction.length;
    const result = await client.send(transaction).catch(nullIfTimedOut);
    if (result === null) await checkAfterTimeout(change, client, replay);
    else checkResult(result, change, replay);
    onProgress?.(change.revision);
  }
}

function checkResult(
  result: TransactionResult,
  { revision, events }: StoredRevision,
  replay: Replay,
) {
  if (result.revision > revision) throw leaseExpiredError(replay);
  const deletions = events.reduce((sum, { kind }) => sum + Number(kind === 'delete'), 0);
  const isExact = result.succeeded && result.revision === revision && result.deleted === deletions;
  if (!isExact) throw mismatchError(revision);
}

/**
 * etcd stops waiting for a large transaction after a few seconds, but still applies it. The next
 * write is applied after it, so its response shows the outcome.
 */
async function checkAfterTimeout(
  { revision, events }: StoredRevision,
  client: TransactionClient,
  replay: Replay,
): Promise<void> {
  if (deletesRange(events)) {
    const reason = `etcd timed out on revision ${revision}, so its deletions cannot be checked`;
    throw replayFailedError(reason, revision - 1);
  }
  for (const startedAtMs = performance.now(); performance.now() - startedAtMs < stallMs;) {
    const result = await client.send(emptyTransaction()).catch(nullIfTimedOut);
    if (result === null) continue;
    if (result.revision > revision) throw leaseExpiredError(replay);
    if (!result.succeeded) throw mismatchError(revision);
    if (result.revision === revision) return;
    break;
  }
  throw replayFailedError(`etcd did not apply revision ${revision}`, revision - 1);
}

function nullIfTimedOut(error: unknown): null {
  if (error instanceof EtcdError && error.code === 'deadline') return null;
  throw error;
}

function leaseExpiredError({ feed: { lastGoodRevision } }: Replay): BrokenChangeLogError {
  const message =
    'The change log cannot be replayed exactly: a lease expired in the scratch etcd and its keys ' +
    'were deleted. e2d does not know this storage version, so it has to renew leases meanwhile.';
  const remedy = 'Try again on a less busy machine, or restore a snapshot alone, by its ID.';
  return new BrokenChangeLogError(message, { lastGoodRevision, remedy });
}
