import { createHash } from 'node:crypto';
import { rm } from 'node:fs/promises';
import type {
  StoredRevision,
  WriteTimeRange,
} from '../../../machines/backup/change-log-segments.ts';
import type { ChangeRange, RestorePlan } from '../../../machines/backup/planner/types.ts';
import type { EtcdBinaries } from '../../adapters/etcd/binaries/etcd-binaries.ts';
import { InvalidDatabase } from '../../adapters/etcd/data-dir/bolt-tree.ts';
import { readDatabaseEnd } from '../../adapters/etcd/data-dir/database-end.ts';
import { corruptError } from '../../base/errors/format-errors.ts';
import { SnapshotTooNewError } from '../backup/change-log/follow-plan.ts';
import { DamagedSegmentError } from '../backup/change-log/segments/change-log-errors.ts';
import { DigestError } from '../backup/digests/digest-error.ts';
import { KeyChanges, type KeyDigests } from '../backup/digests/key-digests.ts';
import { digestsOfFile } from '../backup/digests/scan-database.ts';
import { UnencryptedBackupError } from '../backup/formats/unencrypted-errors.ts';
import type { UnpackedSnapshot } from '../backup/formats/unpack-snapshot.ts';
import type { BackupReader } from '../backup/listing/backup-reader.ts';
import type { OpenSnapshots } from '../backup/open-snapshots.ts';
import { type FetchRequest, fetchSnapshot } from '../backup/snapshots/fetch-snapshot.ts';
import { type DigestCheck, digestCheckFor } from './digest-check.ts';
import type { BuiltStatus, ExportChanges } from './offline/replay.ts';
import { replayChanges } from './offline/replay-changes.ts';
import { refuseNewerSnapshot } from './refuse-newer.ts';
import { traced } from './traced.ts';

/** How many of a plan's revisions have been replayed. */
export interface ReplayProgress {
  readonly done: number;
  readonly total: number;
}

export interface FetchPlanRequest extends FetchRequest {
  readonly snapshots: OpenSnapshots;
  readonly backup: BackupReader;
  /** Called only to replay changes onto a storage version that e2d does not know. */
  readonly binaries: () => Promise<EtcdBinaries>;
  /** An existing directory with space for twice the database. */
  readonly workDir: string;
  /** The first call follows the download, and has `done: 0`. Not called without changes. */
  readonly onReplay?: (progress: ReplayProgress) => void;
  readonly onVerify?: () => void;
  /** Called while the file holds only the snapshot. */
  readonly onSnapshot?: () => Promise<void>;
  /** Only for a database that is merely analyzed, or on an operator's explicit request. */
  readonly skipsVerification?: boolean;
  /** The bytes to leave free for others who write to the same disk. */
  readonly reserveBytes?: number;
  /** Lets the replay write an export, which saves `prepareExport`. See `isExport`. */
  readonly asExport?: ExportChanges | undefined;
}

export type RestoreProgressCallbacks = Required<Pick<FetchPlanRequest, 'onProgress' | 'onReplay'>> &
  Pick<FetchPlanRequest, 'onVerify'>;

export interface FetchedPlan {
  /** When the last replayed change was written; null if none was replayed. */
  readonly seen: WriteTimeRange | null;
  /** S35: the revision at which the keys matched etcd's digest. Null if there was none. */
  readonly verifiedRevision: number | null;
  /** The digest at that revision. */
  readonly verifiedDigest?: string | undefined;
  /** The number of keys in the file. Absent if no digest was compared: see `countKeys`. */
  readonly keys?: number | undefined;
  /** The snapshot's hash, combined with that of the changes. Every node gets the same. */
  readonly sha256: string;
  /** Absent unless the builder wrote the file. */
  readonly built?: BuiltStatus;
  /** Set if the replay has followed `asExport`. That needs a digest of the last revision. */
  readonly isExport?: true;
  /** True if the file ends with etcd's own SHA-256. */
  readonly hasTrailer: boolean;
  readonly warnings: readonly string[];
}

/** The steps that need a real database. */
const databaseSteps = { fetchSnapshot, readDatabaseEnd, replayChanges, digestsOfFile };

/**
 * Writes the database that a plan describes to a file, and verifies it (S35). Only that file and
 * the work directory change. After a failure, the file must not be used.
 */
export async function fetchPlan(
  plan: RestorePlan,
  request: FetchPlanRequest,
  steps = databaseSteps,
): Promise<FetchedPlan> {
  const { entry, revision, ranges, isPinned } = plan;
  await rm(request.to, { force: true });
  const unpacked = await traced('download', steps.fetchSnapshot(entry, request.snapshots, request));
  const { contentSha256, hasTrailer } = unpacked;
  if (request.requiresEncryption) refuseUnencryptedLog(plan, request.backup);
  await request.onSnapshot?.();
  const snapshotOnly = { seen: null, sha256: contentSha256, hasTrailer, warnings: [] };
  if (!request.skipsVerification) refuseRemovedDigests(plan, unpacked);
  const hasDigests = entry.kind === 'e2d' && entry.record.digests !== undefined;
  if (!hasDigests && ranges.length === 0 && !isPinned)
    return { ...snapshotOnly, verifiedRevision: null };
  const { revision: fileRevision } = await steps.readDatabaseEnd(request.to).catch(throwAsDamage);
  if (isPinned && fileRevision > (revision ?? Infinity))
    throw new SnapshotTooNewError(fileRevision);
  const check = request.skipsVerification ? null : await checkFor(plan, request, fileRevision);
  const verified = { verifiedRevision: check?.revision ?? null, verifiedDigest: check?.digest };
  // The last scan is always of the finished file.
  let keys: number | undefined;
  const scan = async (from: number) => {
    request.onVerify?.();
    const scanning = steps.digestsOfFile(request.to, { from, signal: request.signal });
    const scanned = await traced('verification', scanning).catch(throwAsDamage);
    keys = scanned.keyCount;
    return scanned;
  };
  const afterReplay = check?.revision === fileRevision ? null : check;
  const carried = afterReplay === null ? await check?.compare(scan) : undefined;
  if (ranges.length === 0 || revision === null || fileRevision >= revision)
    return { ...snapshotOnly, ...verified, keys };
  const onRevision = (reached: number) =>
    request.onReplay?.({ done: reached - fileRevision, total: revision - fileRevision });
  onRevision(fileRevision);
  const keepFrom = afterReplay?.revision ?? Infinity;
  const binaries = async () => {
    const found = await request.binaries();
    refuseNewerSnapshot(entry, found);
    return found;
  };
  const replayRequest = { ...request, binaries, hasTrailer, onRevision, keepFrom, carried };
  const asExport = keepFrom === revision ? request.asExport : undefined;
  const replaying = replay(plan, { ...replayRequest, asExport }, steps);
  const { digest, ...replayed } = await traced('replay', replaying);
  const sha256 = createHash('sha256')
    .update(`${contentSha256} ${revision} ${digest}`)
    .digest('hex');
  const result = { ...replayed, sha256, hasTrailer: false, ...verified };
  if (asExport !== undefined && replayed.built !== undefined) {
    const isIntact = (await scan(revision)).at(asExport.bumpTo ?? revision) === check?.digest;
    if (isIntact) return { ...result, keys, isExport: true };
    // S28: only a file with its history shows up to which revision the backup is intact.
    return fetchPlan(plan, { ...request, asExport: undefined }, steps);
  }
  await afterReplay?.compare(scan);
  // S35: only the snapshot has a stored digest, and the file was rewritten since that comparison.
  if (carried && (await scan(revision)).at(revision) !== carried.at(revision)) {
    const what = `its keys at revision ${revision} do not match the snapshot and its changes`;
    throw new DigestError({ plan, what, lastGoodRevision: fileRevision });
  }
  return { ...result, keys };
}

/** S34: a plan can continue an encrypted snapshot with the change log of another one. */
function refuseUnencryptedLog({ ranges }: RestorePlan, backup: BackupReader): void {
  const id = backup.unencryptedLogIn(ranges);
  if (id !== null) throw new UnencryptedBackupError(`The change log of snapshot ${id}`);
}

/** A record that names another key, or none, could hold digests that anyone has written. */
function refuseRemovedDigests(
  plan: RestorePlan,
  { hasDigests, encryptionKeyId }: UnpackedSnapshot,
) {
  if (!hasDigests || plan.entry.kind !== 'e2d') return;
  const { record } = plan.entry;
  if (record.digests !== undefined && record.encryptionKeyId === encryptionKeyId) return;
  const what = "the snapshot's encrypted digests were removed from its e2d.json";
  throw new DigestError({ plan, what, lastGoodRevision: null });
}

async function checkFor(
  plan: RestorePlan,
  { backup, signal }: FetchPlanRequest,
  fileRevision: number,
): Promise<DigestCheck | null> {
  try {
    return await digestCheckFor(plan, backup, fileRevision);
  } catch (error) {
    signal.throwIfAborted();
    // S28: the search starts at the end, but the advice depends on the first damaged segment.
    if (error instanceof DamagedSegmentError)
      for await (const _ of backup.runsOfChanges(plan.ranges)) signal.throwIfAborted();
    throw error;
  }
}

export function throwAsDamage(error: unknown): never {
  throw error instanceof InvalidDatabase ? corruptError(error.message, error) : error;
}

async function replay(
  { entry, ranges }: RestorePlan,
  request: FetchPlanRequest & {
    readonly hasTrailer: boolean;
    /** The revision that must stay readable. */
    readonly keepFrom: number;
    /** The digests of the snapshot, which follow the changes. */
    readonly carried: KeyDigests | undefined;
    readonly onRevision: (revision: number) => void;
  },
  steps: typeof databaseSteps,
) {
  const { to: file, backup, workDir, binaries, signal, keepFrom } = request;
  const digests = new Map<ChangeRange, string>();
  const warnings: string[] = [];
  const last: { seen: WriteTimeRange | null; built?: BuiltStatus } = { seen: null };
  async function* changes(): AsyncGenerator<readonly StoredRevision[]> {
    const onDigest = (range: ChangeRange, digest: string) => digests.set(range, digest);
    for await (const run of backup.runsOfChanges(ranges, { onDigest })) {
      last.seen = run.at(-1)?.seen ?? last.seen;
      if (request.carried) carry(request.carried, run);
      yield run;
    }
  }
  const reachedRevision = await steps.replayChanges({
    file,
    changes: changes(),
    workDir,
    binaries,
    signal,
    reserveBytes: request.reserveBytes ?? 0,
    etcdVersion: entry.kind === 'e2d' ? entry.record.etcdVersion : undefined,
    // Otherwise the database would grow by a day of changes, and might exceed etcd's quota.
    forgetBefore: () => keepFrom,
    asExport: request.asExport,
    // The download has already checked the SHA-256 at the end of the database.
    integrity: request.hasTrailer ? 'known' : 'pages',
    onWarning: (message) => warnings.push(message),
    onProgress: request.onRevision,
    onBuilt: (status) => {
      last.built = status;
    },
  });
  const targetRevision = ranges.at(-1)?.last;
  if (reachedRevision !== targetRevision)
    throw new Error(
      `S26: the replay ended at revision ${reachedRevision}, not at ${targetRevision}.`,
    );
  return { ...last, warnings, digest: [...digests.values()].join(' ') };
}

function carry(digests: KeyDigests, run: readonly StoredRevision[]): void {
  const changes = new KeyChanges();
  for (const { revision, events } of run) for (const event of events) changes.add(revision, event);
  digests.apply(changes);
  digests.forgetBefore(digests.revision);
}
