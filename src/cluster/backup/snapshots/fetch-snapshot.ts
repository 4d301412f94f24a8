import { isListedAsEncrypted } from '../../../../machines/backup/encryption.ts';
import type { SnapshotEntry } from '../../../../machines/backup/snapshot-entry.ts';
import type { Bounds } from '../../../adapters/object-stores/object-store.ts';
import { E2dError } from '../../../base/errors/e2d-error.ts';
import { ForgedSnapshotError, UnencryptedBackupError } from '../formats/unencrypted-errors.ts';
import { type UnpackedSnapshot, unpackSnapshot } from '../formats/unpack-snapshot.ts';
import { dataKey } from '../listing/layout.ts';
import type { OpenSnapshots } from '../open-snapshots.ts';

export interface FetchRequest extends Bounds {
  /** The output path for the unpacked etcd database. */
  readonly to: string;
  /** As for `unpackSnapshot`. */
  readonly isScratch?: boolean;
  /** S34: rejects data that is not encrypted, whatever its metadata says. */
  readonly requiresEncryption?: boolean;
  readonly onProgress?: (storedBytes: number) => void;
}

/**
 * Downloads and unpacks a snapshot. The file appears only if all of the content matches the
 * snapshot's record. Errors of `unpackSnapshot` and the backup store are passed through.
 */
export async function fetchSnapshot(
  entry: SnapshotEntry,
  snapshots: OpenSnapshots,
  { to, signal, isScratch = false, requiresEncryption, onProgress }: FetchRequest,
): Promise<UnpackedSnapshot> {
  const source = await readStored(entry, snapshots, { signal });
  const expectation = entry.kind === 'e2d' ? expectationOf(entry.record) : {};
  return unpackSnapshot(source, {
    to,
    keys: snapshots.keys,
    signal,
    isScratch,
    ...expectation,
    onUnencrypted() {
      if (isListedAsEncrypted(entry)) throw new ForgedSnapshotError(entry.id);
      if (requiresEncryption) throw new UnencryptedBackupError(`Snapshot ${entry.id}`);
    },
    // The original e2d overwrote longer snapshots with shorter ones without truncating the file.
    ...(entry.kind === 'single' ? { trailing: 'ignore' as const } : {}),
    ...(onProgress === undefined ? {} : { onProgress }),
  });
}

/** Reads the bytes as they are stored: compressed or encrypted, if the snapshot is. */
export async function readStored(
  entry: SnapshotEntry,
  { catalogue: { store } }: OpenSnapshots,
  bounds: Bounds,
) {
  if (entry.kind !== 'single') return store.objects.read(dataKey(entry.id), bounds);
  const single = await store.single(bounds);
  if (single !== null) return single.read(bounds);
  throw new E2dError(`Snapshot ${entry.id} is no longer in the backup store.`, {
    code: 'E2D_SNAPSHOT_UNKNOWN',
    remedy: 'Run "e2d snapshot list" to see the current snapshots.',
  });
}

function expectationOf({
  stored,
  content,
  encryptionKeyId,
}: Extract<SnapshotEntry, { kind: 'e2d' }>['record']) {
  return {
    expected: {
      storedBytes: stored.sizeBytes,
      storedSha256: stored.sha256,
      contentBytes: content.sizeBytes,
      contentSha256: content.sha256,
    },
    expectedKeyId: encryptionKeyId,
  };
}
