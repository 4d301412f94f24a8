import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import type { LiveHash } from '../../../machines/backup/chain.ts';
import { defectOf, isOfNewerEtcd } from '../../../machines/backup/defects.ts';
import type { SnapshotEntry } from '../../../machines/backup/snapshot-entry.ts';
import { utcSeconds } from '../../../machines/backup/snapshot-id.ts';
import type { RestoreTestRecord } from '../../../machines/backup/snapshot-record.ts';
import type { Clock } from '../../clock/clock.ts';
import { textOf } from '../../errors/e2d-error.ts';
import { isEnvironmentError } from '../../errors/environment-error.ts';
import type { EtcdBinaries } from '../../etcd/binaries/etcd-binaries.ts';
import { proofKey } from '../catalogue/layout.ts';
import { storedProof } from '../catalogue/snapshot-record.ts';
import { BrokenChain } from '../chain/broken-chain.ts';
import { BackupReader } from '../snapshots/backup-reader.ts';
import { fetchSnapshot } from '../snapshots/fetch-snapshot.ts';
import type { OpenSnapshots } from '../snapshots/open-snapshots.ts';
import { jsonBody } from '../store/source.ts';
import { isAlreadyExistsError } from '../store/store-error.ts';
import { contentBytesOf, replaySpaceBytes, requireRoom } from './disk-room.ts';
import { fetchPlan, type PlanFetch } from './fetch-plan.ts';
import { planToTest } from './plan-to-test.ts';
import { refuseNewer } from './refuse-newer.ts';
import { isDamage, retryOnCorruptDownload } from './steady-fault.ts';

export interface ProofParts {
  readonly snapshots: OpenSnapshots;
  /** An empty directory, usually on etcd's disk. */
  readonly workDir: string;
  readonly clock: Clock;
  readonly binaries: EtcdBinaries;
  readonly signal: AbortSignal;
  readonly onProgress?: (storedBytes: number) => void;
}

/** etcd preallocates the current WAL segment and the next one. */
const logBytes = 2 * 64 * 2 ** 20;
const mostSecondsLater = 30;

/**
 * Runs a restore test, from the download to a serving etcd, and stores the result with the
 * snapshot. An internal error is a failed test. Rejects only if the environment prevents the test:
 * for example with `E2D_DISK_FULL` before anything is written, or with `E2D_SNAPSHOT_NEWER`.
 */
export async function restoreTestEntry(
  entry: SnapshotEntry,
  parts: ProofParts,
): Promise<RestoreTestRecord> {
  if (isOfNewerEtcd(entry, parts.binaries.version)) refuseNewer(entry, parts.binaries);
  await requireRestoreTestSpace(entry, parts.workDir);
  const proof = await outcomeOf(entry, parts);
  // The latest result wins, so an inconclusive test must not clear an earlier failure.
  const isMoot = proof.outcome === 'inconclusive' && defectOf(entry) !== null;
  if (entry.kind === 'e2d' && !isMoot) await storeProof(entry.id, proof, parts);
  return proof;
}

/** A result's name has a resolution of one second, so another test may have taken it. */
async function storeProof(id: string, proof: RestoreTestRecord, parts: ProofParts): Promise<void> {
  const { snapshots, clock, signal } = parts;
  const nowMs = clock.wallTime().getTime();
  for (let later = 0; ; later += 1) {
    try {
      const key = proofKey(id, nowMs + later * 1_000);
      await snapshots.catalogue.store.objects.create(key, jsonBody(storedProof(proof)), { signal });
      return;
    } catch (problem) {
      if (!isAlreadyExistsError(problem) || later >= mostSecondsLater) throw problem;
    }
  }
}

/**
 * S19: a restore test must not fill the live etcd's disk. It reserves enough space for that etcd to
 * rewrite its database, as defragmentation does, and to keep writing its WAL.
 */
function requireRestoreTestSpace(entry: SnapshotEntry, folder: string): Promise<void> {
  return requireRoom({
    directory: folder,
    // The snapshot content, the databases built from it, and the scratch etcd's WAL.
    bytes: replaySpaceBytes(contentBytesOf(entry)),
    reserveBytes: reserveFor(entry),
    operation: 'a restore test',
  });
}

function reserveFor(entry: SnapshotEntry): number {
  return contentBytesOf(entry) + logBytes;
}

/** Tests the snapshot with its changes. If that test cannot finish, tests the snapshot alone. */
async function outcomeOf(entry: SnapshotEntry, parts: ProofParts): Promise<RestoreTestRecord> {
  const stamp = {
    version: 1 as const,
    provenAt: utcSeconds(parts.clock.wallTime().getTime()),
    etcdVersion: parts.binaries.version,
  };
  const whole = await attempt(entry, parts, fetchForRestoreTest);
  if (whole.isFinal) return { ...stamp, ...whole.found };
  const { found } = await attempt(entry, parts, fetchAlone);
  if (found.outcome === 'failed') return { ...stamp, ...found };
  return { ...stamp, ...found, withoutChanges: whole.found.sentence };
}

interface Attempt {
  readonly found: Omit<RestoreTestRecord, 'version' | 'provenAt' | 'etcdVersion'>;
  /** False if the test could not finish, possibly because of the changes or a bug in e2d. */
  readonly isFinal: boolean;
}

/** Rejects only for an error of the environment. */
async function attempt(
  entry: SnapshotEntry,
  { snapshots, workDir, clock, binaries, signal, onProgress }: ProofParts,
  fetchFor: typeof fetchForRestoreTest,
): Promise<Attempt> {
  const file = join(workDir, 'content');
  const begunMs = clock.nowMs();
  try {
    await rm(file, { force: true });
    const progress = onProgress === undefined ? {} : { onProgress };
    const request = { to: file, signal, ...progress };
    const fetch = () => fetchFor(entry, { ...request, snapshots, workDir, binaries });
    const { hasTrailer, hashKv, problem } = await retryOnCorruptDownload(fetch, { signal });
    const fetchedMs = clock.nowMs() - begunMs;
    const proof = { file, hasTrailer, hashKv, binaries, workDir, signal, clock };
    const { proveSnapshot } = await import('./offline/prove-snapshot.ts');
    const { outcome, sentence, keys, revision, servingMs } = await proveSnapshot(proof);
    const rtoMs = servingMs === null ? null : Math.round(fetchedMs + servingMs);
    const changes = problem === null ? {} : { withoutChanges: problem };
    // A wrong hash is final and fails the snapshot too, because a restore would not notice it.
    const isFinal = servingMs !== null || problem !== null;
    return { found: { outcome, sentence, keys, revision, rtoMs, ...changes }, isFinal };
  } catch (problem) {
    signal.throwIfAborted();
    if (isEnvironmentError(problem)) throw problem;
    const nothing = { keys: null, revision: null, rtoMs: null };
    if (isDamage(problem)) {
      return { found: { outcome: 'failed', sentence: problem.message, ...nothing }, isFinal: true };
    }
    const sentence = `The restore test stopped with an error: ${textOf(problem).replace(/\.$/, '')}.`;
    // A bug in e2d must not make a restore skip a snapshot that may be sound.
    return { found: { outcome: 'inconclusive', sentence, ...nothing }, isFinal: false };
  }
}

async function fetchAlone(entry: SnapshotEntry, request: ProofFetch): Promise<ToProve> {
  const { hasTrailer } = await fetchSnapshot(entry, request.snapshots, request);
  return { hasTrailer, hashKv: recordedHashOf(entry), problem: null };
}

function recordedHashOf(entry: SnapshotEntry): LiveHash | null {
  const record = entry.kind === 'e2d' ? entry.record : null;
  return record?.hashKv ? { ...record.hashKv, etcdVersion: record.etcdVersion } : null;
}

type ProofFetch = Omit<PlanFetch, 'backup' | 'binaries'> & Pick<ProofParts, 'binaries'>;

interface ToProve {
  readonly hasTrailer: boolean;
  /** The latest hash of the live keys that was recorded. */
  readonly hashKv: LiveHash | null;
  /** Why the changes after the snapshot could not be included, or null if they were. */
  readonly problem: string | null;
}

/** Builds what a restore would build from this snapshot, and reports any refusal of the planner. */
async function fetchForRestoreTest(entry: SnapshotEntry, request: ProofFetch): Promise<ToProve> {
  if (entry.kind !== 'e2d') return fetchAlone(entry, request);
  const backup = await BackupReader.open(request.snapshots, request);
  const { plan, problem } = await planToTest(entry, backup);
  const binaries = async () => request.binaries;
  const testing = {
    ...request,
    backup,
    binaries,
    isToProve: true,
    reserveBytes: reserveFor(entry),
  };
  try {
    const { hasTrailer, liveHash } = await fetchPlan(plan, testing);
    return { hasTrailer, hashKv: liveHash ?? recordedHashOf(entry), problem };
  } catch (thrown) {
    // A broken change log does not mean that the snapshot is bad.
    if (!(thrown instanceof BrokenChain)) throw thrown;
    await rm(request.to, { force: true });
    return { ...(await fetchAlone(entry, request)), problem: thrown.message };
  }
}
