import type { Member } from '../../../machines/facts.ts';
import type { ObjectStore, OpenStore } from '../../adapters/object-stores/object-store.ts';
import { openStore } from '../../adapters/object-stores/open-store.ts';
import type { SnapshotConfig, SnapshotKeyFile } from '../../base/config/node-config.ts';
import { readBytes } from '../../base/files/text.ts';
import { keyFromCaKey, keyFromFile, type SnapshotKey } from './formats/snapshot-key.ts';
import { Catalogue, type VerifyStoreIdentity } from './listing/read-catalogue.ts';

/** An open backup store, with its catalogue and keys. */
export interface OpenSnapshots {
  readonly config: SnapshotConfig;
  readonly catalogue: Catalogue;
  /** Every key that may be needed for reading. */
  readonly keys: readonly SnapshotKey[];
  /** The key for new snapshots; null when they are not encrypted. */
  readonly encryptionKey: SnapshotKey | null;
  /**
   * Tells whether all nodes can restore a snapshot that is compressed and encrypted. Absent for
   * `e2d backup`, which has no other nodes.
   */
  readonly allReadVersion2?: (members: readonly Member[]) => boolean;
  close(): void;
}

/** The part of an open backup store that is needed to find its change logs. */
export interface StoreView extends Pick<OpenSnapshots, 'keys'> {
  readonly catalogue: Pick<Catalogue, 'list'> & { readonly store: Pick<OpenStore, 'objects'> };
}

/**
 * Opens the configured backup store. Rejects with its errors, or with `E2D_SNAPSHOT_KEY` for an
 * unusable key.
 */
export async function openSnapshots(
  config: SnapshotConfig,
  identityVerifierFor?: (place: string) => VerifyStoreIdentity,
  watch = (objects: ObjectStore) => objects,
): Promise<OpenSnapshots> {
  const [keys, encryptionKey] = await Promise.all([
    readKeys(config.readKeyFiles),
    config.encryptionKeyFile === null ? null : readKey(config.encryptionKeyFile),
  ]);
  const opened = await openStore(config.url, config.store);
  const store = { ...opened, objects: watch(opened.objects) };
  // S34: anyone with the bucket's credentials can write a marker.
  const signers = hasEncryptionKey({ config }) ? keys : [];
  return {
    config,
    catalogue: new Catalogue(store, identityVerifierFor?.(store.objects.place), signers, keys),
    keys,
    encryptionKey,
    close: () => store.objects.close(),
  };
}

/** Reads these key files, each key once. Rejects with `E2D_SNAPSHOT_KEY` for an unusable key. */
export async function readKeys(files: readonly SnapshotKeyFile[]): Promise<readonly SnapshotKey[]> {
  const keys = await Promise.all(files.map(readKey));
  return [...new Map(keys.map((key) => [key.id, key])).values()];
}

async function readKey({ kind, path }: SnapshotKeyFile): Promise<SnapshotKey> {
  if (kind === 'ca-key') return keyFromCaKey(await readBytes(path));
  if (kind === 'key-file') return keyFromFile(path);
  return keyFromFile(path).catch(async (error) => {
    try {
      return keyFromCaKey(await readBytes(path));
    } catch {
      // The first error names the file, and its remedy covers both forms.
      throw error;
    }
  });
}

/** Tells whether encryption is on for a command, or for the node whose backup store it uses. */
export function hasEncryptionKey({ config }: Pick<OpenSnapshots, 'config'>): boolean {
  return config.encryptionKeyFile !== null || config.isEncryptedByNode === true;
}
