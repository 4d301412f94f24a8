/**
 * S36: remembers data that needs no comparison with the other members' at the next start, because
 * etcd closed it in an orderly exit, or because a restore verified it.
 */
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { z } from 'zod';
import { minorOf } from '../../../../machines/versions/version-conflicts.ts';
import { jsonOrNull } from '../../../base/errors/json-or-null.ts';
import { writeFileAtomically } from '../../../base/files/atomic-file.ts';
import { syncDirectory } from '../../../base/files/sync-directory.ts';
import { dataFingerprint } from './last-etcd.ts';
import { readSmallFile } from './small-file.ts';

const schema = z.object({ fingerprint: z.string(), version: z.string().nullable() });

interface Directories {
  readonly stateDir: string;
  readonly dataDir: string;
}

function pathIn(stateDir: string): string {
  return join(stateDir, 'trusted-data.json');
}

/**
 * `version` is that of the etcd that closed the data, or null if none has opened it yet. Never
 * rejects, because without the record the next start only compares the data.
 */
export async function recordTrustedData(
  { stateDir, dataDir }: Directories,
  version: string | null,
): Promise<void> {
  const text = JSON.stringify({ fingerprint: await dataFingerprint(dataDir), version });
  await writeFileAtomically(pathIn(stateDir), `${text}\n`).catch(() => undefined);
}

/**
 * Tells whether the recorded files are unchanged, and `version` has the same minor version. It
 * removes the record durably, because a power loss can keep etcd's writes and lose the files' times.
 */
export async function consumeTrustedData(
  { stateDir, dataDir }: Directories,
  version: string,
): Promise<boolean> {
  let text: string;
  try {
    text = await readSmallFile(pathIn(stateDir));
    await rm(pathIn(stateDir));
    await syncDirectory(stateDir);
  } catch {
    return false;
  }
  const record = schema.safeParse(jsonOrNull(text)).data;
  if (record === undefined) return false;
  if (minorOf(record.version ?? version) !== minorOf(version)) return false;
  return record.fingerprint === (await dataFingerprint(dataDir));
}
