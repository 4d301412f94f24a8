import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import type { StoredEvent } from '../../../../machines/backup/change-log-segments.ts';
import type { E2dEntry } from '../../../../machines/backup/snapshot-order.ts';
import { BoltSource } from '../../../adapters/etcd/data-dir/bolt-copy.ts';
import { RecordReader } from '../../../adapters/etcd/data-dir/database-records.ts';
import type { Bounds } from '../../../adapters/object-stores/object-store.ts';
import type { OpenSnapshots } from '../../backup/open-snapshots.ts';
import { contentBytesOf, requireSpaceForFile } from '../../backup/snapshots/disk-space.ts';
import { fetchSnapshot } from '../../backup/snapshots/fetch-snapshot.ts';
import { makeScratchDirectory } from '../../restore/offline/scratch-directory.ts';

/** Visits every version of a key in a stored snapshot, oldest first. Its bytes are reused. */
export type ReadVersions = (
  entry: E2dEntry,
  source: Bounds & { readonly snapshots: OpenSnapshots },
  visit: (revision: number, event: StoredEvent) => void,
) => Promise<void>;

/** S20: after a crash, `removeStaleScratch` removes the database from this directory. */
export function versionReaderIn(stateDir: string): ReadVersions {
  return async (entry, { snapshots, signal }, visit) => {
    const directory = await makeScratchDirectory(stateDir);
    try {
      const file = join(directory, 'db');
      await requireSpaceForFile(file, contentBytesOf(entry), 'the comparison');
      await fetchSnapshot(entry, snapshots, { to: file, signal, isScratch: true });
      const record = new RecordReader();
      await BoltSource.read(file, signal, (source) =>
        source.visit(source.bucket('key'), (stored) =>
          visit(record.read(stored).revision, record.toEvent()),
        ),
      );
    } finally {
      await rm(directory, { recursive: true, force: true });
    }
  };
}
