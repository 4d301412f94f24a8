import type { SnapshotEntry } from '../../../../machines/backup/snapshot-entry.ts';
import { quotedCommand } from '../../../../machines/suggested-command.ts';
import { E2dError } from '../../../base/errors/e2d-error.ts';

type Backup = Exclude<SnapshotEntry, { kind: 'single' }>;

/** Formats a UTC file name like CKE's backup service: `snapshot-20261121_100000.db.gz`. */
export function backupNameOf(takenAt: string): string {
  const digits = takenAt.slice(0, 19).replaceAll(/[-:]/g, '');
  return `snapshot-${digits.replace('T', '_')}.db.gz`;
}

/** Returns the snapshots by CKE name, oldest first. Within one second, the last snapshot wins. */
export function backupsIn(entries: readonly SnapshotEntry[]): ReadonlyMap<string, Backup> {
  const backups = entries.filter((entry): entry is Backup => entry.kind !== 'single');
  const byTime = backups.toSorted((a, b) => (a.takenAt < b.takenAt ? -1 : 1));
  return new Map(byTime.map((entry) => [backupNameOf(entry.takenAt), entry]));
}

/** The file name promises a gzipped database, which an encrypted snapshot is not. */
export function refuseEncrypted(entry: Backup): void {
  if (entry.kind !== 'e2d' || entry.record.encryptionKeyId === null) return;
  throw new E2dError(
    `Snapshot ${entry.id} is encrypted, so it cannot be provided as a .db.gz file.`,
    {
      code: 'E2D_SNAPSHOT_KEY',
      remedy: `To decrypt it, run ${quotedCommand('snapshot', 'get', entry.id)} with --output FILE.`,
    },
  );
}
