import { backedUpClusters } from '../../../../machines/backup/graph/backed-up-clusters.ts';
import {
  externalLineages,
  graphOf,
  latestHistoryOf,
  snapshotsOf,
} from '../../../../machines/backup/graph/graph.ts';
import { openDispute } from '../../../../machines/backup/graph/open-dispute.ts';
import { openLoss } from '../../../../machines/backup/graph/open-loss.ts';
import { snapshotsWithTests } from '../../../../machines/backup/graph/series.ts';
import { missingKeyIds } from '../../../../machines/backup/key-change.ts';
import {
  type LastBackup,
  lastBackupOf,
  lastOfTimes,
} from '../../../../machines/backup/last-backup.ts';
import { type E2dEntry, takenAtMs } from '../../../../machines/backup/snapshot-order.ts';
import { damageReport } from '../../../../machines/backup/verdict-records.ts';
import type { BackupHealthReport, RestoreTestReport } from '../../../../machines/status-report.ts';
import type { BackupReader } from '../listing/backup-reader.ts';
import { listRecentLogs } from '../listing/latest-logs.ts';
import { restoreTargetFor } from '../listing/restorable-points.ts';
import { backupVerdict, isBackupHealthy } from './backup-verdict.ts';
import { failedRestoreTestWarning, restoreTestStatus } from './restore-test-status.ts';

export interface HealthQuery {
  readonly maxAgeMs: number;
  readonly nowMs: number;
  /** Null to check every cluster that is not a known copy. */
  readonly lineage: string | null;
}

type Disagreement = Pick<
  BackupHealthReport,
  'isDisputed' | 'damagedMembers' | 'isDamageProvisional'
>;

/** The health of one cluster's backup, as far as the backup store alone shows it. */
export interface StoredBackupHealth
  extends LastBackup,
    Disagreement,
    Pick<BackupHealthReport, 'dataLoss'> {
  readonly isHealthy: boolean;
  /** Null if there are only snapshots of other tools, or none. */
  readonly lineage: string | null;
  readonly revision: number | null;
  readonly ageMs: number | null;
  readonly hasChangeLog: boolean;
  readonly failedRestoreTest: string | null;
  /** If the encryption key has changed: the keys that are neither given nor retired. */
  readonly missingKeyIds?: readonly string[];
}

/** Returns one result for each cluster, and at least one. It needs no key, and writes nothing. */
export async function readStoredBackupHealth(
  backup: BackupReader,
  query: HealthQuery,
): Promise<readonly StoredBackupHealth[]> {
  const { entries } = backup.listing;
  if (graphOf(entries).lineages.size === 0) {
    const last = lastOfTimes(entries.slice(0, 1).map(takenAtMs), query.nowMs);
    return [judge({ ...last, lineage: null, revision: null, hasChangeLog: false }, null, query)];
  }
  const { logs } = backup.contents;
  const clusters = () =>
    backedUpClusters(entries, logs, query.lineage).map((names) =>
      names.map((name) => snapshotsOf(entries, name)),
    );
  for (const lineages of clusters()) await listRecentLogs(backup, lineages);
  // The change logs can show that there are more clusters.
  return clusters().map((lineages) => {
    const health = lineages
      .map((snapshots) => healthOf(snapshots, backup, query))
      .reduce((best, health) => ((health.atMs ?? 0) > (best.atMs ?? 0) ? health : best));
    // S40: the order of the lineages needs no clock, so the lost cluster cannot pass for the latest.
    const last = externalLineages(entries).find(({ name }) =>
      lineages.some(([newest]) => newest?.record.lineage === name),
    );
    const dataLoss = last && openLoss(entries, last.name);
    return dataLoss ? { ...health, dataLoss, isHealthy: false } : health;
  });
}

function healthOf(snapshots: readonly E2dEntry[], backup: BackupReader, query: HealthQuery) {
  const { entries } = backup.listing;
  const lineage = snapshots[0]?.record.lineage ?? null;
  const last = lastBackupOf(latestHistoryOf(entries, lineage), backup.contents.logs, query.nowMs);
  const tested = snapshotsWithTests(entries, lineage ?? '');
  const { latest, ageMs } = restoreTestStatus(tested, new Date(query.nowMs));
  const proof = latest && { ...latest, ageMs: ageMs ?? 0, rtoSeconds: null };
  const health = judge({ ...last, lineage, ...disagreementOf(snapshots, backup) }, proof, query);
  return withKeyChange(health, backup);
}

/** S34: a caller without any key cannot tell a rotation from a lost key, so it only gets a note. */
function withKeyChange(health: StoredBackupHealth, backup: BackupReader): StoredBackupHealth {
  const { keyIds } = backup.requester(restoreTargetFor(null, backup));
  const used = missingKeyIds(backup.listing, health.lineage ?? '', []);
  const missing = used.filter((id) => !keyIds.includes(id));
  if (used.length < 2 || missing.length === 0) return health;
  return { ...health, missingKeyIds: missing, isHealthy: health.isHealthy && keyIds.length === 0 };
}

/** S38: what status reports, with the members of the newest snapshot. */
function disagreementOf([newest]: readonly E2dEntry[], { listing }: BackupReader): Disagreement {
  if (newest === undefined) return {};
  const { lineage, clusterId, members } = newest.record;
  if (openDispute(listing.entries, lineage)) return { isDisputed: true };
  return damageReport(listing.verdicts ?? [], clusterId, members);
}

/** The backup store does not say how often restore tests should run, so none counts as overdue. */
function judge(
  last: Omit<StoredBackupHealth, 'isHealthy' | 'ageMs' | 'failedRestoreTest'>,
  proof: RestoreTestReport | null,
  { maxAgeMs, nowMs }: HealthQuery,
): StoredBackupHealth {
  const ageMs = last.atMs === null ? null : Math.max(0, nowMs - last.atMs);
  const verdict = backupVerdict(
    {
      ...last,
      behindMs: ageMs,
      limitMs: maxAgeMs,
      restorableRevision: last.revision ?? 0,
      checkedAgoMs: 0,
    },
    { proof, proofOverdue: false },
  );
  const failedRestoreTest = failedRestoreTestWarning(proof);
  return { ...last, ageMs, failedRestoreTest, isHealthy: isBackupHealthy(verdict) };
}
