import type { SnapshotKey } from '../formats/snapshot-key.ts';
import type { Listing } from './read-catalogue.ts';

const damagedMetadata = 'has missing or damaged metadata';

/**
 * S24: says how a snapshot that was stored intact has been lost, as a clause after its name.
 * Returns null if the listing shows nothing wrong. Only a restore test finds other damage.
 */
export function snapshotLoss(
  id: string | null,
  { names, entries, unknown, unfinished }: Listing,
  keys: readonly SnapshotKey[],
): string | null {
  if (id === null) return null;
  if (!names.includes(id)) return 'is missing from the backup store';
  if (unknown.some((snapshot) => snapshot.id === id && snapshot.isBroken)) return damagedMetadata;
  if (unfinished.some((upload) => upload.id === id)) return damagedMetadata;
  const entry = entries.find((snapshot) => snapshot.id === id);
  if (entry === undefined) return null;
  if (entry.kind !== 'e2d') return damagedMetadata;
  const { stored, encryptionKeyId } = entry.record;
  if (entry.storedBytes !== stored.sizeBytes) return 'has the wrong size in the backup store';
  const hasKey = encryptionKeyId === null || keys.some((key) => key.id === encryptionKeyId);
  return hasKey ? null : damagedMetadata;
}
