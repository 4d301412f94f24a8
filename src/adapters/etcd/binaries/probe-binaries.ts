import { constants } from 'node:fs';
import { access, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { type EtcdVersion, parseEtcdVersion } from './etcd-version.ts';
import { runBinary } from './run-binary.ts';

const versionTimeoutMs = 15_000;

/** Returns the first executable file with that name in the directories, or null. */
export async function firstExecutable(
  name: string,
  directories: readonly string[],
): Promise<string | null> {
  for (const directory of directories) {
    const path = join(directory, name);
    if (await isExecutable(path)) return path;
  }
  return null;
}

async function isExecutable(path: string): Promise<boolean> {
  try {
    await access(path, constants.X_OK);
    return (await stat(path)).isFile();
  } catch {
    // A missing file and a denied one are both unusable.
    return false;
  }
}

/** Runs `etcd --version`. Throws when the file does not run here or prints no version. */
export async function readBinaryVersion(etcd: string, signal: AbortSignal): Promise<EtcdVersion> {
  const run = { args: ['--version'], env: {}, signal, timeoutMs: versionTimeoutMs };
  const output = await runBinary(etcd, run);
  const version = parseEtcdVersion(/^etcd Version: (\S+)/m.exec(output)?.[1] ?? '');
  if (version === null) throw new Error(`${etcd} --version did not print an etcd version`);
  return version;
}
