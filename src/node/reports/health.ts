import type { MemberReport, StatusReport } from '../../../machines/status-report.ts';
import { isBackupHealthy } from '../../cluster/backup/reports/backup-verdict.ts';

/**
 * The exit codes of `e2d status --check` and `--wait`, for probes and scripts. 2 stays for bad
 * usage.
 */
export const exitCodeOf = { well: 0, degraded: 1, down: 3 } as const;

/**
 * - `well`: healthy.
 * - `degraded`: the cluster serves, but a member is missing or unhealthy, or this node is waiting
 *   for something.
 * - `down`: this node serves no new clients, or the cluster has no quorum or rejects writes.
 * Failing backups do not count (S19), because they must not stop a rolling update.
 */
export type Health = keyof typeof exitCodeOf;

/** Warnings are left out on purpose: a new one must never change an exit code or a health route. */
export type HealthInputs = Pick<
  StatusReport,
  | 'cluster'
  | 'etcd'
  | 'members'
  | 'quorum'
  | 'waitingFor'
  | 'backupOnly'
  | 'verdicts'
  | 'split'
  | 'snapshots'
  | 'unusableCertificates'
>;

export function healthOf(report: HealthInputs): Health {
  const { cluster, etcd, members, quorum, waitingFor } = report;
  if (etcd.state !== 'healthy' || quorum.state !== 'held' || whyClientsFail(report)) return 'down';
  if (report.split?.staysReady === false || etcd.awaitsAuth) return 'down';
  if (report.backupOnly !== undefined) {
    // The backup is all that `e2d backup` does.
    return isBackupHealthy(report.verdicts?.backup) ? 'well' : 'degraded';
  }
  // S38: the backup has found it, but it is the cluster that serves wrong data.
  const { damagedMembers, isDisputed } = report.snapshots?.health ?? {};
  if (damagedMembers || isDisputed || members.some(({ lacksWrites }) => lacksWrites))
    return 'degraded';
  const voters = members.filter(({ health, learner }) => !learner && health === 'healthy');
  // A growing cluster is no worse than before, and a shrinking one needs only its target size.
  const { requiredSize, wantedSize = requiredSize } = cluster;
  const needed = Math.min(requiredSize, wantedSize);
  const isComplete = voters.length === members.length && voters.length >= needed;
  return isComplete && waitingFor === null && !report.unusableCertificates ? 'well' : 'degraded';
}

/** Returns the verdict on an etcd that has quorum but fails its clients, or null. */
export function whyClientsFail({ etcd, unusableCertificates }: HealthInputs): string | null {
  if (etcd.alarms?.includes('corrupt')) return 'corrupt, rejecting writes';
  if (etcd.alarms?.includes('nospace')) return 'full, rejecting writes';
  if (etcd.alarms?.includes('shut-out')) return 'restoring, rejecting writes';
  return unusableCertificates?.blocksClients ? 'unhealthy, rejecting new clients' : null;
}

/** The verdict for a reader. Unlike `healthOf`, it is not `well` while there is a warning. */
export function verdictOf(report: HealthInputs & Pick<StatusReport, 'warnings'>): Health {
  const health = healthOf(report);
  return health === 'well' && report.warnings.length > 0 ? 'degraded' : health;
}

/** S24: such a member counts as unhealthy, but e2d has not seen it fail. */
export function failsHandshake({ failedCheck }: MemberReport): boolean {
  return failedCheck?.cause === 'tls';
}

/** The next step of a healthy cluster in which nothing is in progress. */
export const nothingToDo = 'nothing to do';

/** Starts the next step when the only problem is a warning. */
export const checkWarning = 'an operator should check the warning';
