import type { StoredEvent } from '../../../machines/backup/change-log-segments.ts';
import { EtcdError } from '../../adapters/etcd/client/etcd-error.ts';
import { anySignal, deadline } from '../../base/clock/deadline.ts';
import { createsKey } from '../backup/key-history/before-changes.ts';
import { latin1Of } from '../backup/key-history/key-selection.ts';
import type { PlannedKey } from './key-plan.ts';
import type { RestoreContext } from './request.ts';

type Context = Pick<RestoreContext, 'etcd' | 'signal' | 'warn'>;

/** An operator can take many minutes to confirm, and all writes of that time must be read. */
const recheckTimeoutMs = 30_000;

export async function liveRevision({ etcd, signal }: Context): Promise<number> {
  return Number((await etcd.transact({ conditions: [], success: [] }, { signal })).revision);
}

/** Shows `visit` the events of some revisions of the cluster. Returns false if it missed any. */
export async function visitLiveEvents(
  { first, last, timeoutMs }: Readonly<Record<'first' | 'last' | 'timeoutMs', number>>,
  visit: (event: StoredEvent, revision: number) => Promise<void> | void,
  { etcd, signal }: Context,
): Promise<boolean> {
  if (first > last) return true;
  const done = new AbortController();
  const bound = deadline(timeoutMs, anySignal([signal, done.signal]));
  try {
    for await (const { events, isPartial } of await etcd.watch({ from: first, signal: bound })) {
      for (const { revision, event } of events) await visit(event, revision);
      if (!isPartial && (events.at(-1)?.revision ?? 0) >= last) return true;
    }
  } catch (error) {
    // The history may be compacted, or this user may not watch all keys.
    if (signal.aborted || !(bound.aborted || error instanceof EtcdError)) throw error;
  } finally {
    done.abort();
  }
  return false;
}

/**
 * S39: refuses the missing keys that a client has created after a revision. If it has also deleted
 * one again, no condition of a transaction can tell.
 */
export async function refuseCreatedSince(
  revision: number,
  keys: readonly PlannedKey[],
  context: Context,
): Promise<void> {
  const missing = keys.filter(({ verdict }) => verdict.action === 'create');
  if (missing.length === 0) return;
  const created = new Set<string>();
  const isComplete = await visitLiveEvents(
    { first: revision + 1, last: await liveRevision(context), timeoutMs: recheckTimeoutMs },
    (event) => {
      if (createsKey(event)) created.add(latin1Of(event.key));
    },
    context,
  );
  const message = 'Another client wrote it after the preview, so it is left as it is.';
  for (const planned of missing) {
    if (created.has(planned.key))
      planned.verdict = { action: 'refuse', reason: 'changed', message };
  }
  if (isComplete) return;
  context.warn(
    'Cannot read the writes since the preview. A key that was created and deleted again since ' +
      'then is restored.',
  );
}
