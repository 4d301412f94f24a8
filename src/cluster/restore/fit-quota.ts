import { open, stat } from 'node:fs/promises';
import { dirname } from 'node:path';
import type { EtcdBinaries } from '../../adapters/etcd/binaries/etcd-binaries.ts';
import { quotaOf } from '../../adapters/etcd/flags/cluster-settings.ts';
import { syncDirectory } from '../../base/files/sync-directory.ts';
import { requireDiskSpace } from '../backup/snapshots/disk-space.ts';
import { isKnownStorage } from './builder/stored-form.ts';
import { readDatabaseSettings } from './database-settings.ts';
import { prepareExport } from './offline/prepare-export.ts';

interface FitRequest {
  /** The database of a restored data directory that etcd has not opened yet. */
  readonly file: string;
  readonly workDir: string;
  readonly isBumped: boolean;
  readonly memberCount: number;
  /** This node's own arguments for etcd. */
  readonly etcdArgs: readonly string[];
  readonly binaries: () => Promise<EtcdBinaries>;
  readonly signal: AbortSignal;
}

/** A smaller database leaves enough of the quota for the first writes, and saves the extra pass. */
const fullRatio = 0.8;

/**
 * Compacts and defragments a restored database that nearly fills its quota. A replay keeps history
 * that the original cluster had compacted, so the file can be several times the size of its keys.
 */
export async function fitQuota(request: FitRequest): Promise<void> {
  const { file, workDir, isBumped, memberCount, etcdArgs, signal } = request;
  // S4: a bump hides all history. Without one, etcd takes different compactions for corruption.
  if (!isBumped && memberCount > 1) return;
  const { size } = await stat(file);
  // A damaged cluster record must not block the restore. The caller reports it.
  const settings = await readDatabaseSettings(file, { signal }).catch(() => undefined);
  signal.throwIfAborted();
  const quotaBytes = quotaOf(etcdArgs, settings?.flags);
  if (size < fullRatio * quotaBytes || !(await isKnownStorage(file))) return;
  const bytes = Math.min(size, quotaBytes);
  await requireDiskSpace({ directory: workDir, bytes, operation: 'the restore' });
  // S4: a member that keeps an alarm rejects writes that the others apply, and not all compact.
  await prepareExport({ ...request, bumpTo: undefined, keepsAlarms: true });
  const handle = await open(file, 'r+');
  await handle.sync().finally(() => handle.close());
  await syncDirectory(dirname(file));
}
