import { readdir, rm } from 'node:fs/promises';
import { join, relative } from 'node:path';
import { z } from 'zod';
import { jsonOrNull } from '../../../base/errors/json-or-null.ts';
import { writeFileAtomically } from '../../../base/files/atomic-file.ts';
import { nullIfMissing } from '../../../base/files/missing.ts';
import { realPathOf } from '../../../base/files/mounts.ts';
import { linkedWalOf, nestedWalName, placedWalName, walDirAround } from './member-layout.ts';
import { movedAsideAt } from './move-aside.ts';
import { readSmallFileIfPresent } from './small-file.ts';

/** Names the WAL that was last in use, and its data dir. It outlives the loss of the data disk. */
const recordSchema = z.object({ dataDir: z.string(), wal: z.string() });
type WalDirRecord = z.infer<typeof recordSchema>;

export function walDirRecordIn(walDir: string): string {
  return join(walDir, 'e2d-wal.json');
}

/** Returns the record with absolute paths, or null if there is none. */
export async function readWalDirRecord(walDir: string): Promise<WalDirRecord | null> {
  const text = await readSmallFileIfPresent(walDirRecordIn(walDir));
  const record = recordSchema.safeParse(jsonOrNull(text ?? '')).data;
  return record === undefined ? null : { ...record, wal: join(walDir, record.wal) };
}

export async function recordWalInUse(dataDir: string, wal: string): Promise<void> {
  const walDir = walDirAround(wal);
  const [before, realDataDir] = [await readWalDirRecord(walDir), await realPathOf(dataDir)];
  if (before?.dataDir === realDataDir && before.wal === wal) return;
  const record: WalDirRecord = { dataDir: realDataDir, wal: relative(walDir, wal) };
  await writeFileAtomically(walDirRecordIn(walDir), `${JSON.stringify(record)}\n`);
}

/** Returns another data dir on this machine whose member uses `walDir`, or null. */
export async function findOtherUser(walDir: string, dataDir: string): Promise<string | null> {
  const record = await readWalDirRecord(walDir);
  if (record === null || record.dataDir === (await realPathOf(dataDir))) return null;
  const wal = await linkedWalOf(join(record.dataDir, 'member'));
  return wal !== null && (await isSamePath(wal, record.wal)) ? record.dataDir : null;
}

export async function isSamePath(one: string, other: string): Promise<boolean> {
  return (await realPathOf(one)) === (await realPathOf(other));
}

/** Lists the real paths of the linked WALs of `member` and of the data that was moved aside. */
export async function linkedWalsIn(dataDir: string): Promise<readonly string[]> {
  const names = (await readdir(dataDir).catch(nullIfMissing)) ?? [];
  const members = names.filter((name) => name === 'member' || movedAsideAt(name) !== null);
  const wals = await Promise.all(members.map((name) => linkedWalOf(join(dataDir, name))));
  return Promise.all(wals.filter((wal) => wal !== null).map(realPathOf));
}

/** Deletes the WAL of expired data, unless other data in this data dir uses it too. */
export async function removeWalOfOldData(wal: string, dataDir: string): Promise<void> {
  const real = await realPathOf(wal);
  const users = (await linkedWalsIn(dataDir)).filter((one) => one === real);
  if (users.length === 1) await removeLinkedWal(wal, dataDir);
}

/**
 * Lists the WALs in `walDir` that belong to no data, such as the copy of an interrupted move. Lists
 * none while the data dir lacks the WAL that is in use, because it may be the wrong disk (S1).
 */
export async function strayWals(
  dataDir: string,
  walDir: string,
): Promise<readonly { readonly name: string; readonly path: string }[]> {
  const [record, linked] = [await readWalDirRecord(walDir), await linkedWalsIn(dataDir)];
  if (record === null || !linked.includes(await realPathOf(record.wal))) return [];
  const realWalDir = await realPathOf(walDir);
  return (await readdir(walDir))
    .filter((name) => placedWalName.test(name) && !linked.includes(join(realWalDir, name)))
    .map((name) => ({ name, path: join(walDir, name) }));
}

/** Deletes a linked WAL, unless it is another node's. An adopted WAL's directory stays. */
export async function removeLinkedWal(wal: string, dataDir: string): Promise<void> {
  const walDir = walDirAround(wal);
  if ((await findOtherUser(walDir, dataDir)) !== null) return;
  const isWalFile = (name: string) =>
    name === nestedWalName || /^[0-9a-f-]+\.(wal|wal\.broken|tmp)$/.test(name);
  const names = walDir === wal ? ((await readdir(wal).catch(nullIfMissing)) ?? []) : null;
  const paths = names?.filter(isWalFile).map((name) => join(wal, name)) ?? [wal, `${wal}.tmp`];
  for (const path of paths) await rm(path, { recursive: true, force: true });
}
