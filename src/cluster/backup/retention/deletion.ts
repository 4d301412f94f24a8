import { planRetention } from '../../../../machines/backup/retention.ts';
import type { SnapshotEntry } from '../../../../machines/backup/snapshot-entry.ts';
import { E2dError } from '../../../base/errors/e2d-error.ts';

export interface DeletionRequest {
  /** All snapshots in the backup store. */
  readonly entries: readonly SnapshotEntry[];
  /** The snapshots to remove. */
  readonly wanted: readonly SnapshotEntry[];
  readonly nowMs: number;
  /** True when an operator wants to remove even the best snapshot of a lineage. */
  readonly force: boolean;
  /** The full command that forces the deletion. */
  readonly forced: string;
}

const keepNothingPolicy = { allMs: 0, hourlyMs: 0, dailyMs: 0, count: null };

/**
 * Throws `E2D_SNAPSHOT_KEPT` for snapshots that an operator may not remove: those that e2d did not
 * create and, without `force`, the best snapshot of a lineage, which retention also keeps.
 */
export function checkDeletion(request: DeletionRequest): void {
  const { entries, wanted, nowMs, force, forced: command } = request;
  for (const entry of wanted) {
    if (entry.kind !== 'e2d')
      throw snapshotKeptError(entry.id, 'e2d did not create it, and only reads it.');
    if (force) continue;
    const { lineage } = entry.record;
    const { verdicts } = planRetention({
      entries,
      lineage,
      policy: keepNothingPolicy,
      nowMs,
      force: true,
    });
    const verdict = verdicts.find(({ id }) => id === entry.id);
    if (verdict?.keep === true)
      throw snapshotKeptError(entry.id, verdict.reason, `To remove it anyway, run: ${command}`);
  }
}

function snapshotKeptError(
  id: string,
  reason: string,
  remedy = 'Remove it with the tool that created it.',
): E2dError {
  return new E2dError(`Nothing was removed, because ${id} must be kept (S6): ${reason}`, {
    code: 'E2D_SNAPSHOT_KEPT',
    remedy,
  });
}
