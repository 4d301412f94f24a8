import { rm } from 'node:fs/promises';
import { InvalidDatabase } from '../../../adapters/etcd/data-dir/bolt-tree.ts';
import { textOf } from '../../../base/errors/e2d-error.ts';
import { isEnvironmentError } from '../../../base/errors/environment-error.ts';
import { corruptError } from '../../../base/errors/format-errors.ts';
import { BrokenChangeLogError } from '../../backup/change-log/segments/change-log-errors.ts';
import { buildDatabase } from '../builder/build-database.ts';
import { isKnownStorage } from '../builder/stored-form.ts';
import { ChangeFeed, replayFailedError } from './change-feed.ts';
import type { Replay, ReplayRequest } from './replay.ts';
import { ReplayedLeases } from './replayed-leases.ts';
import { makeScratchDirectory } from './scratch-directory.ts';
import { isCorruptSnapshot } from './tool-failure.ts';

const defaultBatchBytes = 128 * 1024 * 1024;

/**
 * Adds the changes after a snapshot to its database, so that every key gets its original revisions,
 * version and lease. Returns the resulting revision. Only an unknown storage version needs etcd.
 *
 * Throws `BrokenChangeLogError` for every failure that the changes can have caused, including a bug
 * in e2d. Errors of the disk, the backup store or the snapshot, and a cancellation, are passed on.
 */
export async function replayChanges(
  request: ReplayRequest,
  canBuild = isKnownStorage,
): Promise<number> {
  const { file, signal, batchBytes = defaultBatchBytes } = request;
  const feed = new ChangeFeed(request.changes);
  try {
    const needsEtcd = !(await canBuild(file));
    const leases = new ReplayedLeases({ countsAllKeys: needsEtcd });
    const stage = needsEtcd ? await stageWithEtcd(request) : buildDatabase;
    for (let { integrity } = request; !feed.isDone; integrity = 'known')
      await runStage(stage, { ...request, integrity, batchBytes, feed, leases });
    const warning = leases.warning();
    if (warning !== null) request.onWarning?.(warning);
    return feed.revision;
  } catch (error) {
    signal.throwIfAborted();
    if (error instanceof BrokenChangeLogError || isEnvironmentError(error)) throw error;
    // Once a change has been applied, a failure no longer shows that the snapshot is damaged.
    if (!feed.hasStarted && isCorruptSnapshot(error)) throw error;
    if (!feed.hasStarted && error instanceof InvalidDatabase)
      throw corruptError(error.message, error);
    throw replayFailedError(textOf(error), feed.lastGoodRevision, error);
  } finally {
    await feed.close();
  }
}

/** A stage takes the database from `file`, applies some of the changes and puts it back. */
type Stage = (replay: Replay) => Promise<void>;

async function runStage(stage: Stage, replay: Omit<Replay, 'directory'>): Promise<void> {
  const directory = await makeScratchDirectory(replay.workDir);
  try {
    await stage({ ...replay, directory });
  } finally {
    await rm(directory, { recursive: true, force: true });
  }
}

/** Few replays need the protobuf library, so it is loaded on demand. */
async function stageWithEtcd(request: ReplayRequest): Promise<Stage> {
  const binaries = await request.binaries();
  const { replayThroughApi } = await import('./replay-through-api.ts');
  return (replay) => replayThroughApi(replay, binaries);
}
