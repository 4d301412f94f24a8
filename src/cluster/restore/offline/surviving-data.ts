import { constants, copyFile, rename, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import type { EtcdBinaries } from '../../../adapters/etcd/binaries/etcd-binaries.ts';
import { checkWal } from '../../../adapters/etcd/data-dir/check-wal.ts';
import { dataFingerprintOf } from '../../../adapters/etcd/data-dir/data-fingerprint.ts';
import { readDatabaseEnd } from '../../../adapters/etcd/data-dir/database-end.ts';
import type { LoggedRequest } from '../../../adapters/etcd/data-dir/unapplied-writes.ts';
import { E2dError, textOf } from '../../../base/errors/e2d-error.ts';
import { appendRequests } from './append-requests.ts';
import { makeScratchDirectory } from './scratch-directory.ts';
import { restoreScratch, startScratchEtcd } from './scratch-etcd.ts';
import { canWriteWal } from './wal-versions.ts';

export interface SurvivingDataRequest {
  /** The `member` directory of a data dir. */
  readonly member: string;
  /** The output path for the database. */
  readonly file: string;
  /** An existing directory with space for the database. */
  readonly workDir: string;
  readonly binaries: EtcdBinaries;
  readonly signal: AbortSignal;
}

const maxAttempts = 10;
const pauseMs = 500;

/**
 * S15: builds one database from a member's files, up to the last intact WAL entry. The files are
 * only read, so etcd may be running on them. Asking etcd would not work: started without quorum it
 * serves no clients, and it never shows uncommitted entries, although those may have been
 * acknowledged to clients.
 */
export async function collectSurvivingData(request: SurvivingDataRequest): Promise<void> {
  const { file, workDir, binaries, signal } = request;
  const directory = await makeScratchDirectory(workDir);
  try {
    const copy = join(directory, 'db');
    const unapplied = await copyWhenUnchanged(request, copy);
    if (unapplied.length === 0) return await rename(copy, file);
    if (!(await canWriteWal(binaries, signal))) throw untestedWalError(request, unapplied.length);
    const restoreOptions = { binaries, directory, file: copy, integrity: 'pages', signal } as const;
    const database = await restoreScratch(restoreOptions);
    await rm(copy);
    await appendRequests(
      join(database, '../../wal'),
      unapplied.map(({ bytes }) => bytes),
    );
    const etcd = await startScratchEtcd({ binaries, directory, signal });
    await etcd.end();
    await rename(database, file);
  } finally {
    await rm(directory, { recursive: true, force: true });
  }
}

function untestedWalError({ member, binaries }: SurvivingDataRequest, entries: number): E2dError {
  const database = join(member, 'snap', 'db');
  return new E2dError(
    `Cannot recover from ${member}: its database lacks ${entries} of the requests in its WAL, ` +
      `and e2d is not tested with the WAL format of this etcd (${binaries.version}).`,
    {
      code: 'E2D_RESTORE_REFUSED',
      remedy:
        'Nothing was changed. Upgrade e2d, or recover from another survivor or a snapshot. To ' +
        'discard those requests, stop the node and run "e2d snapshot restore" with a copy of ' +
        `${database}.`,
    },
  );
}

/**
 * Copies the database and reads the later WAL entries, retrying until neither changes meanwhile.
 */
async function copyWhenUnchanged(
  { member, signal }: SurvivingDataRequest,
  copy: string,
): Promise<readonly LoggedRequest[]> {
  for (let attempt = 0; attempt < maxAttempts; attempt += 1) {
    if (attempt > 0) await pause(pauseMs, null, { signal });
    signal.throwIfAborted();
    const before = await dataFingerprintOf(member);
    try {
      await copyFile(join(member, 'snap', 'db'), copy, constants.COPYFILE_FICLONE);
      const { index } = await readDatabaseEnd(copy);
      const { defect, entries, hasGap } = await checkWal(join(member, 'wal'), index, signal);
      if (hasGap && defect === null) {
        throw new Error(`its WAL has a gap after entry ${index}, where its database ends`);
      }
      const unapplied = entries.flatMap(({ request }) => request ?? []);
      if ((await dataFingerprintOf(member)) === before) return unapplied;
    } catch (cause) {
      if ((await dataFingerprintOf(member)) !== before) continue;
      throw new E2dError(`Cannot use the data in ${member}: ${textOf(cause)}.`, {
        code: 'E2D_RESTORE_FAILED',
        remedy: 'Nothing was changed. Recover from another survivor or from a snapshot.',
        cause,
      });
    }
  }
  throw new E2dError(`Cannot copy the data in ${member}: it is still changing.`, {
    code: 'E2D_RESTORE_FAILED',
    remedy: 'Check whether the cluster has quorum again. If not, try again.',
  });
}
