import { rm } from 'node:fs/promises';
import { textOf } from '../../../errors/e2d-error.ts';
import { isEnvironmentError } from '../../../errors/environment-error.ts';
import { BrokenChain } from '../../../snapshots/chain/broken-chain.ts';
import { ChangeFeed, replayFailed } from './change-feed.ts';
import type { ReplayRequest } from './replay.ts';
import { replayThroughWal } from './replay-through-wal.ts';
import { ReplayedLeases } from './replayed-leases.ts';
import { makeScratchFolder } from './scratch-folder.ts';
import { isCorruptSnapshot } from './tool-failure.ts';
import { canWriteWal } from './wal-versions.ts';

const defaultPortionBytes = 128 * 1024 * 1024;

/**
 * Applies the changes after a snapshot in a scratch etcd, so that every key gets its original
 * revisions, version and lease. Returns the resulting revision.
 *
 * Throws `BrokenChain` for every failure that the changes can have caused, including a bug in e2d.
 * Errors of the disk, the backup store or the snapshot, and a cancellation, are passed on.
 */
export async function replayChanges(request: ReplayRequest): Promise<number> {
  const { binaries, signal, portionBytes = defaultPortionBytes } = request;
  const isWalKnown = await canWriteWal(binaries, signal);
  const feed = new ChangeFeed(request.changes);
  const leases = new ReplayedLeases({ countsAllKeys: !isWalKnown });
  const folder = await makeScratchFolder(request.workDir);
  try {
    const replay = isWalKnown
      ? replayThroughWal
      : (await import('./replay-through-api.ts')).replayThroughApi;
    await replay({ ...request, portionBytes, folder, feed, leases });
  } catch (problem) {
    signal.throwIfAborted();
    if (problem instanceof BrokenChain || isEnvironmentError(problem)) throw problem;
    // Once etcd has been given a change, a crash no longer shows that the snapshot is damaged.
    if (isCorruptSnapshot(problem) && !feed.hasStarted) throw problem;
    throw replayFailed(textOf(problem), feed.lastGoodRevision, problem);
  } finally {
    await feed.close();
    await rm(folder, { recursive: true, force: true });
  }
  const warning = leases.warning();
  if (warning !== null) request.onWarning?.(warning);
  return feed.revision;
}
