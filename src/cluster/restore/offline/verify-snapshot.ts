import { rm } from 'node:fs/promises';
import type { RestoreTestRecord } from '../../../../machines/backup/snapshot-record.ts';
import type { EtcdBinaries } from '../../../adapters/etcd/binaries/etcd-binaries.ts';
import { describeVerification } from '../describe-verification.ts';
import { makeScratchDirectory } from './scratch-directory.ts';
import { restoreScratch, type ScratchEtcd, startScratchEtcd } from './scratch-etcd.ts';
import { isCorruptSnapshot } from './tool-failure.ts';

export interface RestoreTestRequest {
  /** The snapshot's content, unpacked and decrypted. */
  readonly file: string;
  /** True if the file ends with etcd's 32-byte SHA-256. */
  readonly hasTrailer: boolean;
  /** The revision at which the file matched etcd's digest, or null if there is none. */
  readonly verifiedRevision: number | null;
  readonly binaries: EtcdBinaries;
  /** An existing directory with space for the database. A scratch directory is created in it. */
  readonly workDir: string;
  readonly signal: AbortSignal;
  readonly clock: { nowMs(): number };
}

export interface RestoreTestResult {
  readonly outcome: RestoreTestRecord['outcome'];
  /** Describes what was compared, or what was wrong. */
  readonly sentence: string;
  readonly keys: number | null;
  readonly revision: number | null;
  /** The time from the start of the restore until etcd served, or null if it never did. */
  readonly servingMs: number | null;
  /** The duration of the whole restore test, including cleanup. */
  readonly tookMs: number;
}

type TestOutcome = Omit<RestoreTestResult, 'tookMs'>;

/**
 * Runs a restore test: restores a snapshot into an isolated scratch etcd, counts its keys, and
 * cleans up. Rejects only if the test could not run, which says nothing about the
 * snapshot: `E2D_RESTORE_FAILED`, `E2D_SNAPSHOT_NEWER`, an `EtcdError` or the signal's reason.
 */
export async function testRestore(request: RestoreTestRequest): Promise<RestoreTestResult> {
  const { workDir, signal, clock } = request;
  signal.throwIfAborted();
  const startedAtMs = clock.nowMs();
  const directory = await makeScratchDirectory(workDir);
  let result: TestOutcome;
  try {
    result = await testInDirectory(directory, request, startedAtMs);
  } catch (error) {
    signal.throwIfAborted();
    if (!isCorruptSnapshot(error)) throw error;
    result = failedResult(error.message);
  } finally {
    await rm(directory, { recursive: true, force: true });
  }
  return { ...result, tookMs: clock.nowMs() - startedAtMs };
}

async function testInDirectory(
  directory: string,
  request: RestoreTestRequest,
  startedAtMs: number,
): Promise<TestOutcome> {
  const { file, binaries, signal, clock } = request;
  const integrity = request.hasTrailer ? 'trailer' : 'pages';
  await restoreScratch({ binaries, directory, file, integrity, signal });
  const etcd = await startScratchEtcd({ binaries, directory, signal });
  try {
    const servingMs = clock.nowMs() - startedAtMs;
    return { ...(await inspectRestored(etcd, request)), servingMs };
  } finally {
    await etcd.stop();
  }
}

async function inspectRestored(
  etcd: ScratchEtcd,
  request: RestoreTestRequest,
): Promise<Omit<TestOutcome, 'servingMs'>> {
  const { revision } = etcd;
  const { verifiedRevision } = request;
  const isShort = revision < (verifiedRevision ?? 0);
  const verdict = isShort
    ? `expected at least revision ${verifiedRevision}`
    : describeVerification(verifiedRevision, revision);
  const keys = await etcd.countKeys();
  const keysText = keys === null ? 'key count unknown (authentication is enabled)' : `${keys} keys`;
  const message = `Restored to revision ${revision}, ${keysText}; ${verdict}.`;
  return { outcome: isShort ? 'failed' : 'proven', sentence: message, keys, revision };
}

function failedResult(message: string): TestOutcome {
  return { outcome: 'failed', sentence: message, keys: null, revision: null, servingMs: null };
}
