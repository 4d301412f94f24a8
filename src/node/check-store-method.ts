import type { StoreReport } from '../adapters/object-stores/check-store.ts';
import { untilAborted } from '../adapters/object-stores/retry.ts';
import { deadline } from '../base/clock/deadline.ts';
import { E2dError, textOf } from '../base/errors/e2d-error.ts';
import { checkBackupStore } from '../cluster/backup/check-backup-store.ts';
import type { OpenSnapshots } from '../cluster/backup/open-snapshots.ts';
import type { ControlParameters } from './admin-api/requests.ts';

/** The admin API closes a connection that is idle for 10 s. */
const responseTimeoutMs = 5_000;
const checkTimeoutMs = 10 * 60_000;

interface NodeStore {
  open(): Promise<OpenSnapshots>;
}

type Outcome =
  | { readonly report: StoreReport }
  | { readonly error: Pick<E2dError, 'code' | 'message' | 'remedy'> };

interface Run {
  readonly number: number;
  readonly outcome: Promise<Outcome>;
  isDone: boolean;
}

const latestRuns = new WeakMap<NodeStore, Run>();

/**
 * The admin API method that checks the node's own backup store. No parameter selects a store, so a
 * caller cannot use the node's credentials elsewhere. While `outcome` is null, the caller repeats
 * the request with `run` as `since`. Concurrent callers share one run.
 */
export async function checkOwnStore(
  store: NodeStore | null,
  { since }: Pick<ControlParameters, 'since'>,
  stopped: AbortSignal,
): Promise<{ readonly run: number; readonly outcome: Outcome | null }> {
  if (store === null)
    throw new E2dError('this node has no backup store', { code: 'E2D_BAD_CONFIG' });
  let run = latestRuns.get(store);
  if (run === undefined || (run.isDone && run.number !== since)) {
    const outcome = check(store, stopped).finally(() => {
      started.isDone = true;
    });
    const started: Run = { number: (run?.number ?? 0) + 1, outcome, isDone: false };
    latestRuns.set(store, started);
    run = started;
  }
  const outcome = await untilAborted(run.outcome, deadline(responseTimeoutMs)).catch(() => null);
  return { run: run.number, outcome };
}

/** S38: a command has just stored a verdict or a confirmation, which status must show at once. */
export async function readOwnStore(store: NodeStore | null, stopped: AbortSignal) {
  if (store === null) return false;
  const signal = deadline(responseTimeoutMs, stopped);
  await (await untilAborted(store.open(), signal)).catalogue.list({ signal });
  return true;
}

/** Returns an error as data, because a refusal of the admin API would lose its code. */
async function check(store: NodeStore, stopped: AbortSignal): Promise<Outcome> {
  try {
    const signal = deadline(checkTimeoutMs, stopped);
    return { report: await checkBackupStore(await store.open(), { signal }) };
  } catch (error) {
    const { code, message, remedy } =
      error instanceof E2dError
        ? error
        : new E2dError(`The node could not finish checking its backup store: ${textOf(error)}`, {
            code: 'E2D_STORE_FAILED',
            remedy: 'Check the log of the node, and try again.',
          });
    return { error: { code, message, remedy } };
  }
}
