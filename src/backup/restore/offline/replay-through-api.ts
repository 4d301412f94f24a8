import { rename, rm } from 'node:fs/promises';
import type { StoredRevision } from '../../../../machines/backup/chain.ts';
import { EtcdFault } from '../../../etcd/client/etcd-fault.ts';
import { loadEtcd3 } from '../../../etcd/client/load-etcd3.ts';
import { BrokenChain } from '../../chain/broken-chain.ts';
import { mismatchAt, replayFailed } from './change-feed.ts';
import { deletesRange, emptyTransaction, transactionOf } from './change-transaction.ts';
import { LeaseRenewer } from './lease-renewer.ts';
import {
  compactionOf,
  electionFlag,
  type Replay,
  requireSpaceForPortion,
  stallMs,
} from './replay.ts';
import { restoreScratch, type ScratchEtcd, startScratchEtcd } from './scratch-etcd.ts';
import { snapshotTool } from './snapshot-tool.ts';
import { TransactionClient, type TransactionResult } from './transaction-client.ts';

/** One revision must be one request. gRPC allows no message of 2 GiB or more. */
const flags = [electionFlag, '--max-txn-ops=2000000000', '--max-request-bytes=2000000000'];

/**
 * Replays one portion by sending each revision to a scratch etcd as one transaction. Only etcd and
 * its own snapshot tool interpret etcd's files, so this works with versions that e2d does not know.
 * Each portion gets a new etcd, because its raft log would otherwise fill the memory and the disk.
 *
 * This etcd has a leader, so a lease can expire and add a revision. Leases are therefore renewed,
 * and the revision is checked at the start, after every transaction and at the end.
 */
export async function replayThroughApi(replay: Replay): Promise<void> {
  const { file, folder, binaries, integrity, signal, feed } = replay;
  // Leases start to run as soon as etcd serves, so the client must be ready by then.
  await loadEtcd3();
  const database = await restoreScratch({ binaries, folder, file, integrity, signal });
  await rm(file);
  await requireSpaceForPortion(database, replay);
  const lastWritten = async () =>
    (await snapshotTool(binaries).status(database, { signal })).revision;
  const before = await lastWritten();
  const etcd = await startScratchEtcd({ binaries, folder, signal, flags });
  const renewer = new LeaseRenewer(etcd.connection, replay);
  const client = new TransactionClient(etcd.url, etcd.writeToken);
  try {
    await renewer.start();
    if (feed.revision === 0 && (await startedUnchanged(etcd, before, signal))) {
      feed.startAfter(etcd.revision);
    }
    if (etcd.revision !== feed.revision) throw leaseExpired(replay);
    await disarmAlarms(etcd, signal);
    await sendPortion({ etcd, renewer, client }, replay);
    await renewer.finish();
    client.close();
    await etcd.end();
  } catch (problem) {
    if (problem instanceof EtcdFault) await etcd.throwIfEnding();
    throw problem;
  } finally {
    renewer.stop();
    client.close();
    await etcd.stop();
  }
  const expected = feed.revision > etcd.revision ? feed.revision : before;
  if ((await lastWritten()) !== expected) throw leaseExpired(replay);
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
  } catch (problem) {
    if (problem instanceof EtcdFault && problem.code === 'compacted') return true;
    throw problem;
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

async function sendPortion({ etcd, renewer, client }: Session, replay: Replay): Promise<void> {
  const { feed, leases, portionBytes, onProgress } = replay;
  const compaction = compactionOf(replay);
  for (let sizeBytes = 0; sizeBytes < portionBytes; ) {
    const change = await feed.next();
    if (change === null) return;
    if (sizeBytes === 0 && compaction > 0) await etcd.compact(compaction);
    for (const lease of leases.add(change).used) await renewer.grantIfMissing(lease);
    const transaction = transactionOf(change.events, { forApi: true });
    sizeBytes += transaction.length;
    const result = await client.send(transaction).catch(nullIfTimedOut);
    if (result === null) await checkAfterTimeout(change, client, replay);
    else check(result, change, replay);
    onProgress?.(change.revision);
  }
}

function check(result: TransactionResult, { revision, events }: StoredRevision, replay: Replay) {
  if (result.revision > revision) throw leaseExpired(replay);
  const deletions = events.reduce((sum, { kind }) => sum + Number(kind === 'delete'), 0);
  const isExact = result.succeeded && result.revision === revision && result.deleted === deletions;
  if (!isExact) throw mismatchAt(revision);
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
    const why = `etcd timed out on revision ${revision}, so its deletions cannot be checked`;
    throw replayFailed(why, revision - 1);
  }
  for (const begunMs = performance.now(); performance.now() - begunMs < stallMs; ) {
    const result = await client.send(emptyTransaction()).catch(nullIfTimedOut);
    if (result === null) continue;
    if (result.revision > revision) throw leaseExpired(replay);
    if (!result.succeeded) throw mismatchAt(revision);
    if (result.revision === revision) return;
    break;
  }
  throw replayFailed(`etcd did not apply revision ${revision}`, revision - 1);
}

function nullIfTimedOut(problem: unknown): null {
  if (problem instanceof EtcdFault && problem.code === 'deadline') return null;
  throw problem;
}

function leaseExpired({ binaries, feed: { lastGoodRevision } }: Replay): BrokenChain {
  const message =
    'The change log cannot be replayed exactly: a lease expired in the scratch etcd and its keys ' +
    `were deleted. With etcd ${binaries.version}, e2d has to renew leases during the replay.`;
  const remedy = 'Try again on a less busy machine, or restore a snapshot alone, by its ID.';
  return new BrokenChain(message, { lastGoodRevision, remedy });
}
