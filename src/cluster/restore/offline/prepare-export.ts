import { open, rename, rm } from 'node:fs/promises';
import type { EtcdBinaries } from '../../../adapters/etcd/binaries/etcd-binaries.ts';
import {
  readDatabaseEnd,
  readDatabaseHistory,
} from '../../../adapters/etcd/data-dir/database-end.ts';
import { digestsOfFile } from '../../backup/digests/scan-database.ts';
import { expectedDatabaseBytes } from '../../backup/formats/bolt.ts';
import { RecordIndex } from '../builder/record-index.ts';
import { rewriteDatabase } from '../builder/rewrite-database.ts';
import { isKnownStorage } from '../builder/stored-form.ts';
import { makeScratchDirectory } from './scratch-directory.ts';
import { dataDirIn, restoreScratch } from './scratch-etcd.ts';
import { snapshotTool } from './snapshot-tool.ts';
import { restoreFailedError } from './tool-failure.ts';

export interface ExportRequest {
  /** A database. It is replaced by the result, which has no SHA-256 at its end. */
  readonly file: string;
  /** An existing directory with space for a copy of the database. */
  readonly workDir: string;
  /** Called only if e2d does not know the storage version. */
  readonly binaries: () => Promise<EtcdBinaries>;
  /** S5: the revision to raise the database to. */
  readonly bumpTo: number | undefined;
  readonly keepsAlarms?: boolean;
  readonly clearsMembers?: boolean | undefined;
  /** The digest of the file's last revision, if the caller has just computed it. */
  readonly digest?: string | undefined;
  /** Called after each pass over the data, with the share of the work that is done. */
  readonly onProgress?: (share: number) => void;
  readonly signal: AbortSignal;
}

/**
 * Makes a database ready to accept writes: clears its alarms, compacts its history and defragments
 * it. S35: the result must have the digest that the file had. Rejects with `InvalidDatabase`.
 */
export async function prepareExport(request: ExportRequest): Promise<void> {
  const { file, workDir, bumpTo, signal } = request;
  const { revision } = await readDatabaseEnd(file);
  const scan = () => digestsOfFile(file, { from: Infinity, signal });
  const digest = request.digest ?? (await scan()).at(revision);
  const directory = await makeScratchDirectory(workDir);
  try {
    if (await isKnownStorage(file)) {
      const index = await RecordIndex.of(file, signal);
      request.onProgress?.(1 / 3);
      await rewriteDatabase({ ...request, directory, index, compactTo: revision });
    } else await rewriteWithEtcd(request, directory);
  } finally {
    await rm(directory, { recursive: true, force: true });
  }
  request.onProgress?.(2 / 3);
  if ((await scan()).at(bumpTo ?? revision) !== digest)
    throw restoreFailedError(
      `The compacted file does not have the keys of revision ${revision} (S35).`,
    );
}

/** History and alarms stay, because a running etcd would let leases expire. */
async function rewriteWithEtcd(request: ExportRequest, directory: string): Promise<void> {
  const { file, bumpTo, signal } = request;
  const scratch = { binaries: await request.binaries(), directory, signal };
  // The tool counts from the last write that is left, which can be below the current revision.
  const { lastWriteRevision } = await readDatabaseHistory(file);
  const bumpRevision = bumpTo === undefined ? null : bumpTo - lastWriteRevision;
  const database = await restoreScratch({ ...scratch, file, integrity: 'pages', bumpRevision });
  await rm(file);
  await snapshotTool(scratch.binaries).defragment(dataDirIn(directory), { signal });
  await trimUnusedPages(database);
  await rename(database, file);
}

/** bbolt grows its file ahead of time. etcd's own snapshots leave that part out too. */
async function trimUnusedPages(database: string): Promise<void> {
  const file = await open(database, 'r+');
  try {
    const usedBytes = await expectedDatabaseBytes(file);
    if (usedBytes !== null) await file.truncate(usedBytes);
  } finally {
    await file.close();
  }
}
