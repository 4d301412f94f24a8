import type { RestoreTimeReport } from '../status-report.ts';
import type { BackupView } from './context.ts';
import type { SnapshotRestoreTest } from './snapshot-facts.ts';
import type { RestoreWork } from './snapshot-record.ts';

const mebibyte = 2 ** 20;

/**
 * The default model, which is roughly that of a slow two-core machine. A restore test corrects each
 * of the two phases separately, because they depend on different resources.
 */
function snapshotModelMs({ snapshotBytes }: RestoreWork): number {
  return 1_000 + (20 * snapshotBytes) / mebibyte;
}

/** Even one change needs a scratch etcd with its own copy of the database. */
function replayModelMs({ snapshotBytes, revisions, changeBytes }: RestoreWork): number {
  if (revisions === 0) return 0;
  return 1_000 + revisions / 10 + (10 * snapshotBytes + 100 * changeBytes) / mebibyte;
}

/** A restore test that is much shorter than this says little about the speed of a long restore. */
const noiseMs = 10_000;

/** Corrects the model's time, given that a phase with `testedModelMs` really took `measuredMs`. */
function calibrate(modelMs: number, testedModelMs: number, measuredMs: number): number {
  if (modelMs < testedModelMs) return (modelMs * measuredMs) / testedModelMs;
  const factor = (measuredMs + noiseMs) / (testedModelMs + noiseMs);
  return measuredMs + (modelMs - testedModelMs) * factor;
}

export function restoreDurationMs(work: RestoreWork, test: SnapshotRestoreTest | null): number {
  if (!test?.measured || test.rtoMs === null) return snapshotModelMs(work) + replayModelMs(work);
  const { measured, rtoMs } = test;
  const snapshotMs = Math.max(0, rtoMs - measured.replayMs);
  return (
    calibrate(snapshotModelMs(work), snapshotModelMs(measured), snapshotMs) +
    calibrate(replayModelMs(work), replayModelMs(measured), measured.replayMs)
  );
}

/**
 * Estimates a restore of the last snapshot and its change log. S24: returns null while the length
 * of that log is unknown.
 */
export function estimateRestoreTime(
  { backup: { last, proof }, changes, settings }: BackupView,
  { hasChangeLog }: { readonly hasChangeLog: boolean },
): RestoreTimeReport | null {
  if (last === null) return null;
  const followed = hasChangeLog ? changes?.followed : undefined;
  if (hasChangeLog && (followed?.snapshotId !== last.id || followed.revision === 0)) return null;
  const work = {
    snapshotBytes: last.storedBytes,
    revisions: Math.max(0, (followed?.revision ?? 0) - last.revision),
    changeBytes: followed?.storedBytes ?? 0,
  };
  const shortest = { ...work, revisions: Math.min(1, work.revisions), changeBytes: 0 };
  return {
    estimateMs: Math.round(restoreDurationMs(work, proof)),
    minimumMs: Math.round(restoreDurationMs(shortest, proof)),
    targetMs: settings.snapshots?.restoreTimeTargetMs ?? null,
    isCalibrated: proof?.measured !== undefined,
  };
}

/**
 * These two limits prevent constant snapshots if the target is out of reach, or if the estimate is
 * wrong. A new snapshot must save this share of the minimum, and the last one must have this age.
 */
const minSavingRatio = 0.25;
const minSnapshotAgeMs = 15 * 60_000;

/** Tells whether the change log should end early, to bring the restore time down to its target. */
export function restoreTimeNeedsSnapshot(context: BackupView): boolean {
  const time = estimateRestoreTime(context, { hasChangeLog: true });
  if (time === null || time.targetMs === null) return false;
  const { estimateMs, minimumMs, targetMs } = time;
  const ageMs = (context.observedAtMs ?? 0) - (context.backup.last?.atMs ?? 0);
  const isWorthwhile = estimateMs - minimumMs >= minSavingRatio * minimumMs;
  return estimateMs > targetMs && isWorthwhile && ageMs >= minSnapshotAgeMs;
}
