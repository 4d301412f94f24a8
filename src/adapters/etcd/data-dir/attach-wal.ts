/** Finds the WAL that belongs to a database, and points `member/wal` at it. */
import { randomBytes } from 'node:crypto';
import { mkdir, rename, rm, symlink } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { z } from 'zod';
import type { DataOwner } from '../../../../machines/disk-facts.ts';
import { isSameMember } from '../../../../machines/lifecycle/older-copy.ts';
import { jsonOrNull } from '../../../base/errors/json-or-null.ts';
import { writeFileAtomically } from '../../../base/files/atomic-file.ts';
import { exists, isTaken } from '../../../base/files/exists.ts';
import { nullIfMissing } from '../../../base/files/missing.ts';
import { mountsIn, realPathOf } from '../../../base/files/mounts.ts';
import { syncDirectory } from '../../../base/files/sync-directory.ts';
import { readDatabaseEnd } from './database-end.ts';
import { readDatabaseMembers } from './database-members.ts';
import {
  hasMember,
  linkedWalOf,
  linkTarget,
  type MemberDirs,
  placedWalName,
  timeInName,
  walOwnerFile,
} from './member-layout.ts';
import { readSmallFileIfPresent } from './small-file.ts';
import { isSamePath, linkedWalsIn, readWalDirRecord, recordWalInUse } from './wal-dir-record.ts';
import { readLogEnd, restoredTerm } from './wal-end.ts';
import { readWalFiles } from './wal-files.ts';
import { readOwner } from './wal-owner.ts';

export function newWalIn(walDir: string, now: Date): string {
  return join(walDir, `wal.${timeInName(now)}.${randomBytes(4).toString('hex')}`);
}

/**
 * Returns the directory of the member's WAL, and writes nothing. That is `member/wal`, unless etcd
 * ran with its own `--wal-dir`, or an operator has moved the WAL or its disk to `walDir`.
 */
export async function findWal({ dataDir, walDir }: MemberDirs): Promise<string> {
  const member = join(dataDir, 'member');
  const wal = join(member, 'wal');
  if (walDir === null || (await isSamePath(walDir, wal))) return wal;
  const linked = await linkedWalOf(member);
  if (linked !== null) {
    if ((await readWalFiles(wal)).kind !== 'missing') return wal;
    const moved = join(walDir, basename(linked));
    if (placedWalName.test(basename(linked)) && (await exists(moved))) return moved;
  }
  const owner = await ownerIfFitting(walDir, member);
  if (owner === null) return wal;
  if ((await ownerIfFitting(wal, member)) === null) return walDir;
  const [inner, outer] = [await readLogEnd(wal), await readLogEnd(walDir)];
  // A restore with the old cluster token keeps the member's ID. The old WAL would undo it.
  if (inner.term === restoredTerm) {
    const database = await readDatabaseEnd(join(member, 'snap', 'db')).catch(nullIfInvalid);
    if (database?.index === inner.index) return wal;
  }
  // One of the two was left behind when the WAL was copied.
  return (outer.term - inner.term || outer.index - inner.index) >= 0 ? walDir : wal;
}

/** Returns the member of a WAL if that is the member of this database, and otherwise null. */
async function ownerIfFitting(wal: string, member: string): Promise<DataOwner | null> {
  const owner = await ownerOf(wal);
  if (owner === null) return null;
  const recorded = await readRecordedOwner(member);
  if (recorded !== null) return isSameMember(recorded, owner) ? owner : null;
  const members = await readDatabaseMembers(join(member, 'snap', 'db')).catch(nullIfInvalid);
  return members?.some(({ id }) => id === owner.memberId) ? owner : null;
}

function ownerOf(wal: string): Promise<DataOwner | null> {
  return readOwner(wal).catch(nullIfInvalid);
}

/** S1: rethrows an error of the file system, which says nothing about the content. */
function nullIfInvalid(error: unknown): null {
  return error instanceof Error && 'syscall' in error ? nullIfMissing(error) : null;
}

const ownerSchema = z.object({ memberId: z.string(), clusterId: z.string() });

async function readRecordedOwner(member: string): Promise<DataOwner | null> {
  const text = await readSmallFileIfPresent(join(member, walOwnerFile));
  return ownerSchema.safeParse(jsonOrNull(text ?? '')).data ?? null;
}

/** Makes `member/wal` lead to the member's own WAL and to no other. No WAL is changed. */
export async function attachWal(dirs: MemberDirs, now: Date): Promise<void> {
  const member = join(dirs.dataDir, 'member');
  const wal = join(member, 'wal');
  if (!(await hasMember(dirs.dataDir))) return attachSurvivingWal(dirs);
  const linked = await linkedWalOf(member);
  if (linked !== null && (await isForeign(linked, member))) {
    // The member has lost its WAL. `findWal` finds it again if the right disk comes back.
    await linkWal(member, newWalIn(linked, now));
  }
  const found = await findWal(dirs);
  if (found === wal || (await mountsIn(wal)).length > 0) return;
  if ((await isTaken(wal)) && (await linkTarget(wal)) === null) {
    await rename(wal, join(member, `wal.${timeInName(now)}.unused`));
  }
  await linkWal(member, found);
  await recordWalInUse(dirs.dataDir, found);
}

/** An adopted WAL has no unique name, so a swapped disk puts another member's WAL at its path. */
async function isForeign(linked: string, member: string): Promise<boolean> {
  if (placedWalName.test(basename(linked))) return false;
  const [recorded, owner] = [await readRecordedOwner(member), await ownerOf(linked)];
  return recorded !== null && owner !== null && !isSameMember(recorded, owner);
}

/**
 * S8: after the loss of the data disk, the WAL shows that this machine had a member. Linked into an
 * otherwise empty `member`, it is reported, moved aside and expired like any other damaged data.
 */
async function attachSurvivingWal({ dataDir, walDir }: MemberDirs): Promise<void> {
  const member = join(dataDir, 'member');
  const record = walDir === null ? null : await readWalDirRecord(walDir);
  if (record?.dataDir !== (await realPathOf(dataDir)) || (await isTaken(member))) return;
  if ((await linkedWalsIn(dataDir)).includes(await realPathOf(record.wal))) return;
  if ((await readWalFiles(record.wal)).kind !== 'used') return;
  const partial = join(dataDir, '.member');
  await mkdir(partial, { recursive: true, mode: 0o700 });
  await linkWal(partial, record.wal);
  await rename(partial, member);
  await syncDirectory(dataDir);
}

/** Atomically creates or replaces the symlink `member/wal`. */
export async function linkWal(member: string, target: string): Promise<void> {
  if (!placedWalName.test(basename(target))) {
    const owner = await ownerOf(target);
    await writeFileAtomically(join(member, walOwnerFile), `${JSON.stringify(owner)}\n`);
  }
  const temporary = join(member, 'wal.link');
  await rm(temporary, { force: true });
  await symlink(target, temporary);
  await rename(temporary, join(member, 'wal'));
  await syncDirectory(member);
  await syncDirectory(dirname(member));
}
