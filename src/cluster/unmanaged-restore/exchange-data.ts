import { mkdir, readdir, rename, rm, rmdir } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { hasMember, linkTarget, timeInName } from '../../adapters/etcd/data-dir/member-layout.ts';
import { settleMember } from '../../adapters/etcd/data-dir/mounted-member.ts';
import { moveIntoPlace, moveMemberTo } from '../../adapters/etcd/data-dir/move-aside.ts';
import { systemClock } from '../../base/clock/clock.ts';
import { writeFileAtomically } from '../../base/files/atomic-file.ts';
import { copyTree } from '../../base/files/copy-tree.ts';
import { isFile, isTaken } from '../../base/files/exists.ts';
import { nullIfMissing } from '../../base/files/missing.ts';
import { syncDirectory } from '../../base/files/sync-directory.ts';
import { restoreFailedError } from '../restore/offline/tool-failure.ts';
import { readLocalOwner } from './local-cluster.ts';
import { databaseOf, type UnmanagedMember, walOf } from './member.ts';
import { give, giveTree } from './owner.ts';
import { hasReached, type RestoreRecord } from './record.ts';

/** Moves a built `member` directory to `place`, with its WAL on the disk where etcd needs it. */
export async function stageData(built: string, place: string, member: UnmanagedMember) {
  const { dataDir, walDir, owner } = member;
  if (walDir !== null) {
    await copyTree(join(built, 'wal'), join(walDir, place));
    await giveTree(join(walDir, place), owner);
    for (const parent of [dirname(join(walDir, place)), walDir]) await syncDirectory(parent);
    await rm(join(built, 'wal'), { recursive: true });
  }
  // S27: a disk that refuses this must do so now. The rest follows when the data is installed.
  await giveTree(join(built, 'snap'), owner);
  await rename(built, join(dataDir, place));
  for (const parent of [dirname(join(dataDir, place)), dataDir]) await syncDirectory(parent);
}

export function isStaged({ member, incoming }: RestoreRecord): Promise<boolean> {
  return isFile(join(member.dataDir, incoming, 'snap', 'db'));
}

/** Tells whether the data to install was deleted, completely or in part, before it was in place. */
export async function hasLostIncoming(record: RestoreRecord): Promise<boolean> {
  if (hasReached(record, 'installed')) return false;
  const { member, incoming } = record;
  const mayHaveMoved = record.stage === 'cleared';
  // A separate WAL, which has the cluster ID, moves last.
  const { clusterId } = (await readLocalOwner(member)) ?? record;
  const isInPlace =
    mayHaveMoved &&
    clusterId === record.clusterId &&
    (await hasMember(member.dataDir)) &&
    (await isFile(databaseOf(member)));
  if (!isInPlace && !(await isStaged(record))) return true;
  const staged =
    member.walDir === null ? join(member.dataDir, incoming, 'wal') : join(member.walDir, incoming);
  const places = [staged, ...(mayHaveMoved ? [walOf(member)] : [])];
  return (await Promise.all(places.map(walFilesIn))).flat().length === 0;
}

/** A link moves aside with the old data, so the restored data does not reach the link's disk. */
export async function linkWarnings({ dataDir, walDir }: UnmanagedMember): Promise<string[]> {
  const warnings: string[] = [];
  for (const name of ['member', 'member/snap', ...(walDir === null ? ['member/wal'] : [])]) {
    const target = await linkTarget(join(dataDir, name));
    if (target === null) continue;
    warnings.push(
      `${join(dataDir, name)} is a link to ${target}, which keeps the old files. The restored ` +
        `ones will be on the disk of ${dataDir}.`,
    );
  }
  return warnings;
}

const blockerOf = ({ dataDir }: UnmanagedMember) => join(dataDir, 'proxy');

/**
 * Keeps etcd from starting on incomplete data, whatever supervises it. etcd takes this name for the
 * directory of a v2 proxy, and exits because it is a file.
 */
export async function blockEtcd(member: UnmanagedMember): Promise<void> {
  const text = 'This file keeps etcd from starting. Run "e2d restore --unmanaged" again.\n';
  await writeFileAtomically(blockerOf(member), text);
}

export async function unblockEtcd(member: UnmanagedMember): Promise<void> {
  await rm(blockerOf(member), { force: true });
  await syncDirectory(member.dataDir);
}

export async function hasData({ dataDir, walDir }: UnmanagedMember): Promise<boolean> {
  return (await hasMember(dataDir)) || (walDir !== null && (await walFilesIn(walDir)).length > 0);
}

/** S3: moves the data aside under a name that e2d never expires. It can be repeated. */
export async function moveDataOut({ member, outgoing }: RestoreRecord): Promise<void> {
  const { dataDir, walDir } = member;
  await settleMember(join(dataDir, 'member'));
  await moveMemberTo(dataDir, join(dataDir, outgoing));
  if (walDir !== null) await moveWalFiles(walDir, join(walDir, outgoing));
}

/** Installs the incoming data, and checks it. It can be repeated. */
export async function moveDataIn(record: RestoreRecord): Promise<void> {
  const { member, incoming, clusterId, kind } = record;
  const { dataDir, walDir, owner } = member;
  await settleMember(join(dataDir, 'member'));
  // An etcd that an operator started meanwhile has created data of its own.
  if ((await isStaged(record)) && (await hasData(member)))
    await moveDataOut({
      ...record,
      outgoing: `member.during-${kind}.${timeInName(systemClock.wallTime())}`,
    });
  if (await isTaken(join(dataDir, incoming))) await moveIntoPlace(join(dataDir, incoming), dataDir);
  if (walDir !== null) {
    await moveWalFiles(join(walDir, incoming), walDir);
    await rmdir(join(walDir, incoming)).catch(nullIfMissing);
    await give(walDir, owner);
  }
  const isComplete =
    (await readLocalOwner(member))?.clusterId === clusterId && (await isFile(databaseOf(member)));
  if (!isComplete) throw restoreFailedError(`${dataDir} lacks the data of cluster ${clusterId}.`);
  // Data that was copied across a mount point belongs to this user.
  await giveTree(join(dataDir, 'member'), owner);
  await give(dataDir, owner);
}

/** The WAL directory may be a mount point, so its files move one by one. */
async function moveWalFiles(from: string, to: string): Promise<void> {
  const names = await walFilesIn(from);
  if (names.length === 0) return;
  await mkdir(to, { recursive: true, mode: 0o700 });
  for (const name of names) await rename(join(from, name), join(to, name));
  await syncDirectory(to);
  await syncDirectory(from);
}

async function walFilesIn(directory: string): Promise<readonly string[]> {
  const names = (await readdir(directory).catch(nullIfMissing)) ?? [];
  return names.filter((name) => name.endsWith('.wal'));
}
