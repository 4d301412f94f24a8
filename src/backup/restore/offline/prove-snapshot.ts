import { rm } from 'node:fs/promises';
import type { LiveHash } from '../../../../machines/backup/chain.ts';
import type { RestoreTestRecord } from '../../../../machines/backup/snapshot-record.ts';
import { textOf } from '../../../errors/e2d-error.ts';
import type { EtcdBinaries } from '../../../etcd/binaries/etcd-binaries.ts';
import type { HashKv } from '../../taking/snapshot-source.ts';
import { restoreScratch, type ScratchEtcd, startScratchEtcd } from './scratch-etcd.ts';
import { makeScratchFolder } from './scratch-folder.ts';
import { isCorruptSnapshot } from './tool-failure.ts';

export interface RestoreTestRequest {
  /** The snapshot's content, unpacked and decrypted. */
  readonly file: string;
  /** True if the file ends with etcd's 32-byte SHA-256. */
  readonly hasTrailer: boolean;
  /** The last recorded hash of the live cluster, or null if there is none. */
  readonly hashKv: LiveHash | null;
  readonly binaries: EtcdBinaries;
  /** An existing directory with space for the database. A scratch directory is created in it. */
  readonly workDir: string;
  readonly signal: AbortSignal;
  readonly clock: { nowMs(): number };
}

export interface Proof {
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

type Finding = Omit<Proof, 'tookMs'>;

/**
 * Runs a restore test: restores a snapshot into an isolated scratch etcd, compares its content with
 * the record, and cleans up. Rejects only if the test could not run, which says nothing about the
 * snapshot: `E2D_RESTORE_FAILED`, `E2D_SNAPSHOT_NEWER`, an `EtcdFault` or the signal's reason.
 */
export async function proveSnapshot(request: RestoreTestRequest): Promise<Proof> {
  const { workDir, signal, clock } = request;
  signal.throwIfAborted();
  const begunMs = clock.nowMs();
  const folder = await makeScratchFolder(workDir);
  let finding: Finding;
  try {
    finding = await proveIn(folder, request, begunMs);
  } catch (problem) {
    signal.throwIfAborted();
    if (!isCorruptSnapshot(problem)) throw problem;
    finding = failed(problem.message);
  } finally {
    await rm(folder, { recursive: true, force: true });
  }
  return { ...finding, tookMs: clock.nowMs() - begunMs };
}

async function proveIn(
  folder: string,
  request: RestoreTestRequest,
  begunMs: number,
): Promise<Finding> {
  const { file, binaries, signal, clock } = request;
  const integrity = request.hasTrailer ? 'trailer' : 'pages';
  await restoreScratch({ binaries, folder, file, integrity, signal });
  const etcd = await startScratchEtcd({ binaries, folder, signal });
  try {
    const servingMs = clock.nowMs() - begunMs;
    return { ...(await examine(etcd, request)), servingMs };
  } finally {
    await etcd.stop();
  }
}

async function examine(
  etcd: ScratchEtcd,
  request: RestoreTestRequest,
): Promise<Omit<Finding, 'servingMs'>> {
  const { revision } = etcd;
  const compared = await compare(etcd, request);
  const keys = await etcd.countKeys();
  const held = keys === null ? 'key count unknown (authentication is enabled)' : `${keys} keys`;
  const sentence = `Restored to revision ${revision}, ${held}; ${compared.sentence}.`;
  return { outcome: compared.outcome, sentence, keys, revision };
}

/** `sentence` is the last clause of the message about the snapshot. */
type Comparison = Pick<Proof, 'outcome' | 'sentence'>;

async function compare(etcd: ScratchEtcd, request: RestoreTestRequest): Promise<Comparison> {
  const { hashKv: recorded, binaries } = request;
  if (recorded === null)
    return { outcome: 'proven', sentence: 'no hash was recorded for comparison' };
  const { revision, hash, compactRevision, etcdVersion } = recorded;
  if (revision > etcd.revision) {
    return { outcome: 'failed', sentence: `expected at least revision ${revision}` };
  }
  // The hashes match only if both databases are compacted to the same revision.
  if (compactRevision > 0) await etcd.compact(compactRevision);
  const found = await hashAt(etcd, revision);
  if (found === 'compacted' || found.compactRevision !== compactRevision) {
    const since = found === 'compacted' ? `beyond ${revision}` : `to ${found.compactRevision}`;
    return incomparable(
      `the data is compacted ${since}, but the hash was recorded with compaction at ` +
        `${compactRevision}`,
    );
  }
  const its = `the hash at revision ${revision}`;
  if (found.hash === hash) return { outcome: 'proven', sentence: `${its} matches` };
  // etcd versions differ in what compaction keeps of deleted keys, so their hashes can differ.
  return etcdVersion === binaries.version
    ? { outcome: 'failed', sentence: `${its} is ${found.hash} instead of the recorded ${hash}` }
    : incomparable(
        `they differ, but so do the etcd versions (${binaries.version} now, ${etcdVersion} then)`,
      );
}

function incomparable(why: string): Comparison {
  return { outcome: 'inconclusive', sentence: `the hashes cannot be compared: ${why}` };
}

async function hashAt(etcd: ScratchEtcd, revision: number): Promise<HashKv | 'compacted'> {
  try {
    return await etcd.hashKv(revision);
  } catch (problem) {
    if (textOf(problem).includes('revision has been compacted')) return 'compacted';
    throw problem;
  }
}

function failed(sentence: string): Finding {
  return { outcome: 'failed', sentence, keys: null, revision: null, servingMs: null };
}
