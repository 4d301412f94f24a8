import { join } from 'node:path';
import { z } from 'zod';
import { jsonOrNull } from '../../../base/errors/json-or-null.ts';
import { writeFileAtomically } from '../../../base/files/atomic-file.ts';
import { readPidFile } from '../process/pid-file.ts';
import { dataFingerprintOf } from './data-fingerprint.ts';
import { readSmallFileIfPresent } from './small-file.ts';

const versionSchema = z.string().regex(/^\d+\.\d+\.\d+$/);
const schema = z.object({
  version: versionSchema,
  /** The version that ran before, and the fingerprint of the data as that version left it. */
  previous: z.object({ version: versionSchema, stamp: z.string() }).optional().catch(undefined),
});

type LastEtcd = z.infer<typeof schema>;

function pathIn(stateDir: string): string {
  return join(stateDir, 'last-etcd.json');
}

/**
 * Records the version of the etcd that starts on this node's data, because S23 limits changes of
 * the minor version.
 */
export async function writeLastEtcd(
  stateDir: string,
  version: string,
  previous?: LastEtcd['previous'],
): Promise<void> {
  await writeFileAtomically(pathIn(stateDir), `${JSON.stringify({ version, previous })}\n`);
}

/** Records the version of a running etcd, unless its launch already did. */
export async function ensureLastEtcd(stateDir: string, version: string): Promise<void> {
  if (!versionSchema.safeParse(version).success) return;
  const text = await readSmallFileIfPresent(pathIn(stateDir));
  if (parse(text ?? '')?.version !== version) await writeLastEtcd(stateDir, version);
}

/**
 * Reads the version of the etcd that last ran on this node's data, or null if it is unknown. With
 * `dataDir`, a version that exited without changing the data is ignored. Rejects if the file exists
 * but cannot be read.
 */
export async function readLastEtcd(stateDir: string, dataDir?: string): Promise<string | null> {
  const text = await readSmallFileIfPresent(pathIn(stateDir));
  if (text === null) {
    // Older e2d versions wrote only the pid file, and only while etcd was running.
    const running = await readPidFile(stateDir);
    return running === null || running === 'damaged' ? null : running.version;
  }
  const { version = null, previous } = parse(text) ?? {};
  if (previous === undefined || dataDir === undefined) return version;
  return (await dataFingerprint(dataDir)) === previous.stamp ? previous.version : version;
}

/** Returns null if there is no data, or if it changes while it is read. */
export function dataFingerprint(dataDir: string): Promise<string | null> {
  return dataFingerprintOf(join(dataDir, 'member')).catch(() => null);
}

function parse(text: string): LastEtcd | undefined {
  return schema.safeParse(jsonOrNull(text)).data;
}
