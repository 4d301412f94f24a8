import { historyOf } from '../../../../machines/backup/graph/histories.ts';
import {
  areInSameHistory,
  type E2dEntry,
  isE2dEntry,
  takenAtMs,
} from '../../../../machines/backup/snapshot-order.ts';
import type { WatchResponse } from '../../../adapters/etcd/client/watch-messages.ts';
import type { Clock } from '../../../base/clock/clock.ts';
import type { StoreView } from '../open-snapshots.ts';
import { ChangeFollower } from './change-follower.ts';
import type { ChangeSpool } from './change-spool.ts';
import { findLatestLogBase } from './find-log-to-continue.ts';
import type { LogSource } from './log-source.ts';
import { findLogStart } from './log-start.ts';
import { LogVerifier, type VerifierDeps } from './log-verifier.ts';
import type { RecordQueue } from './record-queue.ts';

interface BackfillDeps extends VerifierDeps {
  /** The snapshot of the running change log. */
  readonly followedId: string;
  /** Tells whether the running change log is still known to be of etcd's history. */
  readonly isEtcdHistory: () => boolean;
  readonly delayMs: number;
  readonly spool: ChangeSpool;
  readonly records: RecordQueue;
  readonly open: () => Promise<StoreView>;
  /** Uploads the segments in the spool. */
  readonly upload: () => Promise<unknown>;
  readonly signal: AbortSignal;
}

/**
 * S30: continues the previous change log up to a snapshot. That log was behind if it was waiting
 * for quorum when the snapshot was taken, or if its node never uploaded its last segments. Returns
 * false if there is more to do. Throws like `ChangeFollower.follow`.
 */
export async function backfill(snapshotId: string, deps: BackfillDeps): Promise<boolean> {
  const { endpoint, delayMs, spool, records, upload, signal } = deps;
  const view = await deps.open();
  const { entries } = await view.catalogue.list({ signal });
  const snapshot = entries.filter(isE2dEntry).find(({ id }) => id === snapshotId);
  if (snapshot === undefined) return true;
  const { lineage, revision, encryptionKeyId, usersMark } = snapshot.record;
  // `historyOf` alone can miss a revert that followed an unreadable snapshot.
  const snapshots = historyOf(snapshot, entries).snapshots.filter((one) =>
    areInSameHistory(one, snapshot),
  );
  // S35: another history can share the start of the gap with this one, and differ within it.
  const followed = snapshots.find(({ id }) => id === deps.followedId);
  if (followed === undefined || followed.record.revision < revision) return true;
  const older = snapshots.filter(({ record }) => record.revision < revision);
  if (older.length === 0) return true;
  await upload();
  // A lagging member would otherwise appear to have been rolled back.
  await endpoint.linearizableRead({ signal });
  const base = await findLatestLogBase(view, { lineage, listing: { entries: older }, signal });
  // S34: the previous change log may be unencrypted, or have a key that is no longer trusted.
  if (base === null || base.record.encryptionKeyId !== encryptionKeyId) return true;
  const log = await findLogStart(view, base.id, { files: spool.files, signal, isEarlier: true });
  if (log.end.point.revision >= revision) return true;
  const source = asOf(snapshot, deps);
  if (log.usersMark !== usersMark && !log.users.haveChanged) {
    const atMs = source.clock.wallTime().getTime();
    records.add(log.start, { ...log.users.sameAt, kind: 'users', atMs });
  }
  const follower = new ChangeFollower(
    {
      ...source,
      delayMs,
      spool,
      verifier: new LogVerifier(deps, log),
      watchForEnd: () => new Promise(() => undefined),
      // The running change log waits for an empty spool. The last upload reports any failure.
      onProgress: () => void upload().catch(() => undefined),
    },
    log,
  );
  // The snapshot already has these writes, so they can wait for the comparison.
  await follower.ruleOutRevert(signal);
  await follower.catchUp(signal).finally(upload);
  return follower.end.point.revision >= revision;
}

/**
 * Shows etcd and the time as they were at a snapshot. Its revisions were written by then, and later
 * timestamps would look like a wrong clock.
 */
function asOf(snapshot: E2dEntry, { endpoint, clock, isEtcdHistory }: BackfillDeps) {
  const last = snapshot.record.revision;
  async function* upToLast(responses: AsyncIterable<WatchResponse>) {
    for await (const response of responses) {
      // S35: this watch can start minutes after the attempt did, and so reach a reverted etcd.
      if (!isEtcdHistory()) throw new Error('etcd may have been reverted.');
      const events = response.events.filter(({ revision }) => revision <= last);
      const isPartial = response.isPartial && events.length === response.events.length;
      yield { ...response, events, isPartial };
    }
  }
  const source: LogSource = {
    status: async (options) => ({ ...(await endpoint.status(options)), revision: last }),
    watch: async (request) => upToLast(await endpoint.watch(request)),
    grantedTime: (...args) => endpoint.grantedTime(...args),
    snapshot: (...args) => endpoint.snapshot(...args),
    ...(endpoint.quotaUsage && { quotaUsage: endpoint.quotaUsage.bind(endpoint) }),
    ...(endpoint.isDefragmenting && { isDefragmenting: endpoint.isDefragmenting.bind(endpoint) }),
    usersMark: (...args) => endpoint.usersMark(...args),
    linearizableRead: (...args) => endpoint.linearizableRead(...args),
    serializableRead: (...args) => endpoint.serializableRead(...args),
  };
  const stopped: Clock = {
    nowMs: () => clock.nowMs(),
    setTimeout: (run, delayMs) => clock.setTimeout(run, delayMs),
    clearTimeout: (timer) => clock.clearTimeout(timer),
    // S26: a snapshot's time is rounded down to the second.
    wallTime: () => new Date(takenAtMs(snapshot) + 999),
  };
  return { endpoint: source, clock: stopped };
}
