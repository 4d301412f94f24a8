import type { StoredEvent } from '../../../machines/backup/change-log-segments.ts';
import { externalClusterOf } from '../../../machines/backup/graph/histories.ts';
import { ignoreAuthError } from '../../adapters/etcd/client/etcd-error.ts';
import { readClusterRecord } from '../../adapters/etcd/e2d-keys/cluster-record.ts';
import { isRoutineKey } from '../../adapters/kubernetes/undo-rules.ts';
import { systemClock } from '../../base/clock/clock.ts';
import { deadline } from '../../base/clock/deadline.ts';
import { pause } from '../../base/clock/pause.ts';
import { E2dError } from '../../base/errors/e2d-error.ts';
import { latin1Of } from '../backup/key-history/key-selection.ts';
import { BackupReader } from '../backup/listing/backup-reader.ts';
import { isManaged, kindOf } from './changes-after.ts';
import { isDeleting } from './deletion.ts';
import { liveRevision, visitLiveEvents } from './live-changes.ts';
import { whyOtherHistory } from './other-history.ts';
import type { RestoreContext, RestoreRequest } from './request.ts';
import { isReserved, type Selector } from './selector.ts';

const watchTimeoutMs = 5_000;
const pollMs = 500;

/** The changes of the selected keys that decide what is restored. */
type Deciding = 'deletion' | 'write' | 'change';

/**
 * S26: the backup is a few seconds behind the cluster, so its most recent change may not be the
 * cluster's. Unless the request has a point in time, this waits until the backup has every deciding
 * change. A managed node only warns if the backup is of another lineage. Otherwise the backup of
 * another cluster is refused, unless the operator has named its lineage.
 */
export async function catchUpWithCluster(
  request: RestoreRequest,
  context: RestoreContext,
  deciding: Deciding,
): Promise<RestoreContext> {
  const { etcd, signal, lived } = context;
  const record = await readClusterRecord(etcd, { signal }).catch(ignoreAuthError);
  const [running, stored] = [record?.lineage, lived[0]?.lineage];
  if (stored === undefined) return context;
  const external = externalClusterOf(lived);
  const difference = external
    ? await whyOtherHistory(external, request, context)
    : context.isExternalEtcd &&
      running !== stored &&
      `The backup is of the managed lineage ${stored}, but this cluster has no record of it.`;
  if (difference) {
    if (!context.seeker.isLineageCertain || context.isLineageImplied)
      throw otherClusterError(difference, stored);
    context.warn(difference);
    return context;
  }
  // The record may have been deleted with the other keys, or this user may not read it.
  if (external === undefined && running !== undefined && running !== stored) {
    context.warn(`The backup is of lineage ${stored}, but the cluster is lineage ${running}.`);
    return context;
  }
  if (request.at !== null) return context;
  const backup = await awaitBackup(request, context, deciding);
  const histories = await backup.histories(context.seeker);
  return { ...context, backup, lived: 'kind' in histories ? lived : histories };
}

function otherClusterError(message: string, lineage: string): E2dError {
  return new E2dError(message, {
    code: 'E2D_OTHER_CLUSTER',
    remedy:
      'Nothing was written. Check --etcd-endpoints and the backup store URL, and that "e2d backup" ' +
      `runs. To write keys from this backup anyway, pass --lineage ${lineage}.`,
  });
}

async function awaitBackup(
  { selector, waitMs }: RestoreRequest,
  context: RestoreContext,
  deciding: Deciding,
): Promise<BackupReader> {
  const { signal, snapshots } = context;
  let { backup } = context;
  const storedRevision = async () =>
    (await backup.plan({ kind: 'latest' }, context.seeker)).revision ?? 0;
  let stored = await storedRevision();
  const last = await liveRevision(context);
  if (stored >= last) return backup;
  const needed = await lastChangeIn({ first: stored + 1, last }, selector, deciding, context);
  if (needed > stored && snapshots.catalogue.store.past) {
    throw new E2dError(
      `Cannot determine the most recent ${deciding}: at the as-of time the backup ended at ` +
        `revision ${stored}, and the cluster is at revision ${last}.`,
      { code: 'E2D_DELETION_UNKNOWN', remedy: `Pass --at ${stored} or an earlier point.` },
    );
  }
  if (needed > stored) context.inform(`Waiting for the backup to reach revision ${needed}.`);
  const timeout = deadline(waitMs);
  while (stored < needed) {
    if (timeout.aborted) {
      throw new E2dError(
        `Cannot determine the most recent ${deciding}: the backup ends at revision ${stored}, and ` +
          `the cluster is at revision ${last}.`,
        {
          code: 'E2D_DELETION_UNKNOWN',
          remedy: `Check the backup with "e2d status", or pass --at ${stored} or an earlier point.`,
        },
      );
    }
    await pause(pollMs, systemClock, signal);
    backup = await BackupReader.open(snapshots, { signal });
    backup.progress = context.backup.progress;
    stored = await storedRevision();
  }
  return backup;
}

async function isDeciding(event: StoredEvent, selector: Selector, deciding: Deciding) {
  const key = latin1Of(event.key);
  if (!selector.matches(key)) return false;
  if (deciding === 'change') return !isReserved(key) && !isRoutineKey(key, selector.root);
  if (deciding === 'write') return event.kind === 'put';
  return !isReserved(key) && !isManaged(key, selector) && isDeleting({ kind: await kindOf(event) });
}

/** Returns the last revision in a range that may have a deciding change, or 0. */
async function lastChangeIn(
  { first, last }: { readonly first: number; readonly last: number },
  selector: Selector,
  deciding: Deciding,
  context: RestoreContext,
): Promise<number> {
  let found = 0;
  const visit = async (event: StoredEvent, revision: number) => {
    if (await isDeciding(event, selector, deciding)) found = revision;
  };
  const range = { first, last, timeoutMs: watchTimeoutMs };
  return (await visitLiveEvents(range, visit, context)) ? found : last;
}
