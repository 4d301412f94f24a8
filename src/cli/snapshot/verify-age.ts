import { runOn } from '../../../machines/advice/wording.ts';
import { utcSeconds } from '../../../machines/backup/snapshot-id.ts';
import { say } from '../../base/errors/say.ts';
import type { BackupReader } from '../../cluster/backup/listing/backup-reader.ts';
import { dataLossWarning } from '../../cluster/backup/reports/data-loss.ts';
import {
  type HealthQuery,
  readStoredBackupHealth,
  type StoredBackupHealth,
} from '../../cluster/backup/reports/stored-backup-health.ts';
import { readVerifiedRevision } from '../../cluster/backup/reports/stored-verification.ts';
import { formatAge } from '../output/amounts.ts';

/** The `backup` field of `snapshot verify --max-age --json`. */
export interface AgeReport {
  readonly healthy: boolean;
  readonly maxAgeMs: number;
  readonly clusters: readonly ClusterAgeReport[];
}

interface ClusterAgeReport
  extends Pick<StoredBackupHealth, 'lineage' | 'revision' | 'ageMs' | 'hasChangeLog' | 'dataLoss'> {
  readonly healthy: boolean;
  /** S35: see `readVerifiedRevision`. */
  readonly verifiedRevision: number | null;
  readonly lastBackupAt: string | null;
  readonly sentence: string;
  readonly notes: readonly string[];
}

export async function checkAge(backup: BackupReader, query: HealthQuery): Promise<AgeReport> {
  const { maxAgeMs } = query;
  const clusters: ClusterAgeReport[] = [];
  for (const health of await readStoredBackupHealth(backup, query)) {
    const { isHealthy: healthy, lineage, revision, atMs, ageMs, hasChangeLog } = health;
    const lastBackupAt = atMs === null ? null : utcSeconds(atMs);
    const text = { sentence: describeHealth(health, maxAgeMs), notes: notesOn(health) };
    const verifiedRevision = lineage === null ? null : await readVerifiedRevision(lineage, backup);
    clusters.push({
      healthy,
      lineage,
      revision,
      verifiedRevision,
      lastBackupAt,
      ageMs,
      hasChangeLog,
      ...(health.dataLoss && { dataLoss: health.dataLoss }),
      ...text,
    });
  }
  return { healthy: clusters.every(({ healthy }) => healthy), maxAgeMs, clusters };
}

export function renderAge({ healthy, clusters }: AgeReport): string {
  const isShared = clusters.length > 1;
  const lines = clusters.flatMap(({ lineage, sentence, notes }) => [
    `Backup${isShared ? ` of lineage ${lineage}` : ''}: ${sentence}`,
    ...notes.map((note) => `  ${note}`),
  ]);
  if (isShared && !healthy)
    lines.push('Several clusters use this backup store. To check only one, pass --lineage.');
  return lines.map((line) => `${line}\n`).join('');
}

function describeHealth(health: StoredBackupHealth, maxAgeMs: number): string {
  const { isHealthy, atMs, ageMs, futureMs, revision } = health;
  if (atMs === null || ageMs === null) {
    return futureMs === null
      ? 'UNHEALTHY, the backup store has no snapshots'
      : 'UNHEALTHY, its age is unknown';
  }
  const facts = [
    utcSeconds(atMs),
    ...(revision === null ? [] : [`revision ${revision}`]),
    `allowed age ${formatAge(maxAgeMs)}`,
  ];
  const verdict = isHealthy ? 'healthy' : 'UNHEALTHY';
  return `${verdict}, last backed up ${formatAge(ageMs)} ago (${facts.join(', ')})`;
}

function notesOn(health: StoredBackupHealth) {
  const { atMs, futureMs, hasChangeLog, failedRestoreTest, isDisputed, damagedMembers } = health;
  const damage = damagedMembers && `the data of ${damagedMembers.join(' and ')} is damaged`;
  const cause = isDisputed ? 'the backup is disputed' : damage;
  const disagreement =
    cause &&
    say`${cause} (rule S38): for the remedy, ${runOn('a machine that writes the backup', 'status')}`;
  const { missingKeyIds } = health;
  const [keys, them] = missingKeyIds?.length === 1 ? ['key', 'it'] : ['keys', 'each'];
  const keyChange =
    missingKeyIds &&
    `the encryption key has changed (rule S34), and this command lacks ${keys} ` +
      `${missingKeyIds.join(' and ')}: pass ${them} with --snapshot-decryption-key-file`;
  const future =
    futureMs !== null &&
    `a backup is dated ${utcSeconds(futureMs)}, in the future, and does not count: check the ` +
      'clocks of this machine and of the one that writes the backup';
  const noLog =
    atMs !== null &&
    !hasChangeLog &&
    'there is no change log, so an idle cluster and a stopped backup look alike';
  const loss = health.dataLoss && dataLossWarning(health.dataLoss);
  return [loss, disagreement, keyChange, failedRestoreTest, future, noLog].filter(
    (note) => typeof note === 'string',
  );
}
