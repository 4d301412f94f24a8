import { createHash } from 'node:crypto';
import { createReadStream } from 'node:fs';
import { appendFile, mkdtemp, rename, rm, stat } from 'node:fs/promises';
import { dirname, join, resolve } from 'node:path';
import type { RestorePlan } from '../../../machines/backup/planner/types.ts';
import type { SnapshotEntry } from '../../../machines/backup/snapshot-entry.ts';
import { parseRestorePointName, utcSeconds } from '../../../machines/backup/snapshot-id.ts';
import { shellQuote } from '../../../machines/shell-quote.ts';
import type { EtcdBinaries } from '../../adapters/etcd/binaries/etcd-binaries.ts';
import { E2dError, textOf } from '../../base/errors/e2d-error.ts';
import { runWithPlan } from '../../cluster/backup/change-log/follow-plan.ts';
import { nameOfPlan } from '../../cluster/backup/change-log/point-names.ts';
import type { BackupReader } from '../../cluster/backup/listing/backup-reader.ts';
import { findEntry } from '../../cluster/backup/listing/find.ts';
import { restoreTargetFor } from '../../cluster/backup/listing/restorable-points.ts';
import { type FetchRequest, fetchSnapshot } from '../../cluster/backup/snapshots/fetch-snapshot.ts';
import { fetchStored } from '../../cluster/backup/snapshots/fetch-stored.ts';
import { laterChangesWarnings, previewPlan } from '../../cluster/recovery/restore-point.ts';
import { contentBytesOf, requireSpaceForFile } from '../../cluster/restore/disk-space.ts';
import { fetchPlan, type RestoreProgressCallbacks } from '../../cluster/restore/fetch-plan.ts';
import type { Invocation } from '../command.ts';
import { formatAge, formatSize } from '../output/amounts.ts';
import { byteProgress } from '../output/byte-progress.ts';
import { commandFlag, isOn, usageError } from '../own-flags.ts';
import { requestOf } from '../restore/restore-point.ts';
import { chosenLineage, readBackup } from './backup-history.ts';
import { locateEtcdFor } from './locate-etcd.ts';
import { pointInTimeOf } from './point-in-time.ts';
import { inStore, printWarnings, type StoreSession } from './session.ts';

type GetRequest = FetchRequest & RestoreProgressCallbacks;

export async function run(invocation: Invocation): Promise<number> {
  const output = commandFlag('output', invocation) as string | undefined;
  if (output === undefined) {
    throw usageError('--output FILE is required.', invocation);
  }
  return inStore(invocation, async (session) => {
    const { terminal } = invocation;
    const path = resolve(session.environment.cwd, output);
    const progress = byteProgress(terminal);
    const requestFor = ({ storedBytes: totalBytes }: SnapshotEntry): GetRequest => ({
      to: path,
      signal: session.signal,
      onProgress: (doneBytes) => progress.show({ what: 'Fetching', doneBytes, totalBytes }),
      onReplay: progress.showReplay,
    });
    const backup = await readBackup(session, invocation);
    const context = {
      ...session,
      invocation,
      backup,
      lineage: await chosenLineage(invocation, session, backup),
      requestFor,
    };
    const get = isOn('as-stored', invocation) ? getStored : getPlanned;
    const { id, point, ...written } = await get(context).finally(() => progress.end());
    if (isOn('json', invocation)) {
      terminal.out(`${JSON.stringify({ id, path, ...written }, null, 2)}\n`);
      return 0;
    }
    terminal.out(
      `Saved snapshot ${id} to ${path}\n  ${point}\n` +
        `  ${formatSize(written.sizeBytes)}, SHA-256 ${written.sha256}\n` +
        nextStep(path, written),
    );
    return 0;
  });
}

interface Written {
  /** The snapshot's id, or `ID@REVISION`. */
  readonly id: string;
  /** The revision and the age of the data. */
  readonly point: string;
  readonly sizeBytes: number;
  readonly sha256: string;
  /** Null if the bytes are in their stored form. */
  readonly hasTrailer: boolean | null;
}

/**
 * Returns the etcdutl command that restores the file. Snapshots from the original e2d lack etcd's
 * hash, so that check is skipped. Empty if the bytes are in their stored form.
 */
function nextStep(path: string, { hasTrailer }: Pick<Written, 'hasTrailer'>): string {
  if (hasTrailer === null) return '';
  const skip = hasTrailer ? '' : ' --skip-hash-check';
  return `  to restore it: etcdutl snapshot restore ${shellQuote(path)}${skip} --data-dir DIR\n`;
}

/** S24: `latest` is old if the backup has stopped, so the age is always shown. */
function describePoint(entry: SnapshotEntry, changedAtMs?: number): string {
  const revision = entry.kind === 'e2d' ? `revision ${entry.record.revision}, ` : '';
  const atMs = changedAtMs ?? Date.parse(entry.takenAt);
  const event = changedAtMs === undefined ? 'taken' : 'last write';
  return `${revision}${event} ${formatAge(Date.now() - atMs)} ago (${utcSeconds(atMs)})`;
}

async function describePlan(plan: RestorePlan, backup: BackupReader): Promise<string> {
  const { shown, changedAtMs } = await previewPlan(plan, backup);
  return describePoint(shown, changedAtMs);
}

interface GetContext extends StoreSession {
  readonly invocation: Invocation;
  readonly backup: BackupReader;
  readonly lineage: string | null;
  readonly requestFor: (entry: SnapshotEntry) => GetRequest;
}

async function getStored({
  invocation,
  backup,
  lineage,
  snapshots,
  requestFor,
}: GetContext): Promise<Written> {
  const name = invocation.argument ?? '';
  if (pointInTimeOf(invocation) !== null || parseRestorePointName(name).revision !== null) {
    throw usageError(
      '--as-stored downloads only a snapshot, and cannot be used with a time or revision.',
      invocation,
    );
  }
  if (commandFlag('bump-revision', invocation) !== undefined) {
    throw usageError('Pass --as-stored or --bump-revision, not both.', invocation);
  }
  const entry = findEntry(backup.listing.entries, name, lineage);
  const request = requestFor(entry);
  await requireSpaceForFile(request.to, entry.storedBytes);
  const { storedBytes, storedSha256 } = await fetchStored(entry, snapshots, request);
  const point = describePoint(entry);
  return { id: entry.id, point, sizeBytes: storedBytes, sha256: storedSha256, hasTrailer: null };
}

async function getPlanned({
  invocation,
  backup,
  lineage,
  snapshots,
  requestFor,
}: GetContext): Promise<Written> {
  const { argument } = invocation;
  if (argument === undefined && pointInTimeOf(invocation) === null) {
    throw usageError('Pass a snapshot ID, "latest", --to-time or --to-revision.', invocation);
  }
  const query = {
    request: requestOf(invocation, backup),
    seeker: restoreTargetFor(lineage, backup),
  };
  return runWithPlan(backup, query, async (plan) => {
    const request = requestFor(plan.entry);
    await requireSpaceForFile(request.to, contentBytesOf(plan.entry));
    const id = nameOfPlan(plan);
    const point = await describePlan(plan, backup);
    printWarnings(plan.warnings, invocation);
    printWarnings(await laterChangesWarnings(plan, backup), invocation);
    const bumpRevision = commandFlag('bump-revision', invocation) as number | undefined;
    if (id === plan.entry.id && bumpRevision === undefined) {
      const fetched = await fetchSnapshot(plan.entry, snapshots, request);
      const { contentBytes: sizeBytes, contentSha256: sha256, hasTrailer } = fetched;
      return { id, point, sizeBytes, sha256, hasTrailer };
    }
    const binaries = () => locateEtcdFor(invocation, request.signal);
    // Build the file in a temporary directory, so that it appears only when it is complete.
    const workDir = await mkdtemp(join(dirname(request.to), '.e2d-moment-')).catch((cause) => {
      throw new E2dError(`Cannot write ${request.to}: ${textOf(cause)}.`, {
        code: 'E2D_OUTPUT_FILE',
        remedy: 'Use a file in an existing, writable directory.',
        cause,
      });
    });
    try {
      const to = join(workDir, 'content');
      const result = await fetchPlan(plan, {
        ...request,
        to,
        snapshots,
        backup,
        binaries,
        workDir,
      });
      printWarnings(result.warnings, invocation);
      const { signal } = request;
      const { hasTrailer } = result;
      const file =
        bumpRevision === undefined
          ? { path: to, hasTrailer }
          : await bumped(to, {
              bumpRevision,
              hasTrailer,
              workDir,
              binaries: await binaries(),
              signal,
            });
      const written = await seal(file, signal);
      await rename(file.path, request.to);
      return { id, point, ...written };
    } finally {
      await rm(workDir, { recursive: true, force: true });
    }
  });
}

interface DatabaseFile {
  readonly path: string;
  readonly hasTrailer: boolean;
}

interface BumpRequest {
  readonly bumpRevision: number;
  readonly hasTrailer: boolean;
  readonly workDir: string;
  readonly binaries: EtcdBinaries;
  readonly signal: AbortSignal;
}

/** Does what `etcdutl snapshot restore --bump-revision` does, for tools that lack that option. */
async function bumped(
  file: string,
  { hasTrailer, workDir, ...request }: BumpRequest,
): Promise<DatabaseFile> {
  const { restoreScratch } = await import('../../cluster/restore/offline/scratch-etcd.ts');
  const directory = await mkdtemp(join(workDir, 'bumped-'));
  const integrity = hasTrailer ? 'known' : 'pages';
  const path = await restoreScratch({ ...request, file, directory, integrity });
  return { path, hasTrailer: false };
}

/** Appends the SHA-256 that etcd's own snapshots end with. Some restore tools require it. */
async function seal(
  { path, hasTrailer }: DatabaseFile,
  signal: AbortSignal,
): Promise<Omit<Written, 'id' | 'point'>> {
  const hash = createHash('sha256');
  for await (const chunk of createReadStream(path)) {
    signal.throwIfAborted();
    hash.update(chunk);
  }
  if (!hasTrailer) {
    const trailer = hash.copy().digest();
    await appendFile(path, trailer, { flush: true });
    hash.update(trailer);
  }
  const { size } = await stat(path);
  return { sizeBytes: size, sha256: hash.digest('hex'), hasTrailer: true };
}
