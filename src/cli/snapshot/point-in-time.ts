import type { PointInTime } from '../../../machines/backup/point-in-time.ts';
import type { SnapshotEntry } from '../../../machines/backup/snapshot-entry.ts';
import { systemClock } from '../../base/clock/clock.ts';
import { findEntry } from '../../cluster/backup/listing/find.ts';
import type { Invocation } from '../command.ts';
import { commandFlag, usageError } from '../own-flags.ts';
import type { GivenPoint, GivenRestorePoint, GivenTime } from './point-in-time-flags.ts';

/** The nodes' clocks may be ahead of this machine's. */
export const clockSkewMs = 5 * 60_000;

/** Returns the time that a flag gives, in milliseconds, or null if the flag is absent. */
function timeOf(name: string, invocation: Invocation): number | null {
  const given = commandFlag(name, invocation) as GivenTime | undefined;
  return given === undefined ? null : wallTimeOf(given);
}

export function wallTimeOf(given: GivenTime): number {
  return 'atMs' in given ? given.atMs : systemClock.wallTime().getTime() - given.agoMs;
}

/** Converts a parsed argument to a point in time. No backup covers `now`, so it means `latest`. */
export function toPointInTime(given: GivenPoint): PointInTime & { readonly from?: string } {
  if ('revision' in given) return { kind: 'revision', ...given };
  if ('agoMs' in given && given.agoMs === 0) return { kind: 'latest' };
  return { kind: 'time', timeMs: wallTimeOf(given) };
}

/** Like `toPointInTime`. Throws `E2D_SNAPSHOT_UNKNOWN` if `ID@latest` names no snapshot. */
export function toRestorePoint(
  given: GivenRestorePoint,
  entries: readonly SnapshotEntry[],
): PointInTime & { readonly from?: string } {
  if (!('endOf' in given)) return toPointInTime(given);
  return { kind: 'latest', from: findEntry(entries, given.endOf).id };
}

/** Returns the end of a period from `--until`, which is `latest` without that flag. */
export function readUntil(invocation: Invocation): PointInTime {
  const given = commandFlag('until', invocation) as GivenPoint | undefined;
  return given === undefined ? { kind: 'latest' } : toPointInTime(given);
}

/** Returns the point in time from `--to-time` or `--to-revision`, or null without either. */
export function pointInTimeOf(invocation: Invocation): PointInTime | null {
  const revision = commandFlag('to-revision', invocation) as number | undefined;
  const timeMs = timeOf('to-time', invocation);
  if (revision !== undefined && timeMs !== null) {
    throw usageError('Pass --to-revision or --to-time, not both.', invocation);
  }
  if (timeMs !== null && timeMs > systemClock.wallTime().getTime() + clockSkewMs) {
    throw usageError(`--to-time ${new Date(timeMs).toISOString()} is in the future.`, invocation);
  }
  if (revision !== undefined) return { kind: 'revision', revision };
  return timeMs === null ? null : { kind: 'time', timeMs };
}
