import type { BackupHealthReport, SnapshotReport } from '../../../../machines/status-report.ts';
import { type BackupVerdict, type FailedCheck, unknown } from '../../../../machines/verdict.ts';

export type RestoreTests = Pick<SnapshotReport, 'proof' | 'proofOverdue' | 'proofSkipped'>;

/** Also works on the report of an earlier version, which has no verdicts. */
export function backupVerdict(health: BackupHealthReport, tests: RestoreTests): BackupVerdict {
  const { behindMs, limitMs, restorableRevision, checkedAgoMs } = health;
  if (health.lacksKey) return { state: 'unhealthy', checkedAgoMs };
  // S34: the key that the operator has kept may not open the new backups.
  if (health.keyChange) return { state: 'unhealthy', checkedAgoMs };
  // S40: the backup has every write, but not of the cluster that an operator would want back.
  if (health.dataLoss) return { state: 'unhealthy', checkedAgoMs };
  // S38: only an operator can repair the data.
  if (health.isDisputed || health.damagedMembers) return { state: 'unhealthy', checkedAgoMs };
  if (health.unknown !== undefined) return health.unknown;
  if (behindMs === null) return unknown(notComparedYet, 0);
  if (behindMs > limitMs) return { state: 'unhealthy', checkedAgoMs };
  if (restorableRevision === null) return { state: 'empty', checkedAgoMs };
  if (restoreTestProblem(tests) !== null) return { state: 'unhealthy', checkedAgoMs };
  // S35: after a revert, the same revisions in the backup store are other writes.
  if (health.isUncompared) return { state: 'behind', checkedAgoMs };
  const wasUpToDate = checkedAgoMs >= 1_000 && behindMs < 1_000;
  return { state: behindMs === 0 || wasUpToDate ? 'up-to-date' : 'behind', checkedAgoMs };
}

/** Returns why a backup that has all writes is still not known to be restorable, or null. */
export function restoreTestProblem({
  proof,
  proofOverdue,
  proofSkipped,
}: RestoreTests): string | null {
  if (proof?.outcome === 'failed') return 'the last restore test failed';
  // A skipped test does not count as overdue. A lasting lack of disk space would otherwise stop the
  // heartbeat permanently, and hide later outages.
  return proofOverdue && !proofSkipped ? 'a restore test is overdue' : null;
}

/** S24: an unknown backup is not healthy, and neither is an empty or a missing one. */
export function isBackupHealthy(verdict: BackupVerdict | null | undefined): boolean {
  return verdict?.state === 'up-to-date' || verdict?.state === 'behind';
}

export const notComparedYet: FailedCheck = {
  cause: 'not-checked',
  error: 'this node has not compared etcd with the backup store yet',
};
