import { openDispute } from '../../../machines/backup/graph/open-dispute.ts';
import type { TakenSnapshot } from '../../../machines/backup/snapshot-facts.ts';
import { isE2dEntry } from '../../../machines/backup/snapshot-order.ts';
import { untilAborted } from '../../adapters/object-stores/retry.ts';
import type { Clock } from '../../base/clock/clock.ts';
import { deadline } from '../../base/clock/deadline.ts';
import { E2dError, textOf } from '../../base/errors/e2d-error.ts';
import { disputeWarning } from '../../cluster/backup/disputes/dispute-status.ts';
import type { StoreView } from '../../cluster/backup/open-snapshots.ts';
import type { ControlMethod } from '../admin-api/requests.ts';

/** The admin API closes a connection that is idle for 10 s. */
const responseTimeoutMs = 5_000;
const saveTimeoutMs = 6 * 3_600_000;
/** A caller that was interrupted never collects its result. */
const maxRuns = 16;

interface SaveDeps {
  readonly clock: Clock;
  readonly save: (signal: AbortSignal) => Promise<TakenSnapshot>;
  readonly open: () => Promise<StoreView>;
  /** An orderly stop must not wait for a requested snapshot. */
  readonly stopped: AbortSignal;
}

/**
 * The admin API method behind `e2d snapshot save`. Only this process may add to its lineage (S26).
 * While `outcome` is null, the caller repeats the request with `run` as `since`.
 */
export function saveMethod(deps: SaveDeps): ControlMethod {
  const runs = new Map<number, Promise<object>>();
  // A caller that outlives this process must not collect the result of another request.
  let latest = deps.clock.wallTime().getTime();
  return async ({ since }) => {
    const run = since ?? ++latest;
    if (since === undefined) runs.set(run, save(deps));
    runs.delete(latest - maxRuns);
    const saving = runs.get(run);
    if (saving === undefined) {
      throw new E2dError('e2d backup has restarted, and may not have stored the snapshot', {
        code: 'E2D_CONTROL_REFUSED',
        remedy: 'Run the command again.',
      });
    }
    const outcome = await untilAborted(saving, deadline(responseTimeoutMs)).catch(() => null);
    return { run, outcome };
  };
}

/** Returns an error as data, because a refusal of the admin API would lose its code. */
async function save({ save, open, stopped }: SaveDeps): Promise<object> {
  try {
    const signal = deadline(saveTimeoutMs, stopped);
    const { id, kind } = await save(signal);
    const { catalogue } = await open();
    const { entries } = await catalogue.list({ signal, isLatestEnough: true });
    const record = entries.filter(isE2dEntry).find((entry) => entry.id === id)?.record;
    if (record === undefined) throw new Error(`the backup store does not list ${id}`);
    const dispute = openDispute(entries, record.lineage);
    const warning = dispute && { warnings: [disputeWarning(dispute.since.id, dispute)] };
    return { place: catalogue.store.objects.place, record, isNew: kind === 'taken', ...warning };
  } catch (error) {
    const { code, message, remedy } =
      error instanceof E2dError
        ? error
        : new E2dError(`e2d backup could not take the snapshot: ${textOf(error)}`, {
            code: 'E2D_ETCD_FAILED',
            remedy: 'Check "e2d status", and try again.',
          });
    return { error: { code, message, remedy } };
  }
}
