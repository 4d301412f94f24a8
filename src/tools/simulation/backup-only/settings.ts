import type { SnapshotConfig } from '../../../base/config/node-config.ts';
import type { Workload } from '../repeated-writes.ts';
import { snapshotConfigOf } from '../world.ts';

/** The cluster of a scenario, and the flags of every `e2d backup` in it. */
export interface BackupSettings {
  readonly size: number;
  /** Which members `--etcd-endpoints` lists. `one-wrong` is all, and one of another cluster. */
  readonly endpoints: 'all' | 'first' | 'one-wrong';
  /** Null without continuous backup. */
  readonly delayMs: number | null;
  readonly snapshotEveryMs: number;
  readonly verifyIntervalMs: number;
  /** The age at which snapshots and change logs expire. */
  readonly keepMs: number;
  readonly keepCount: number | null;
  /** How long it takes to read a whole database from etcd. 0 if absent. */
  readonly scanMs?: number;
  /** `unique` if absent. */
  readonly workload?: Workload;
}

/** Without a change log, only a snapshot can store the last writes before a run ends. */
const snapshotsOnlyEveryMs = 10_000;

export function configOf(settings: BackupSettings): SnapshotConfig {
  const { delayMs, snapshotEveryMs, verifyIntervalMs, keepMs, keepCount } = settings;
  return snapshotConfigOf(
    {
      intervalMs: delayMs === null ? snapshotsOnlyEveryMs : snapshotEveryMs,
      restorePolicy: 'manual',
      verifyIntervalMs,
      keepAllMs: keepMs,
      keepCount,
      ...(delayMs !== null && { changes: { delayMs, fullIntervalMs: snapshotEveryMs } }),
    },
    { 'snapshot-keep-hourly': keepMs, 'snapshot-keep-daily': keepMs },
  );
}
