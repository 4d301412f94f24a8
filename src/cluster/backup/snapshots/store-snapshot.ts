import type { SnapshotRecord } from '../../../../machines/backup/snapshot-record.ts';
import { refuseDroppedEncryption } from '../encryption-guard.ts';
import type { Listing } from '../listing/read-catalogue.ts';
import type { OpenSnapshots } from '../open-snapshots.ts';
import { type SaveSnapshotOptions, saveSnapshot } from './save-snapshot.ts';

interface StoreSnapshotOptions extends Omit<SaveSnapshotOptions, 'store' | 'compression' | 'key'> {
  /** A listing that the caller has just made. */
  readonly listing?: Pick<Listing, 'entries' | 'unknown'>;
}

/** Saves a snapshot in the configured format. Every writer must use it, because it enforces S34. */
export async function storeSnapshot(
  snapshots: OpenSnapshots,
  { listing, ...options }: StoreSnapshotOptions,
): Promise<SnapshotRecord> {
  const { config, catalogue, encryptionKey: key, allReadVersion2 } = snapshots;
  const { describe, source, signal } = options;
  await refuseDroppedEncryption(snapshots, { lineage: describe.lineage, key, listing, signal });
  const isReadable = async () =>
    key === null || (allReadVersion2?.(await source.members({ signal })) ?? true);
  const compression = config.compression && (await isReadable()) ? 'gzip' : 'none';
  return saveSnapshot({ ...options, store: catalogue.store, compression, key });
}
