import { lstat, open, readdir, stat } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { outsideHelm } from '../../../../machines/advice/wording.ts';
import type { HostCheck, OwnData } from '../../../../machines/disk-facts.ts';
import { shellQuote } from '../../../../machines/shell-quote.ts';
import { textOf } from '../../../base/errors/e2d-error.ts';
import { say } from '../../../base/errors/say.ts';
import { nullIfMissing } from '../../../base/files/missing.ts';
import { isAtOrAbove, mountsIn } from '../../../base/files/mounts.ts';
import { findWal } from './attach-wal.ts';
import { readBoltFile } from './bolt-file.ts';
import { dataFingerprintOf } from './data-fingerprint.ts';
import { readDatabaseMembers } from './database-members.ts';
import { ownerRemedy } from './ensure-data-dir.ts';
import {
  isVacant,
  linkedWalOf,
  walDirAround,
  walFilesDirOf,
  walHolderFile,
} from './member-layout.ts';
import { readWalFiles } from './wal-files.ts';
import { readOwner } from './wal-owner.ts';

type Found = Omit<HostCheck, 'stamp'>;

const none: Found = { data: { kind: 'none' }, abandonedStart: false };
const abandoned: Found = { data: { kind: 'none' }, abandonedStart: true };

/**
 * Names that are allowed in a data dir without `member/`. A restore is staged in `restoring`, whose
 * content does not count until it is installed.
 */
const expectedNames = new Set(['e2d', 'lost+found', 'restoring']);

/** Returns true for a name alongside `member/` that is not etcd's but is harmless. */
function isAllowedInDataDir(name: string): boolean {
  return expectedNames.has(name) || name.startsWith('.') || name.startsWith('member.');
}

/** Whether to open etcd's files as etcd does, or read-only. */
type Access = 'as-etcd' | 'for-reading';

/**
 * Reads the state of the data dir before etcd starts, and whether an interrupted start left files
 * behind. Never throws: data that cannot be accessed is `unknown`. `walDir` is needed only for the
 * data of another manager's etcd, whose WAL e2d has not linked yet.
 */
export async function inspectDataDir(
  dataDir: string,
  access: Access = 'as-etcd',
  walDir: string | null = null,
): Promise<HostCheck> {
  try {
    const wal =
      walDir === null ? join(dataDir, 'member', 'wal') : await findWal({ dataDir, walDir });
    const found = await inspectContents(dataDir, wal, access);
    return { ...found, stamp: await dataFingerprintOf(join(dataDir, 'member')) };
  } catch (error) {
    return { data: await inaccessibleData(dataDir, error), abandonedStart: false, stamp: null };
  }
}

async function inspectContents(dataDir: string, wal: string, access: Access): Promise<Found> {
  const names = await namesIn(dataDir);
  if (names === null || (await isVacant(dataDir))) return none;
  if (names.includes('proxy')) {
    return foreignDataDir(`${dataDir} is the data directory of an etcd v2 proxy, not of a member`);
  }
  if (names.includes('member')) return inspectMemberDir(join(dataDir, 'member'), wal, access);
  const foreign: string[] = [];
  for (const name of names.filter((one) => !isAllowedInDataDir(one)).sort()) {
    if (!(await lstat(join(dataDir, name, walHolderFile)).catch(() => null))) foreign.push(name);
  }
  if (foreign.length === 0) return none;
  const shown = foreign.slice(0, 3).join(', ');
  const more = foreign.length > 3 ? ` and ${foreign.length - 3} more` : '';
  return foreignDataDir(
    `${dataDir} is not empty and is not an etcd data directory: it contains ${shown}${more}`,
  );
}

async function inspectMemberDir(dir: string, walPath: string, access: Access): Promise<Found> {
  if (!(await stat(dir)).isDirectory()) return unreadable(`${dir} is not a directory`);
  await assertAccessible(dir, access);
  const wal = await readWalFiles(walPath);
  if (wal.kind === 'missing') return inspectMemberWithoutWal(dir);
  if (wal.kind === 'unused') return abandoned;
  // etcd would create an empty database, and replay as much of the WAL as it still has.
  const lost = await findLostHalf(dir, walPath);
  if (lost !== null) return unreadable(lost);
  // etcd decides whether its own files are intact.
  const member = await readOwner(walPath).catch(() => null);
  return { data: { kind: 'readable', member }, abandonedStart: false };
}

/** For a member with two disks, says which one is empty. Returns null if neither is. */
export async function findLostHalf(
  member: string,
  wal = join(member, 'wal'),
): Promise<string | null> {
  const linked = await linkedWalOf(member);
  if (linked === null) return null;
  if ((await readWalFiles(wal)).kind === 'missing')
    return `the WAL ${linked} is missing, and only the database in ${member} is left`;
  if ((await stat(join(member, 'snap', 'db')).catch(nullIfMissing))?.size) return null;
  return `the database ${member}/snap/db is missing, and only its WAL ${linked} is left`;
}

/**
 * Rejects at the first file that etcd could not open. That says nothing about the file's content.
 */
async function assertAccessible(member: string, access: Access): Promise<void> {
  for (const dir of [join(member, 'snap'), await walFilesDirOf(member)]) {
    for (const name of (await namesIn(dir)) ?? []) {
      if (name === 'lost+found') continue;
      const isWritten = access === 'as-etcd' && (name === 'db' || name.endsWith('.wal'));
      const file = await open(join(dir, name), isWritten ? 'r+' : 'r');
      await file.close();
    }
  }
}

/**
 * Checks a member directory without a WAL. etcd creates the database before the WAL, so an unused
 * database comes from an interrupted first start. With any other database, etcd would not notice
 * the missing WAL and would start as a new member.
 */
async function inspectMemberWithoutWal(member: string): Promise<Found> {
  const db = await readBoltFile(join(member, 'snap', 'db'));
  if (db.kind === 'damaged')
    return unreadable(`the database ${member}/snap/db is damaged: ${db.problem}`);
  const files = (await namesIn(join(member, 'snap'))) ?? [];
  const snapshots = files.filter((name) => name.endsWith('.snap') || name.endsWith('.snap.db'));
  const inUse = db.kind === 'sound' && (db.rootBuckets ?? ['']).some((bucket) => bucket !== 'meta');
  if (inUse && (await wasCreatingFirstWal(member))) return abandoned;
  if (inUse || snapshots.length > 0) {
    const lost = await findLostHalf(member);
    if (lost !== null) return unreadable(lost);
    if (await looksUnmounted(join(member, 'wal'))) return unmountedWal(member);
    return unreadable(`${member} has a database or snapshots but no write-ahead log (wal/*.wal)`);
  }
  return abandoned;
}

/**
 * Returns true if etcd was creating its first WAL, in `wal.tmp`. At that point the database has all
 * of its buckets but, unlike a used one, no members.
 */
async function wasCreatingFirstWal(member: string): Promise<boolean> {
  if ((await namesIn(`${await walFilesDirOf(member)}.tmp`)) === null) return false;
  const listed = await readDatabaseMembers(join(member, 'snap', 'db')).catch(() => null);
  return listed?.length === 0;
}

/**
 * Returns true if a path looks like an unmounted disk: an empty directory or a dangling symlink
 * (S1).
 */
async function looksUnmounted(path: string): Promise<boolean> {
  if ((await mountsIn(path)).length > 0) return false;
  const entry = await lstat(path).catch(() => null);
  return entry?.isSymbolicLink() === true || (await namesIn(path))?.length === 0;
}

function unmountedWal(member: string): Found {
  const problem =
    `${member} has a database, but ${member}/wal has no write-ahead log: its disk may not be ` +
    'mounted';
  const remedy =
    `mount the disk for ${member}/wal; if the log is permanently lost, move ${member} away so ` +
    'that this node joins as a new member';
  return { data: { kind: 'unknown', problem, remedy }, abandonedStart: false };
}

async function namesIn(directory: string): Promise<readonly string[] | null> {
  return readdir(directory).catch(nullIfMissing);
}

/** e2d must not move these files aside, so it cannot create a member here (S3). */
function foreignDataDir(problem: string): Found {
  const remedy = say`move its contents elsewhere${outsideHelm(', or start e2d with a different --data-dir')}`;
  return { data: { kind: 'unknown', problem, remedy }, abandonedStart: false };
}

function unreadable(problem: string): Found {
  return { data: { kind: 'unreadable', problem }, abandonedStart: false };
}

/** These errors describe the path itself. Any other only means that it is not accessible now. */
const invalidPathCodes = new Set(['ENOTDIR', 'ELOOP', 'ENAMETOOLONG']);

/**
 * Returns the state of the data after reading the data dir failed. A missing permission, an
 * unresponsive disk or too many open files say nothing about the data itself (S1).
 */
export async function inaccessibleData(dataDir: string, error: unknown): Promise<OwnData> {
  const { code = '', path = dataDir } = error as NodeJS.ErrnoException;
  const isOnWalDisk = !isAtOrAbove(dataDir, path) || isAtOrAbove(join(dataDir, 'member/wal'), path);
  const wal = isOnWalDisk ? await linkedWalOf(join(dataDir, 'member')).catch(() => null) : null;
  const problem = `${wal ?? dataDir} cannot be read: ${textOf(error)}`;
  if (invalidPathCodes.has(code)) return { kind: 'unreadable', problem };
  if (code === 'EACCES' || code === 'EPERM')
    return permissionDenied(wal === null ? dataDir : walDirAround(wal), path);
  if (code === 'EIO') return { kind: 'unknown', problem, remedy: brokenDiskRemedy };
  return { kind: 'unknown', problem };
}

const brokenDiskRemedy = say`check the kernel log; if the disk has failed permanently, ${{ action: 'replace-disk' }}`;

async function permissionDenied(dataDir: string, path: string): Promise<OwnData> {
  const user = process.geteuid?.() ?? 0;
  const group = process.getegid?.() ?? 0;
  const { shown: visiblePath, uid } = await nearestVisible(path);
  return {
    kind: 'unknown',
    problem: `e2d runs as user ${user} and cannot access ${visiblePath}, which belongs to user ${uid}`,
    remedy:
      uid === user
        ? `chmod -R u+rwX ${shellQuote(dataDir)}`
        : ownerRemedy(uid, `chown -R ${user}:${group} ${shellQuote(dataDir)}`),
  };
}

/** Returns the path itself, or its nearest ancestor whose owner can be read. */
async function nearestVisible(
  path: string,
): Promise<{ readonly shown: string; readonly uid: number }> {
  try {
    return { shown: path, uid: (await lstat(path)).uid };
  } catch (error) {
    if (path === dirname(path)) throw error;
    return nearestVisible(dirname(path));
  }
}
