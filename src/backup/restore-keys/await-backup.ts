import { systemClock } from '../../clock/clock.ts';
import { anySignal, deadline } from '../../clock/deadline.ts';
import { pause } from '../../clock/pause.ts';
import { E2dError } from '../../errors/e2d-error.ts';
import type { EtcdEndpoint } from '../../etcd/client/endpoint.ts';
import { EtcdError } from '../../etcd/client/etcd-error.ts';
import { BackupReader } from '../snapshots/backup-reader.ts';
import { latin1Of } from '../snapshots/key-selection.ts';
import { isManaged, kindOf, type SearchContext } from './changes-after.ts';
import { isReserved, type Selector } from './selector.ts';

const watchTimeoutMs = 5_000;
const pollMs = 500;

interface WaitOptions {
  readonly etcd: Pick<EtcdEndpoint, 'transact' | 'watch'>;
  readonly timeoutMs: number;
  readonly onWait: (revision: number) => void;
}

/**
 * S26: the backup is a few seconds behind the cluster, so its most recent deletion may not be the
 * cluster's. Returns a reader of the backup once it has every deletion of the selected keys.
 */
export async function awaitBackupOfDeletions(
  selector: Selector,
  context: SearchContext,
  { etcd, timeoutMs, onWait }: WaitOptions,
): Promise<BackupReader> {
  const { signal, snapshots } = context;
  let { backup } = context;
  const storedRevision = async () =>
    (await backup.plan({ kind: 'latest' }, context.seeker)).revision ?? 0;
  let stored = await storedRevision();
  const last = Number((await etcd.transact({ conditions: [], success: [] }, { signal })).revision);
  if (stored >= last) return backup;
  const needed = await lastDeletionIn({ first: stored + 1, last }, selector, etcd, signal);
  if (needed > stored) onWait(needed);
  const timeout = deadline(timeoutMs);
  while (stored < needed) {
    if (timeout.aborted) {
      throw new E2dError(
        `Cannot determine the most recent deletion: the backup ends at revision ${stored}, and ` +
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

/**
 * Returns the last revision in a range that may have deleted a selected key or marked it for
 * deletion, or 0.
 */
async function lastDeletionIn(
  { first, last }: { readonly first: number; readonly last: number },
  selector: Selector,
  etcd: WaitOptions['etcd'],
  signal: AbortSignal,
): Promise<number> {
  const done = new AbortController();
  let found = 0;
  const bound = deadline(watchTimeoutMs, anySignal([signal, done.signal]));
  try {
    for await (const { events, isPartial } of await etcd.watch({ from: first, signal: bound })) {
      for (const { revision, event } of events) {
        const key = latin1Of(event.key);
        if (!selector.matches(key) || isReserved(key) || isManaged(key, selector)) continue;
        if (['delete', 'mark'].includes(await kindOf(event))) found = revision;
      }
      if (!isPartial && (events.at(-1)?.revision ?? 0) >= last) return found;
    }
  } catch (error) {
    // The history may be compacted, or this user may not watch all keys.
    if (signal.aborted || !(bound.aborted || error instanceof EtcdError)) throw error;
  } finally {
    done.abort();
  }
  return last;
}
