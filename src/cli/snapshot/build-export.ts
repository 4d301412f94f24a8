import { createHash } from 'node:crypto';
import { appendFile, rename, rm, stat } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import type { StoredRevisions } from '../../../machines/backup/highest-revision.ts';
import type { RestorePlan } from '../../../machines/backup/planner/types.ts';
import {
  type ExportedPoint,
  type RevisionBump,
  revisionBumpFor,
} from '../../../machines/backup/revision-bump.ts';
import type { SnapshotEntry } from '../../../machines/backup/snapshot-entry.ts';
import type { EtcdBinaries } from '../../adapters/etcd/binaries/etcd-binaries.ts';
import { InvalidDatabase } from '../../adapters/etcd/data-dir/bolt-tree.ts';
import {
  type DatabaseAlarm,
  hasAlarm,
  readDatabaseAlarms,
} from '../../adapters/etcd/data-dir/database-alarms.ts';
import { readDatabaseEnd } from '../../adapters/etcd/data-dir/database-end.ts';
import { E2dError, textOf } from '../../base/errors/e2d-error.ts';
import { readReusingBuffers } from '../../base/files/read-reusing-buffers.ts';
import { syncDirectory, syncFile } from '../../base/files/sync-directory.ts';
import { nameOfPlan } from '../../cluster/backup/change-log/point-names.ts';
import { countKeys } from '../../cluster/backup/digests/scan-database.ts';
import { readStoredRevisions } from '../../cluster/backup/listing/latest-logs.ts';
import {
  contentBytesOf,
  requireSpaceForFile,
  restoreSpaceForEntry,
} from '../../cluster/backup/snapshots/disk-space.ts';
import {
  type FetchedPlan,
  type FetchPlanRequest,
  fetchPlan,
  throwAsDamage,
} from '../../cluster/restore/fetch-plan.ts';
import { prepareExport } from '../../cluster/restore/offline/prepare-export.ts';
import { refuseNewerSnapshot } from '../../cluster/restore/refuse-newer.ts';
import { traced } from '../../cluster/restore/traced.ts';
import type { Invocation } from '../command.ts';
import { formatSize } from '../output/amounts.ts';
import { commandFlag, isOn } from '../own-flags.ts';
import { makeExportDirectory } from './export-directory.ts';
import { etcdMinorOf, locateEtcdFor } from './locate-etcd.ts';
import { printWarnings } from './session.ts';

export interface BuildRequest extends Omit<FetchPlanRequest, 'binaries' | 'workDir'> {
  readonly invocation: Invocation;
  readonly onDefragment: (doneBytes: number, totalBytes: number) => void;
  /** Chooses the revision of the file, in place of `--bump-revision`. */
  readonly bump?: (point: ExportedPoint, stored: StoredRevisions) => RevisionBump;
  /** Leaves the old member list out of a rebuilt file. */
  readonly clearsMembers?: boolean;
}

export interface BuiltFile
  extends Partial<RevisionBump>,
    Pick<FetchedPlan, 'hasTrailer' | 'verifiedRevision'> {
  /** Null if the database is damaged. */
  readonly keys: number | null;
  readonly sizeBytes: number;
  readonly sha256: string;
}

/** Builds the file for a plan. It appears only when it is complete and verified. */
export async function buildExport(plan: RestorePlan, request: BuildRequest): Promise<BuiltFile> {
  const throwUnwritable = (cause: unknown): never => {
    throw new E2dError(`Cannot write ${request.to}: ${textOf(cause)}.`, {
      code: 'E2D_OUTPUT_FILE',
      remedy: 'Use a file in an existing, writable directory.',
      cause,
    });
  };
  const bytes = needsRebuild(plan, request)
    ? restoreSpaceForEntry(plan.entry, { withChanges: plan.ranges.length > 0 })
    : contentBytesOf(plan.entry);
  await requireSpaceForFile(request.to, bytes, 'the export');
  const workDir = await makeExportDirectory(request.to).catch(throwUnwritable);
  try {
    const file = join(workDir, 'content');
    const syncs: Promise<void>[] = [];
    // The disk can write the file while the cores verify it. A failed write is reported only once,
    // so the result of every sync counts.
    const onVerify = () => {
      const syncing = syncFile(file);
      syncing.catch(() => undefined);
      syncs.push(syncing);
    };
    const built = await build(plan, { ...request, to: file, workDir, onVerify });
    await Promise.all([...syncs, syncFile(file)]).catch(throwUnwritable);
    await rename(file, request.to).catch(throwUnwritable);
    await syncDirectory(dirname(request.to)).catch(throwUnwritable);
    return built;
  } finally {
    await rm(workDir, { recursive: true, force: true });
  }
}

type BuildContext = BuildRequest & Pick<FetchPlanRequest, 'workDir'>;

async function build(plan: RestorePlan, context: BuildContext): Promise<BuiltFile> {
  const { entry } = plan;
  const { invocation, to: file, signal } = context;
  const isRebuilt = needsRebuild(plan, context);
  let stored: DatabaseState = { sizeBytes: 0, alarms: [] };
  const lastRevision = plan.ranges.at(-1)?.last;
  let bump =
    lastRevision === undefined ? null : await bumpAt({ entry, revision: lastRevision }, context);
  const fetched = await fetchPlan(plan, {
    ...context,
    asExport: { bumpTo: bump?.revision, clearsMembers: context.clearsMembers },
    isScratch: true,
    skipsVerification: isOn('skip-verification', invocation),
    binaries: () => etcdFor(entry, context),
    onSnapshot: async () => {
      stored = await readDatabaseState(file);
    },
  });
  printWarnings(fetched.warnings, invocation);
  if (isRebuilt && !fetched.isExport)
    bump = await prepare(plan, fetched, context).catch(throwAsDamage);
  const built = isRebuilt ? await readDatabaseState(file) : null;
  printWarnings(exportWarnings({ entry, stored, built }), invocation);
  const { sha256, hasTrailer, verifiedRevision, keys = await countKeys(file, signal) } = fetched;
  // A snapshot that is exported as it is keeps its bytes, even without etcd's SHA-256.
  if (!isRebuilt && (hasTrailer || nameOfPlan(plan) === entry.id))
    return { sizeBytes: (await stat(file)).size, sha256, hasTrailer, verifiedRevision, keys };
  const sealed = await seal(file, signal);
  return { ...sealed, ...bump, hasTrailer: true, verifiedRevision, keys };
}

function needsRebuild(plan: RestorePlan, request: BuildRequest): boolean {
  return plan.ranges.length > 0 || bumpOf(request) !== undefined;
}

function bumpOf({ bump, invocation }: BuildRequest): BuildRequest['bump'] {
  const amount = commandFlag('bump-revision', invocation) as number | undefined;
  return amount === undefined ? bump : (point, stored) => revisionBumpFor(point, amount, stored);
}

async function bumpAt(point: ExportedPoint, request: BuildRequest): Promise<RevisionBump | null> {
  return bumpOf(request)?.(point, await readStoredRevisions(request.backup)) ?? null;
}

async function prepare(
  { entry }: RestorePlan,
  { verifiedRevision, verifiedDigest }: FetchedPlan,
  context: BuildContext,
): Promise<RevisionBump | null> {
  const { to: file, workDir, signal } = context;
  const { size } = await stat(file);
  await requireSpaceForFile(file, size);
  const point = { entry, revision: (await readDatabaseEnd(file)).revision };
  const bump = await bumpAt(point, context);
  const onProgress = (share: number) => context.onDefragment(share * size, size);
  onProgress(0);
  const binaries = () => etcdFor(entry, context);
  const digest = verifiedRevision === point.revision ? verifiedDigest : undefined;
  const bumpTo = bump?.revision;
  const preparing = prepareExport({
    clearsMembers: context.clearsMembers,
    file,
    workDir,
    binaries,
    bumpTo,
    digest,
    onProgress,
    signal,
  });
  await traced('defragmentation', preparing);
  return bump;
}

/** Only a storage version that e2d does not know needs etcd. */
async function etcdFor(entry: SnapshotEntry, context: BuildContext): Promise<EtcdBinaries> {
  const binaries = await locateEtcdFor(context.invocation, context.signal, etcdMinorOf(entry));
  refuseNewerSnapshot(entry, binaries);
  return binaries;
}

/** Appends the SHA-256 that etcd's own snapshots end with. Some restore tools require it. */
async function seal(path: string, signal: AbortSignal) {
  const hash = createHash('sha256');
  for await (const chunk of readReusingBuffers(path)) {
    signal.throwIfAborted();
    hash.update(chunk);
  }
  const trailer = hash.copy().digest();
  await appendFile(path, trailer);
  const { size } = await stat(path);
  return { sizeBytes: size, sha256: hash.update(trailer).digest('hex') };
}

/** The facts about a database file that decide whether a restored cluster accepts writes. */
interface DatabaseState {
  readonly sizeBytes: number;
  readonly alarms: readonly Pick<DatabaseAlarm, 'alarm'>[];
}

interface ExportedFile {
  readonly entry: SnapshotEntry;
  /** The snapshot as it was taken. */
  readonly stored: DatabaseState;
  /** Null if the file is the snapshot itself. */
  readonly built: DatabaseState | null;
}

const defaultQuotaBytes = 2 * 2 ** 30;
/** A database can grow well past a small quota before etcd notices, so this is cautious. */
const fullRatio = 1 / 3;

/** An operator can still download a damaged snapshot, to salvage it with other tools. */
async function readDatabaseState(path: string): Promise<DatabaseState> {
  const alarms = await readDatabaseAlarms(path).catch((error: unknown) => {
    if (error instanceof InvalidDatabase) return [];
    throw error;
  });
  return { sizeBytes: (await stat(path)).size, alarms };
}

/** Says why a cluster that is restored from an exported file may refuse writes. */
function exportWarnings(file: ExportedFile): string[] {
  const { stored, built } = file;
  const result = built ?? stored;
  const names = (['NOSPACE', 'CORRUPT'] as const).filter((name) => hasAlarm(result.alarms, name));
  const warnings = names.map(
    (name) =>
      `The file has etcd's ${name} alarm, so the restored cluster will refuse writes. ` +
      (built === null
        ? 'Add --bump-revision to get a defragmented file without alarms.'
        : 'Run "etcdctl alarm disarm" after the restore.'),
  );
  if (hasAlarm(stored.alarms, 'CORRUPT')) {
    warnings.push(
      'etcd had found its members inconsistent when the snapshot was taken, so the data may be ' +
        'wrong. Prefer an earlier snapshot.',
    );
  }
  const quota = exceededQuota(file);
  if (quota === null) return warnings;
  return [
    ...warnings,
    `The database has ${formatSize(result.sizeBytes)}, which ${quota}. Start the restored etcd ` +
      'with a higher --quota-backend-bytes, or it can refuse writes.',
  ];
}

/** A snapshot records the quota only if it was set with `e2d cluster set`. */
function exceededQuota({ entry, stored, built }: ExportedFile): string | null {
  const { sizeBytes } = built ?? stored;
  const flags = entry.kind === 'e2d' ? entry.record.settings?.flags : undefined;
  const quotaBytes = Number(flags?.['quota-backend-bytes'] ?? 0);
  if (quotaBytes > 0 && sizeBytes >= quotaBytes)
    return `exceeds the cluster's quota of ${formatSize(quotaBytes)}`;
  if (
    built !== null &&
    hasAlarm(stored.alarms, 'NOSPACE') &&
    sizeBytes > fullRatio * stored.sizeBytes
  )
    return `may exceed the quota, because etcd was full at ${formatSize(stored.sizeBytes)}`;
  if (quotaBytes <= 0 && sizeBytes >= defaultQuotaBytes)
    return `exceeds etcd's default quota of ${formatSize(defaultQuotaBytes)}`;
  return null;
}
