import { option } from '../../../machines/advice/wording.ts';
import { say } from '../../base/errors/say.ts';
/** Checks and records the disk of `--wal-dir`. Only a node that needs it loads this file. */

import { constants } from 'node:fs';
import { access, writeFile } from 'node:fs/promises';
import { join, relative, sep } from 'node:path';
import { ensureDataDir } from '../../adapters/etcd/data-dir/ensure-data-dir.ts';
import {
  linkedWalOf,
  linkTarget,
  type MemberDirs,
  walDirAround,
  walHolderFile,
} from '../../adapters/etcd/data-dir/member-layout.ts';
import { findOtherUser } from '../../adapters/etcd/data-dir/wal-dir-record.ts';
import { readOnlyRemedy } from '../../base/errors/disk-errors.ts';
import { E2dError, textOf } from '../../base/errors/e2d-error.ts';
import { isFile } from '../../base/files/exists.ts';
import { isAtOrAbove, realPathOf } from '../../base/files/mounts.ts';
import {
  type MarkerLocation,
  readMachineMarker,
  readOwnMarker,
  writeMachineMarker,
} from './machine-marker.ts';
import { diskOf, findMissingDiskByMarkers, type MissingDisk } from './missing-disk.ts';

/** Returns the directories whose disks the WAL needs: where it is, and where it belongs. */
async function walDirsOf({ dataDir, walDir }: MemberDirs): Promise<readonly string[]> {
  const wal = join(dataDir, 'member', 'wal');
  const target = await linkTarget(wal);
  return [target === null ? wal : walDirAround(target), ...(walDir === null ? [] : [walDir])];
}

/** S1: an unmounted WAL disk is not a lost one. S22: nor may two nodes share a WAL directory. */
export async function findWalDiskProblem(
  dirs: MemberDirs,
  location: MarkerLocation,
): Promise<MissingDisk | null> {
  const found = await readOwnMarker(location);
  const markers = found?.mark?.walDisk ? [{ ...found, mark: found.mark.walDisk }] : [];
  for (const directory of await walDirsOf(dirs)) {
    const missing = await findMissingDiskByMarkers(directory, markers, 'disks');
    if (missing !== null) return missing;
    const other = await findOtherUser(directory, dirs.dataDir);
    if (other === null) continue;
    return {
      problem: `${directory} holds the WAL of the data directory ${other}`,
      remedy:
        say`give each node its own ${option('wal-dir')}. If this data directory is a copy of that one, copy it ` +
        'again with "cp -aL", which includes the WAL',
    };
  }
  return null;
}

/** Records the disk that the WAL is on, so that a later start recognizes an empty mount point. */
export async function recordWalDisk(location: MarkerLocation): Promise<void> {
  const linked = await linkedWalOf(join(location.dataDir, 'member'));
  if (linked === null) {
    if ((await readMachineMarker(location))?.walDisk)
      await writeMachineMarker(location, { walDisk: null });
    return;
  }
  const dataDir = await realPathOf(walDirAround(linked));
  const disk = await diskOf(dataDir, await writeMachineMarker(location, {}));
  await writeMachineMarker(location, { walDisk: { dataDir, ...disk } });
}

export async function refuseFileAsWalDir(walDir: string): Promise<void> {
  if (await isFile(walDir)) {
    throw new E2dError(say`Cannot use ${option('wal-dir')} ${walDir}: it is a file.`, {
      code: 'E2D_DATA_DIR',
      remedy: 'Pass a directory.',
    });
  }
}

/** Creates `--wal-dir`. Throws `E2D_DATA_DIR` if etcd could not write there. */
export async function ensureWalDir(walDir: string, dataDir: string): Promise<void> {
  await refuseFileAsWalDir(walDir);
  await ensureDataDir(walDir);
  await access(walDir, constants.W_OK).catch((cause: NodeJS.ErrnoException) => {
    throw new E2dError(say`Cannot write to ${option('wal-dir')} ${walDir}: ${textOf(cause)}.`, {
      code: 'E2D_DATA_DIR',
      remedy: cause.code === 'EROFS' ? readOnlyRemedy : 'Make the e2d user its owner.',
      cause,
    });
  });
  if (!isAtOrAbove(dataDir, walDir)) return;
  const [holder = ''] = relative(dataDir, walDir).split(sep);
  // A full disk must not stop a member. Without one, the check of the data names this directory.
  await writeFile(join(dataDir, holder, walHolderFile), '').catch(() => undefined);
}
