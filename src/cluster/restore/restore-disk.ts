import { readdir, stat } from 'node:fs/promises';
import { join } from 'node:path';
import type { RestoreDisk } from '../../../machines/preflight/restore.ts';
import { readDataVersion } from '../../adapters/etcd/data-dir/data-version.ts';
import { databaseBytesIn } from '../../adapters/etcd/data-dir/database-size.ts';
import { freeBytesIn } from '../../base/preflight/free-space.ts';

/** Reads what the preflight of a restore needs. The CLI may run on another machine. */
export async function readRestoreDisk(dataDir: string): Promise<RestoreDisk> {
  const staging = join(dataDir, 'restoring');
  const names = await readdir(staging, { recursive: true }).catch(() => []);
  const leftovers = await Promise.all(names.map((name) => sizeOf(join(staging, name))));
  const freeBytes = await freeBytesIn(dataDir);
  return {
    dataDir,
    freeBytes: freeBytes === null ? null : leftovers.reduce((sum, bytes) => sum + bytes, freeBytes),
    databaseBytes: await databaseBytesIn(dataDir),
    dataVersion: await readDataVersion(dataDir),
  };
}

function sizeOf(path: string): Promise<number> {
  return stat(path).then(
    ({ size }) => size,
    () => 0,
  );
}
