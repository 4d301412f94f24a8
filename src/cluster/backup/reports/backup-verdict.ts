import type { BackupHealthReport } from '../../../../machines/status-report.ts';
import { type BackupVerdict, type FailedCheck, unknown } from '../../../../machines/verdict.ts';

/** Also works on the report of an earlier version, which has no verdicts. */
export function backupVerdict(health: BackupHealthReport): BackupVerdict {
  const { behindMs, limitMs, restorableRevision, checkedAgoMs } = health;
  if (health.unknown !== undefined) return health.unknown;
  if (behindMs === null) return unknown(notComparedYet, 0);
  if (behindMs > limitMs) return { state: 'unhealthy', checkedAgoMs };
  if (restorableRevision === null) return { state: 'empty', checkedAgoMs };
  const wasUpToDate = checkedAgoMs >= 1_000 && behindMs < 1_000;
  return { state: behindMs === 0 || wasUpToDate ? 'up-to-date' : 'behind', checkedAgoMs };
}

export const notComparedYet: FailedCheck = {
  cause: 'not-checked',
  error: 'this node has not compared etcd with the backup store yet',
};
