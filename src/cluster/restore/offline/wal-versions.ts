import type { EtcdBinaries } from '../../../adapters/etcd/binaries/etcd-binaries.ts';
import { runBinary } from '../../../adapters/etcd/binaries/run-binary.ts';
import { textOf } from '../../../base/errors/e2d-error.ts';
import { restoreFailedError } from './tool-failure.ts';

/**
 * The minor versions whose WAL format the tests cover. etcd does not change its files within a
 * minor version. Add a version here only together with its entry in the tests' version list.
 */
export const walVersions: readonly string[] = ['3.4', '3.5', '3.6', '3.7'];

const versionTimeoutMs = 60_000;
/** A vendor's suffix such as `-2` or `+build1` does not make a pre-release. */
const preRelease = /^etcd Version: [\d.]+[-~](?:alpha|beta|rc|pre|dev)/im;

/** Tells whether e2d may write this etcd's WAL, whose format is private to etcd. */
export async function canWriteWal(binaries: EtcdBinaries, signal: AbortSignal): Promise<boolean> {
  if (!walVersions.some((minor) => binaries.version.startsWith(`${minor}.`))) return false;
  // `binaries.version` has lost the suffix that marks a pre-release.
  const run = { args: ['--version'], env: {}, signal, timeoutMs: versionTimeoutMs };
  const output = await runBinary(binaries.etcd, run).catch((error: unknown) => {
    signal.throwIfAborted();
    throw restoreFailedError(
      `Cannot read the version of ${binaries.etcd}: ${textOf(error)}.`,
      error,
    );
  });
  return !preRelease.test(output);
}
