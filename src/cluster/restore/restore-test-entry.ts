import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { defectOf, needsNewerEtcd } from '../../../machines/backup/defects.ts';
import { historyOf } from '../../../machines/backup/graph/histories.ts';
import { withoutDiverged, withoutDoubtful } from '../../../machines/backup/planner/doubts.ts';
import { snapshotOnlyPlan } from '../../../machines/backup/planner/latest.ts';
import { newestIn } from '../../../machines/backup/planner/runs.ts';
import type { ChangeRange, RestorePlan } from '../../../machines/backup/planner/types.ts';
import type { SnapshotEntry } from '../../../machines/backup/snapshot-entry.ts';
import { utcSeconds } from '../../../machines/backup/snapshot-id.ts';
import type { E2dEntry } from '../../../machines/backup/snapshot-order.ts';
import type {
  RestoreTestRecord,
  RestoreWork,
  SnapshotRecord,
} from '../../../machines/backup/snapshot-record.ts';
import type { EtcdBinaries } from '../../adapters/etcd/binaries/etcd-binaries.ts';
import { jsonBody } from '../../adapters/object-stores/source.ts';
import { isAlreadyExistsError } from '../../adapters/object-stores/store-error.ts';
import type { Clock } from '../../base/clock/clock.ts';
import { textOf } from '../../base/errors/e2d-error.ts';
import { isEnvironmentError } from '../../base/errors/environment-error.ts';
import { withSteadyWriteback } from '../../base/files/steady-writeback.ts';
import { refusalToError } from '../backup/change-log/follow-plan.ts';
import { BrokenChangeLogError } from '../backup/change-log/segments/change-log-errors.ts';
import { estimateUnpackedBytes } from '../backup/change-log/unpacked-size.ts';
import { DigestError } from '../backup/digests/digest-error.ts';
import { anyEtcdVersion, BackupReader } from '../backup/listing/backup-reader.ts';
import { restoreTestKey } from '../backup/listing/layout.ts';
import { toStoredRestoreTest } from '../backup/listing/snapshot-record.ts';
import type { OpenSnapshots } from '../backup/open-snapshots.ts';
import {
  contentBytesOf,
  replaySpaceBytes,
  requireDiskSpace,
} from '../backup/snapshots/disk-space.ts';
import {
  type FetchPlanRequest,
  fetchPlan,
  type ReplayProgress,
  type RestoreProgressCallbacks,
} from './fetch-plan.ts';
import { testRestore } from './offline/verify-snapshot.ts';
import { refuseNewerSnapshot } from './refuse-newer.ts';
import { isCorruptionError, retryOnCorruptDownload } from './retry-corrupt-download.ts';

export interface RestoreTestDeps extends Partial<RestoreProgressCallbacks> {
  readonly snapshots: OpenSnapshots;
  /** An empty directory, usually on etcd's disk. */
  readonly workDir: string;
  readonly clock: Clock;
  readonly binaries: EtcdBinaries;
  readonly signal: AbortSignal;
}

/** etcd preallocates the current WAL segment and the next one. */
const walBytes = 2 * 64 * 2 ** 20;
const maxOffsetSeconds = 30;

/**
 * Runs a restore test, from the download to a serving etcd, and stores the result with the
 * snapshot. An internal error is a failed test. Rejects only if the environment prevents the test:
 * for example with `E2D_DISK_FULL` before anything is written, or with `E2D_SNAPSHOT_NEWER`.
 */
export async function restoreTestEntry(
  entry: SnapshotEntry,
  deps: RestoreTestDeps,
): Promise<RestoreTestRecord> {
  if (needsNewerEtcd(entry, deps.binaries.version)) refuseNewerSnapshot(entry, deps.binaries);
  await requireRestoreTestSpace(entry, deps.workDir);
  const restoreTest = await withSteadyWriteback(deps.workDir, testWithFallback(entry, deps));
  // The latest result wins, so an inconclusive test must not clear an earlier failure.
  const keepsEarlierFailure = restoreTest.outcome === 'inconclusive' && defectOf(entry) !== null;
  if (entry.kind === 'e2d' && !keepsEarlierFailure)
    await storeRestoreTestResult(entry.id, restoreTest, deps);
  return restoreTest;
}

/** A result's name has a resolution of one second, so another test may have taken it. */
export async function storeRestoreTestResult(
  id: string,
  restoreTest: RestoreTestRecord,
  deps: Pick<RestoreTestDeps, 'snapshots' | 'clock' | 'signal'>,
): Promise<void> {
  const { snapshots, clock, signal } = deps;
  if (snapshots.catalogue.store.past) return;
  const nowMs = clock.wallTime().getTime();
  for (let offsetSeconds = 0; ; offsetSeconds += 1) {
    try {
      const key = restoreTestKey(id, nowMs + offsetSeconds * 1_000);
      await snapshots.catalogue.store.objects.create(
        key,
        jsonBody(toStoredRestoreTest(restoreTest)),
        {
          signal,
        },
      );
      return;
    } catch (error) {
      if (!isAlreadyExistsError(error) || offsetSeconds >= maxOffsetSeconds) throw error;
    }
  }
}

/**
 * S19: a restore test must not fill the live etcd's disk. It reserves enough space for that etcd to
 * rewrite its database, as defragmentation does, and to keep writing its WAL.
 */
function requireRestoreTestSpace(entry: SnapshotEntry, directory: string): Promise<void> {
  return requireDiskSpace({
    directory,
    // The snapshot content, the databases built from it, and the scratch etcd's WAL.
    bytes: replaySpaceBytes(contentBytesOf(entry)),
    reserveBytes: reserveBytesFor(entry),
    operation: 'a restore test',
  });
}

function reserveBytesFor(entry: SnapshotEntry): number {
  return contentBytesOf(entry) + walBytes;
}

/** Tests the snapshot with its changes. If that test cannot finish, tests the snapshot alone. */
async function testWithFallback(
  entry: SnapshotEntry,
  deps: RestoreTestDeps,
): Promise<RestoreTestRecord> {
  const header = {
    version: 1 as const,
    provenAt: utcSeconds(deps.clock.wallTime().getTime()),
    etcdVersion: deps.binaries.version,
  };
  const withChanges = await attempt(entry, deps, fetchForRestoreTest);
  if (withChanges.isFinal) return { ...header, ...withChanges.found };
  const { found } = await attempt(entry, deps, fetchSnapshotOnly);
  if (found.outcome === 'failed') return { ...header, ...found };
  return { ...header, ...found, withoutChanges: withChanges.found.sentence };
}

interface Attempt {
  readonly found: Omit<RestoreTestRecord, 'version' | 'provenAt' | 'etcdVersion'>;
  /** False if the test could not finish, possibly because of the changes or a bug in e2d. */
  readonly isFinal: boolean;
}

/** Rejects only for an error of the environment. */
async function attempt(
  entry: SnapshotEntry,
  { snapshots, workDir, clock, binaries, signal, onProgress, onReplay }: RestoreTestDeps,
  fetchFor: typeof fetchForRestoreTest,
): Promise<Attempt> {
  const file = join(workDir, 'content');
  const startedMs = clock.nowMs();
  try {
    await rm(file, { force: true });
    const progress = { ...(onProgress && { onProgress }), ...(onReplay && { onReplay }) };
    const request = { to: file, isScratch: true, signal, ...progress };
    const backup = await BackupReader.open(snapshots, { signal });
    const fetch = () =>
      fetchFor(entry, { ...request, backup, snapshots, workDir, binaries, clock });
    const fetched = await retryOnCorruptDownload(fetch, { signal });
    const { hasTrailer, verifiedRevision, problem, measured, checkMs = 0 } = fetched;
    const fetchedMs = clock.nowMs() - startedMs - checkMs;
    const restoreTest = { file, hasTrailer, verifiedRevision, binaries, workDir, signal, clock };
    const { outcome, sentence, keys, revision, servingMs } = await testRestore(restoreTest);
    const rtoMs = servingMs === null ? null : Math.round(fetchedMs + servingMs);
    const changes = problem === null ? {} : { withoutChanges: problem };
    const timing = { rtoMs, ...(measured && rtoMs !== null && { measured }) };
    const isFinal = servingMs !== null || problem !== null;
    const verified = { verifiedRevision: outcome === 'proven' ? verifiedRevision : null };
    return {
      found: { outcome, sentence, keys, revision, ...verified, ...timing, ...changes },
      isFinal,
    };
  } catch (problem) {
    signal.throwIfAborted();
    if (isEnvironmentError(problem)) throw problem;
    const emptyResult = { keys: null, revision: null, verifiedRevision: null, rtoMs: null };
    // S35: this is reported as a failure, but must not mark the snapshot as damaged. An automatic
    // restore would then drop its writes without asking, and they could not even be exported.
    if (problem instanceof DigestError) {
      const texts = {
        sentence: 'It does not match its digest either.',
        withoutChanges: problem.message,
      };
      return { found: { outcome: 'inconclusive', ...texts, ...emptyResult }, isFinal: true };
    }
    if (isCorruptionError(problem)) {
      return {
        found: { outcome: 'failed', sentence: problem.message, ...emptyResult },
        isFinal: true,
      };
    }
    const message = `The restore test stopped with an error: ${textOf(problem).replace(/\.$/, '')}.`;
    // A bug in e2d must not make a restore skip a snapshot that may be intact.
    return {
      found: { outcome: 'inconclusive', sentence: message, ...emptyResult },
      isFinal: false,
    };
  }
}

async function fetchSnapshotOnly(
  entry: SnapshotEntry,
  request: RestoreTestFetchRequest,
): Promise<RestoreTestInput> {
  const binaries = async () => request.binaries;
  return { ...(await fetchPlan(snapshotOnlyPlan(entry), { ...request, binaries })), problem: null };
}

type RestoreTestFetchRequest = Omit<FetchPlanRequest, 'binaries'> &
  Pick<RestoreTestDeps, 'binaries' | 'clock'>;

interface RestoreTestInput extends Pick<RestoreTestRecord, 'measured'> {
  readonly hasTrailer: boolean;
  readonly verifiedRevision: number | null;
  /** Why the changes after the snapshot could not be included, or null if they were. */
  readonly problem: string | null;
  /** The time spent on checks that a real restore does not make. */
  readonly checkMs?: number;
}

/** Builds what a restore would build from this snapshot, and reports any refusal of the planner. */
async function fetchForRestoreTest(
  entry: SnapshotEntry,
  request: RestoreTestFetchRequest,
): Promise<RestoreTestInput> {
  if (entry.kind !== 'e2d') return fetchSnapshotOnly(entry, request);
  const { backup, clock } = request;
  const { plan, problem } = await planRestoreTest(entry, backup);
  const binaries = async () => request.binaries;
  let replayStartMs: number | undefined;
  const planRequest = {
    ...request,
    binaries,
    onReplay: (progress: ReplayProgress) => {
      replayStartMs ??= clock.nowMs();
      request.onReplay?.(progress);
    },
    reserveBytes: reserveBytesFor(entry),
  };
  try {
    const { hasTrailer, verifiedRevision } = await fetchPlan(plan, planRequest);
    const endMs = clock.nowMs();
    const replayed = replayStartMs === undefined ? [] : plan.ranges;
    // Every reader falls back to the original segments, so they must be intact too.
    await backup.checkOriginals(replayed);
    const replayMs = Math.round(endMs - (replayStartMs ?? endMs));
    return {
      hasTrailer,
      verifiedRevision,
      problem,
      measured: { ...(await workOf(entry.record, replayed, request)), replayMs, isBuilt: true },
      checkMs: clock.nowMs() - endMs,
    };
  } catch (error) {
    // A broken change log does not mean that the snapshot is bad.
    const isOfChanges = error instanceof DigestError && error.finding.lastGoodRevision !== null;
    if (!isOfChanges && !(error instanceof BrokenChangeLogError)) throw error;
    return { ...(await fetchSnapshotOnly(entry, request)), problem: error.message };
  }
}

async function workOf(
  { stored, content }: SnapshotRecord,
  ranges: readonly ChangeRange[],
  { snapshots: { catalogue, keys }, signal }: RestoreTestFetchRequest,
): Promise<RestoreWork> {
  const segments = ranges.flatMap(({ chain, first, last }) =>
    chain.segments.filter((segment) => segment.last >= first && segment.first <= last),
  );
  const source = { objects: catalogue.store.objects, keys, signal };
  const unpackedBytes = await estimateUnpackedBytes(segments, source);
  return {
    snapshotBytes: stored.sizeBytes,
    revisions: ranges.reduce((sum, { first, last }) => sum + last - first + 1, 0),
    changeBytes: segments.reduce((sum, { storedBytes }) => sum + storedBytes, 0),
    unpacked: { snapshotBytes: content.sizeBytes, changeBytes: unpackedBytes },
  };
}

/**
 * Plans the restore test of a snapshot: the restore of `latest` if that starts from it, and
 * otherwise its own change log. `problem` says why such a restore would be refused.
 */
export async function planRestoreTest(
  entry: E2dEntry,
  backup: BackupReader,
): Promise<{ readonly plan: RestorePlan; readonly problem: string | null }> {
  const { id, record } = entry;
  const requester = { lineages: [], etcdVersion: anyEtcdVersion };
  const latest = await backup.plan({ kind: 'latest', from: id }, requester);
  if (latest.kind === 'plan' && latest.entry.id === id) return { plan: latest, problem: null };
  const log = withoutDoubtful(withoutDiverged(await backup.logOf(entry)));
  const revision = Math.max(record.revision, newestIn(log));
  const ownLogPlan = await backup.plan({ kind: 'revision', revision, from: id }, requester);
  const isNewest = historyOf(entry, backup.listing.entries).snapshots[0]?.id === id;
  const isNearest = latest.kind === 'refusal' && latest.nearest[0]?.entry.id === id;
  const refused = [...(isNewest || isNearest ? [latest] : []), ownLogPlan].find(
    (outcome) => outcome.kind === 'refusal' && outcome.reason === 'gap',
  );
  const startsFromEntry = ownLogPlan.kind === 'plan' && ownLogPlan.entry.id === id;
  return {
    plan: startsFromEntry ? { ...ownLogPlan, isPinned: false } : snapshotOnlyPlan(entry),
    problem: refused?.kind === 'refusal' ? refusalToError(refused).message : null,
  };
}
