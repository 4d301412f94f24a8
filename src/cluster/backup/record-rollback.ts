import { rollbackRecordKey } from '../../../machines/backup/graph/rollback-records.ts';
import type { BootstrapPlan } from '../../../machines/facts.ts';
import { jsonBody } from '../../adapters/object-stores/source.ts';
import { isAlreadyExistsError } from '../../adapters/object-stores/store-error.ts';
import type { Clock } from '../../base/clock/clock.ts';
import { anySignal, deadline } from '../../base/clock/deadline.ts';
import { rejectOnAbort } from '../../base/clock/reject-on-abort.ts';
import { textOf } from '../../base/errors/e2d-error.ts';
import type { StoreView } from './open-snapshots.ts';

/** S19: etcd is stopped meanwhile. */
const timeoutMs = 3_000;

interface RecordDeps {
  readonly open: () => Promise<StoreView>;
  readonly clock: Clock;
  readonly onProblem: (message: string) => void;
}

/** S35: records a rollback in the backup store, if that answers. All nodes write the same. */
export async function recordRollback(
  plan: BootstrapPlan,
  { open, clock, onProblem }: RecordDeps,
  signal: AbortSignal,
): Promise<void> {
  const key = rollbackRecordKey(plan);
  if (key === null) return;
  const ended = new AbortController();
  const bounds = { signal: deadline(timeoutMs, anySignal([signal, ended.signal]), clock) };
  const write = async () =>
    (await open()).catalogue.store.objects.create(key, jsonBody({}), bounds);
  try {
    await Promise.race([write(), rejectOnAbort(bounds.signal)]);
  } catch (error) {
    signal.throwIfAborted();
    if (isAlreadyExistsError(error)) return;
    onProblem(
      `Cannot record the restore in the backup store (${textOf(error)}). If all disks are lost ` +
        'before the next snapshot, writes after the restore point can come back.',
    );
  } finally {
    ended.abort();
  }
}
