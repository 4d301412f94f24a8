import { needsNewerEtcd } from '../../../../machines/backup/defects.ts';
import type { SnapshotKey } from '../formats/snapshot-key.ts';
import type { Listing } from './read-catalogue.ts';

const damagedMetadata = 'has missing or damaged metadata';

/** The stored snapshot on which a writer's backup depends. */
export interface ExpectedSnapshot {
  readonly id: string;
  /** The etcd version that a new snapshot would have, if that is known. */
  readonly etcdVersion?: string | undefined;
}

/**
 * S24: says how a snapshot that was stored intact has been lost, as a clause after its name.
 * Returns null if the listing shows nothing wrong. Only a restore test finds other damage.
 */
export function snapshotLoss(
  expected: ExpectedSnapshot | null,
  { names, entries, unknown, unfinished }: Listing,
  keys: readonly SnapshotKey[],
): string | null {
  if (expected === null) return null;
  const { id, etcdVersion = '' } = expected;
  if (!names.includes(id)) return 'is missing from the backup store';
  if (unknown.some((snapshot) => snapshot.id === id && snapshot.isBroken)) return damagedMetadata;
  if (unfinished.some((upload) => upload.id === id)) return damagedMetadata;
  const entry = entries.find((snapshot) => snapshot.id === id);
  if (entry === undefined) return null;
  if (entry.kind !== 'e2d') return damagedMetadata;
  const { stored, encryptionKeyId } = entry.record;
  if (entry.storedBytes !== stored.sizeBytes) return 'has the wrong size in the backup store';
  // This happens after a downgrade, or an upgrade that was given up.
  if (needsNewerEtcd(entry, etcdVersion))
    return `is from etcd ${entry.record.etcdVersion}, so etcd ${etcdVersion} cannot restore it`;
  const hasKey = encryptionKeyId === null || keys.some((key) => key.id === encryptionKeyId);
  return hasKey ? null : damagedMetadata;
}
