import type { RestoreTimeReport } from '../status-report.ts';
import type { BackupView } from './context.ts';
import type { FollowedChanges, SnapshotRestoreTest } from './snapshot-facts.ts';
import type { RestoreWork } from './snapshot-record.ts';

const mebibyte = 2 ** 20;

/** Default costs in milliseconds: per revision, and per MiB of the other amounts. */
const costs = {
  /** Roughly those of a two-core machine. */
  built: { snapshot: 12, copy: 4, changes: 10, revision: 0.015 },
  /**
   * The others are for event logs of earlier versions, the oldest of which have only stored sizes.
   * Do not change them, because a replay of such an event log must make the same decisions.
   */
  unpacked: { snapshot: 10, copy: 8, changes: 15, revision: 0.05 },
  stored: { snapshot: 20, copy: 10, changes: 100, revision: 0.1 },
};

/** Returns the default time of both phases of a restore. */
function modelOf(work: RestoreWork, unit: keyof typeof costs) {
  const { snapshotBytes, changeBytes } = (unit !== 'stored' && work.unpacked) || work;
  const { snapshot, copy, changes, revision } = costs[unit];
  // Even one change needs a new copy of the database.
  const bytesMs = (copy * snapshotBytes + changes * changeBytes) / mebibyte;
  return {
    snapshotMs: 1_000 + (snapshot * snapshotBytes) / mebibyte,
    replayMs: work.revisions === 0 ? 0 : 1_000 + revision * work.revisions + bytesMs,
  };
}

/** A restore test that is much shorter than this says little about the speed of a long restore. */
const noiseMs = 10_000;

/** Corrects the model's time, given that a phase with `testedModelMs` really took `measuredMs`. */
function calibrate(modelMs: number, testedModelMs: number, measuredMs: number): number {
  if (modelMs < testedModelMs) return (modelMs * measuredMs) / testedModelMs;
  const factor = (measuredMs + noiseMs) / (testedModelMs + noiseMs);
  return measuredMs + (modelMs - testedModelMs) * factor;
}

/** A restore test corrects each phase separately, because they depend on different resources. */
export function restoreDurationMs(
  work: RestoreWork,
  test: SnapshotRestoreTest | null,
  method: 'built' | 'unpacked' = 'built',
): number {
  const unit = work.unpacked && (test?.measured ?? work).unpacked ? method : 'stored';
  const model = modelOf(work, unit);
  if (!test?.measured || test.rtoMs === null) return model.snapshotMs + model.replayMs;
  const { measured, rtoMs } = test;
  const tested = modelOf(measured, unit);
  return (
    calibrate(model.snapshotMs, tested.snapshotMs, Math.max(0, rtoMs - measured.replayMs)) +
    calibrate(model.replayMs, tested.replayMs, measured.replayMs)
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
  const workWith = (revisions: number, log?: FollowedChanges): RestoreWork => ({
    snapshotBytes: last.storedBytes,
    revisions,
    changeBytes: log?.storedBytes ?? 0,
    ...(last.unpackedBytes !== undefined && {
      unpacked: { snapshotBytes: last.unpackedBytes, changeBytes: log?.unpackedBytes ?? 0 },
    }),
  });
  const work = workWith(Math.max(0, (followed?.revision ?? 0) - last.revision), followed);
  const shortest = workWith(Math.min(1, work.revisions));
  const method = settings.snapshots?.buildsDatabase ? 'built' : 'unpacked';
  return {
    estimateMs: Math.round(restoreDurationMs(work, proof, method)),
    minimumMs: Math.round(restoreDurationMs(shortest, proof, method)),
    targetMs: settings.snapshots?.restoreTimeTargetMs ?? null,
    isCalibrated: proof?.measured !== undefined,
  };
}

/**
 * These two limits prevent constant snapshots if the target is out of reach, or if the estimate is
 * wrong. A new snapshot must save at least `minSavingRatio` of the shortest possible restore time,
 * and the last snapshot must be at least `minSnapshotAgeMs` old.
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
