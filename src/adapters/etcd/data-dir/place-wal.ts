import { mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import { option } from '../../../../machines/advice/wording.ts';
import { textOf } from '../../../base/errors/e2d-error.ts';
import { say } from '../../../base/errors/say.ts';
import { isTaken } from '../../../base/files/exists.ts';
import { mountsIn } from '../../../base/files/mounts.ts';
import { attachWal, linkWal, newWalIn } from './attach-wal.ts';
import { ensureDataDir } from './ensure-data-dir.ts';
import {
  hasMember,
  linkedWalOf,
  type MemberDirs,
  nestedWalName,
  walDirAround,
  walFilesDirOf,
} from './member-layout.ts';
import { settleMember, unmarkVacant } from './mounted-member.ts';
import { finishWalMove, moveWal } from './move-wal.ts';
import { isSamePath, recordWalInUse } from './wal-dir-record.ts';
import { readWalFiles } from './wal-files.ts';

/** Finishes whatever a crash interrupted, so that `member` leads to both halves of the data. */
export async function settleData(dirs: MemberDirs, now: Date): Promise<void> {
  const member = join(dirs.dataDir, 'member');
  await settleMember(member);
  await finishWalMove(member);
  await attachWal(dirs, now);
}

export interface PlacedWal {
  /** The value for etcd's `--wal-dir`. Null if the WAL is directly in `member/wal`. */
  readonly etcdWalDir: string | null;
  /** Why the WAL is not where the options say. etcd starts anyway (S27). */
  readonly problem: string | null;
}

/** Puts the WAL where `--wal-dir` says, or prepares the place for a new one. etcd must not run. */
export async function placeWal(dirs: MemberDirs, now: Date): Promise<PlacedWal> {
  const member = join(dirs.dataDir, 'member');
  const wal = join(member, 'wal');
  await mkdir(member, { recursive: true, mode: 0o700 });
  if (!(await hasMember(dirs.dataDir))) await unmarkVacant(member);
  const isNew = (await readWalFiles(wal)).kind === 'missing';
  let problem: string | null = null;
  if ((await mountsIn(wal)).length > 0) {
    if (isNew) await mkdir(join(wal, nestedWalName), { recursive: true, mode: 0o700 });
    if (dirs.walDir !== null) {
      problem =
        say`${option('wal-dir')} has no effect while a disk is mounted at ${wal}. Stop e2d, and mount that ` +
        `disk at ${dirs.walDir} instead`;
    }
  } else if (!isNew) {
    problem = await moveIfMisplaced(dirs, now);
  } else if (dirs.walDir !== null && !(await isTaken(wal))) {
    await ensureDataDir(dirs.walDir);
    await linkWal(member, newWalIn(dirs.walDir, now));
  }
  const linked = await linkedWalOf(member);
  if (linked !== null) await recordWalInUse(dirs.dataDir, linked);
  const files = await walFilesDirOf(member);
  return { etcdWalDir: files === wal ? null : files, problem };
}

/** Returns the problem if the WAL had to stay where it is. */
async function moveIfMisplaced({ dataDir, walDir }: MemberDirs, now: Date): Promise<string | null> {
  const member = join(dataDir, 'member');
  const linked = await linkedWalOf(member);
  const isInPlace =
    linked === null || walDir === null
      ? linked === walDir
      : await isSamePath(walDirAround(linked), walDir);
  if (isInPlace) return null;
  try {
    if (walDir !== null) await ensureDataDir(walDir);
    await moveWal(member, walDir === null ? null : newWalIn(walDir, now));
    return null;
  } catch (error) {
    await finishWalMove(member);
    return (
      `the WAL is still in ${await walFilesDirOf(member)}, because it cannot be moved to ` +
      `${walDir ?? dataDir}: ${textOf(error).replace(/\.$/, '')}. Fix that, ` +
      say`and ${{ action: 'restart' }}`
    );
  }
}
