import { rm } from 'node:fs/promises';
import { revisionJump } from '../../../../machines/backup/stored-lineage.ts';
import type { EtcdBinaries } from '../../../adapters/etcd/binaries/etcd-binaries.ts';
import { readDatabaseEnd } from '../../../adapters/etcd/data-dir/database-end.ts';
import { readDatabaseLeases } from '../../../adapters/etcd/data-dir/database-leases.ts';
import { E2dError } from '../../../base/errors/e2d-error.ts';
import { copyKeys } from './copy-keys.ts';
import { makeScratchDirectory } from './scratch-directory.ts';
import { restoreScratch, scratchDatabase, startScratchEtcd } from './scratch-etcd.ts';
import { snapshotTool } from './snapshot-tool.ts';
import { restoreFailedError } from './tool-failure.ts';

export interface VersionRequest {
  /** The output of `Maintenance.Snapshot`: a database followed by its 32-byte SHA-256. */
  readonly file: string;
  /** The binaries of the etcd version that wrote the snapshot. */
  readonly from: EtcdBinaries;
  /** The binaries of the target version, which can be any version. */
  readonly to: EtcdBinaries;
  /** The latest revision that any client may have seen. The copy starts above it (S5). */
  readonly seenRevision: number;
  /** An existing directory with space for four times the database. */
  readonly workDir: string;
  readonly signal: AbortSignal;
}

export interface CopiedDatabase {
  /** The database file. It is removed together with its scratch directory. */
  readonly file: string;
  readonly revision: number;
}

/**
 * Converts a snapshot to a database for another etcd version. The target version writes the
 * database itself from the keys, and must serve it once as a check. Runs `work` with the result,
 * then removes it.
 */
export async function copyForVersion<T>(
  request: VersionRequest,
  work: (copy: CopiedDatabase) => Promise<T>,
): Promise<T> {
  const directories: string[] = [];
  const newDirectory = async () => {
    const directory = await makeScratchDirectory(request.workDir);
    directories.push(directory);
    return directory;
  };
  try {
    const written = await rewriteForVersion(request, newDirectory);
    const copy = await bumpDatabaseRevision(written.file, request, await newDirectory());
    return await work(
      await verifyCopy(copy, { ...written, request, directory: await newDirectory() }),
    );
  } finally {
    for (const directory of directories) await rm(directory, { recursive: true, force: true });
  }
}

interface RewrittenDatabase {
  readonly file: string;
  readonly keys: number;
}

async function rewriteForVersion(
  { file, from, to, signal }: VersionRequest,
  newDirectory: () => Promise<string>,
): Promise<RewrittenDatabase> {
  const [sourceDir, targetDir] = [await newDirectory(), await newDirectory()];
  const restoreOptions = {
    binaries: from,
    directory: sourceDir,
    file,
    integrity: 'trailer',
    signal,
  } as const;
  const database = await restoreScratch(restoreOptions);
  // Read these first, because leases start to expire as soon as etcd serves.
  const { revision } = await readDatabaseEnd(database);
  const leases = await readDatabaseLeases(database);
  const source = await startScratchEtcd({ binaries: from, directory: sourceDir, signal });
  try {
    if (source.hasUsers) throw authEnabledCopyError(to.version);
    const target = await startScratchEtcd({ binaries: to, directory: targetDir, signal });
    try {
      const keys = await copyKeys({ from: source, to: target, revision, leases }, { signal });
      await target.end();
      return { file: scratchDatabase(targetDir), keys };
    } finally {
      await target.stop();
    }
  } finally {
    await source.stop();
  }
}

/** etcd does not export user passwords, and a copy without users would expose all keys. */
function authEnabledCopyError(version: string): E2dError {
  return new E2dError(
    `Cannot copy the keys to etcd ${version}: authentication is enabled, and users cannot be ` +
      'copied.',
    {
      code: 'E2D_RESTORE_REFUSED',
      remedy:
        'Nothing was changed. Run "e2d etcd auth disable" first, and add the users again after ' +
        'the version change.',
    },
  );
}

/**
 * S5: bumps the revision. etcd's tool cannot do this before 3.5.10, so the source version's tool is
 * used for such a target.
 */
async function bumpDatabaseRevision(
  file: string,
  { from, to, seenRevision, signal }: VersionRequest,
  directory: string,
): Promise<string> {
  const canBump = await snapshotTool(to).canBump({ signal });
  const bumpRevision = revisionJump * (Math.floor(seenRevision / revisionJump) + 1);
  const binaries = canBump ? to : from;
  return restoreScratch({ binaries, directory, file, integrity: 'pages', bumpRevision, signal });
}

async function verifyCopy(
  file: string,
  options: RewrittenDatabase & { readonly request: VersionRequest; readonly directory: string },
): Promise<CopiedDatabase> {
  const { directory } = options;
  const { to, signal, seenRevision } = options.request;
  await restoreScratch({ binaries: to, directory, file, integrity: 'pages', signal });
  const etcd = await startScratchEtcd({ binaries: to, directory, signal });
  try {
    const keys = (await etcd.countKeys()) ?? 0;
    const isComplete = keys >= options.keys && etcd.revision > seenRevision;
    if (isComplete) return { file, revision: etcd.revision };
    throw restoreFailedError(
      `The copy is incomplete: etcd ${to.version} serves ${keys} of ${options.keys} keys at ` +
        `revision ${etcd.revision}.`,
    );
  } finally {
    await etcd.stop();
  }
}
