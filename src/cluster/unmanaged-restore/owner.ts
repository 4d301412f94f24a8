import { lchown, readdir, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { runBinary } from '../../adapters/etcd/binaries/run-binary.ts';
import { syncDirectory } from '../../base/files/sync-directory.ts';
import { databaseOf, type Owner, type UnmanagedMember } from './member.ts';

/** Looks up `USER` or `USER:GROUP`, as names or numbers. Returns null if one is unknown. */
export async function resolveOwner(text: string, signal: AbortSignal): Promise<Owner | null> {
  const [user = '', group = ''] = text.split(':');
  const lookUp = async (database: string, key: string) => {
    const run = { args: [database, '--', key], env: process.env, signal, timeoutMs: 15_000 };
    const [, , id, groupId] = (await runBinary('getent', run).catch(() => '')).split(':');
    return { id: Number(id ?? (/^\d+$/.test(key) ? key : Number.NaN)), groupId };
  };
  const { id: uid, groupId } = await lookUp('passwd', user);
  const gid = group === '' ? Number(groupId ?? uid) : (await lookUp('group', group)).id;
  return Number.isInteger(uid) && Number.isInteger(gid) ? { uid, gid } : null;
}

/** Returns the owner of a member's data, or else of its data directory. */
export async function ownerOfData(member: UnmanagedMember): Promise<Owner | null> {
  const found = await stat(databaseOf(member))
    .catch(() => stat(member.dataDir))
    .catch(() => null);
  return found && { uid: found.uid, gid: found.gid };
}

/** Gives a directory and all that is in it to etcd's user. It follows no link. */
export async function giveTree(directory: string, owner: Owner | null): Promise<void> {
  for (const entry of await readdir(directory, { withFileTypes: true })) {
    const path = join(directory, entry.name);
    if (entry.name === 'lost+found') continue;
    await (entry.isDirectory() ? giveTree(path, owner) : give(path, owner));
  }
  await give(directory, owner);
  await syncDirectory(directory);
}

export async function give(path: string, owner: Owner | null): Promise<void> {
  if (owner !== null && process.geteuid?.() === 0) await lchown(path, owner.uid, owner.gid);
}
