import { reportedTestOutcome } from '../../../../machines/backup/defects.ts';
import { seriesOf } from '../../../../machines/backup/graph/series.ts';
import { pauseForInterval } from '../../../../machines/backup/restore-tests.ts';
import type {
  RestoreTestStatus,
  SnapshotRestoreTest,
} from '../../../../machines/backup/snapshot-facts.ts';
import type { E2dEntry } from '../../../../machines/backup/snapshot-order.ts';
import type { RestoreTestRecord } from '../../../../machines/backup/snapshot-record.ts';

/**
 * Returns a lineage's latest restore test result. `snapshots` must be newest first. The result of
 * the newest tested snapshot wins regardless of its date, because clocks may have been wrong.
 */
export function restoreTestStatus(snapshots: readonly E2dEntry[], now: Date): RestoreTestStatus {
  const newestId = snapshots[0]?.id ?? null;
  const tested = snapshots.find(({ proof }) => proof !== null);
  if (!tested?.proof) return { latest: null, ageMs: null, newestId };
  const { provenAt } = tested.proof;
  return {
    latest: reportedRestoreTest(tested.id, tested.proof),
    // A future date counts as equally old, so that it does not postpone the next test.
    ageMs: Math.abs(now.getTime() - Date.parse(provenAt)),
    newestId,
    ...(tested.record.lineage !== snapshots[0]?.record.lineage && { holdsBackPruning: true }),
  };
}

/**
 * Returns the age of the latest restore test, or else of the first snapshot that it could have
 * tested. Returns null if there is no snapshot. `snapshots` must be newest first.
 */
export function untestedMs(snapshots: readonly E2dEntry[], now: Date): number | null {
  const oldest = snapshots.at(-1);
  if (oldest === undefined) return null;
  const { ageMs } = restoreTestStatus(snapshots, now);
  return ageMs ?? Math.max(0, now.getTime() - seriesOf(oldest).sinceMs);
}

/** Tells whether a restore test should not wait for the first pause of this process. */
export function isRestoreTestLate(
  snapshots: readonly E2dEntry[],
  { now, intervalMs, uptimeMs }: { now: Date; intervalMs: number; uptimeMs: number },
): boolean {
  const { latest, newestId, holdsBackPruning } = restoreTestStatus(snapshots, now);
  const ageMs = untestedMs(snapshots, now) ?? 0;
  const needsFirstTest =
    latest === null ||
    holdsBackPruning ||
    (latest.outcome === 'failed' && latest.snapshotId !== newestId);
  // `e2d backup` has no peers to stand in for it. A snapshot's time is rounded down to the second.
  const hasRestarted = snapshots[0]?.record.external !== undefined && ageMs > uptimeMs + 1_000;
  if (needsFirstTest && hasRestarted) return true;
  return ageMs > (needsFirstTest ? 0 : intervalMs) + pauseForInterval(intervalMs);
}

/**
 * Returns the reported form of a restore test, which covers the snapshot and its changes together.
 */
export function reportedRestoreTest(
  snapshotId: string,
  restoreTest: RestoreTestRecord,
): SnapshotRestoreTest {
  const { provenAt, rtoMs, measured, withoutChanges, verifiedRevision } = restoreTest;
  const prefix = withoutChanges === undefined ? '' : `${withoutChanges} The snapshot alone: `;
  const message = `${prefix}${restoreTest.sentence}`;
  const outcome = reportedTestOutcome(restoreTest);
  const calibration = measured?.isBuilt && outcome !== 'failed' ? { measured } : {};
  return {
    snapshotId,
    outcome,
    sentence: message,
    provenAt,
    rtoMs,
    ...(verifiedRevision !== undefined && { verifiedRevision }),
    ...calibration,
  };
}

/** Returns a warning if the latest restore test failed, or null. */
export function failedRestoreTestWarning(
  latest: Pick<SnapshotRestoreTest, 'snapshotId' | 'outcome' | 'sentence'> | null,
): string | null {
  return latest?.outcome === 'failed'
    ? `snapshot ${latest.snapshotId} failed its restore test: ${latest.sentence}`
    : null;
}
