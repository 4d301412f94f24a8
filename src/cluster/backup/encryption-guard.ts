import { option } from '../../../machines/advice/wording.ts';
import { newestBackups } from '../../../machines/backup/encryption.ts';
import type { SnapshotEntry, UnknownSnapshot } from '../../../machines/backup/snapshot-entry.ts';
import type { Bounds } from '../../adapters/object-stores/object-store.ts';
import { isMissingError } from '../../adapters/object-stores/store-error.ts';
import { E2dError, textOf } from '../../base/errors/e2d-error.ts';
import { say } from '../../base/errors/say.ts';
import type { SegmentFiles } from './change-log/segment-files.ts';
import { isEncrypted } from './formats/layers.ts';
import type { SnapshotKey } from './formats/snapshot-key.ts';
import { dataKey } from './listing/layout.ts';
import type { Listing } from './listing/read-catalogue.ts';
import type { OpenSnapshots } from './open-snapshots.ts';

interface Write extends Bounds {
  readonly lineage: string;
  /** Null if the data would be stored unencrypted. */
  readonly key: SnapshotKey | null;
  /** A listing that the caller already has. */
  readonly listing?: Pick<Listing, 'entries' | 'unknown'> | undefined;
}

class UnencryptedWriteError extends E2dError {
  constructor(reason: string) {
    super(`Refusing to store an unencrypted backup (rule S34): ${reason}.`, {
      code: 'E2D_SNAPSHOT_KEY',
      remedy:
        say`Set ${{ action: 'encryption-options' }}. To store unencrypted backups from now ` +
        say`on, set ${option('snapshot-encryption')}=false.`,
    });
  }
}

/**
 * S34: rejects an unencrypted write if the newest backups are encrypted, unless the operator has
 * turned encryption off. It also rejects if the backup store cannot show that they are not (S1).
 */
export async function refuseDroppedEncryption(
  snapshots: OpenSnapshots,
  { lineage, key, listing, signal }: Write,
): Promise<void> {
  if (key !== null || snapshots.config.isEncryptionTurnedOff) return;
  const seen = listing ?? (await snapshots.catalogue.list({ signal }));
  const { encrypted, undecided } = newestBackups(seen, lineage);
  if (encrypted !== null) {
    const { id, encryptionKeyId } = encrypted.record;
    throw new UnencryptedWriteError(`snapshot ${id} is encrypted with key ${encryptionKeyId}`);
  }
  for (const snapshot of undecided) {
    const isProtected = await hasEncryptedData(snapshot, snapshots, { signal }).catch((error) => {
      signal.throwIfAborted();
      // Such data never becomes readable, so waiting would stop the backup permanently.
      const isCorrupt = error instanceof E2dError && error.code === 'E2D_SNAPSHOT_CORRUPT';
      if (isCorrupt || isMissingError(error)) return false;
      const cause = textOf(error).replace(/\.$/, '');
      throw new E2dError(`Cannot check whether snapshot ${snapshot.id} is encrypted: ${cause}.`, {
        code: error instanceof E2dError ? error.code : 'E2D_STORE_FAILED',
        remedy:
          'Until then, nothing unencrypted is stored (rule S34). Make that snapshot readable, ' +
          say`or set ${option('snapshot-encryption')}=false.`,
        cause: error,
      });
    });
    if (isProtected) throw new UnencryptedWriteError(`snapshot ${snapshot.id} is encrypted`);
  }
}

/** Reads only the start of the data. */
async function hasEncryptedData(
  snapshot: SnapshotEntry | UnknownSnapshot,
  { catalogue: { store } }: OpenSnapshots,
  bounds: Bounds,
): Promise<boolean> {
  const stored = await ('kind' in snapshot
    ? (await store.single(bounds))?.read(bounds)
    : store.objects.read(dataKey(snapshot.id), bounds));
  return stored !== undefined && isEncrypted(stored).finally(() => stored.destroy());
}

/**
 * S34: a segment has the key of its base snapshot, so even a node with a key could extend an old
 * unencrypted change log. A refusal ends that log, and with it the merging of its segments.
 *
 * A listing for each segment would double the requests. The latest one is used instead, which the
 * watch of a change log renews every minute.
 */
export function withEncryptionGuard(
  files: SegmentFiles,
  open: () => Promise<OpenSnapshots>,
): SegmentFiles {
  const store: SegmentFiles['store'] = async (objects, segment, { signal }) => {
    const { start, key } = segment;
    const snapshots = await open();
    const write = { lineage: start.lineage, key, listing: snapshots.catalogue.lastListing, signal };
    await refuseDroppedEncryption(snapshots, write).catch((error: unknown) => {
      if (!(error instanceof UnencryptedWriteError)) throw error;
      throw new E2dError(error.message, { code: 'E2D_CHAIN_BROKEN', cause: error });
    });
    return files.store(objects, segment, { signal });
  };
  return {
    store,
    clear: () => files.clear(),
    begin: (start, hash) => files.begin(start, hash),
    remove: (path) => files.remove(path),
    isDiskLow: () => files.isDiskLow?.() ?? false,
    unpackedBytes: (segments, from) => files.unpackedBytes(segments, from),
  };
}
