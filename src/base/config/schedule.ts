import type { SnapshotConfig } from './node-config.ts';
import type { MutableFindings } from './raw-values.ts';
import { snapshotOptions } from './snapshot-options.ts';
import { type Origins, optionLabel } from './values.ts';

/**
 * Sets `intervalMs` to the longest gap of the snapshot schedule, if there is one. An invalid
 * schedule is reported as a problem.
 */
export async function withScheduleInterval(
  snapshots: SnapshotConfig | null,
  origins: Origins,
  { problems }: Pick<MutableFindings, 'problems'>,
): Promise<SnapshotConfig | null> {
  if (snapshots === null || snapshots.schedule === null) return snapshots;
  const { longestGapMs } = await import('./cron.ts');
  const intervalMs = longestGapMs(snapshots.schedule);
  if (intervalMs !== null) return { ...snapshots, intervalMs };
  const given = JSON.stringify(snapshots.schedule);
  const { allowed } = snapshotOptions['snapshot-schedule'].kind;
  problems.push(`${optionLabel('snapshot-schedule', origins)} ${given} must be ${allowed}.`);
  return snapshots;
}
