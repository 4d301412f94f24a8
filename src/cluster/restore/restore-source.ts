import { createHash } from 'node:crypto';
import { createReadStream } from 'node:fs';
import { stat } from 'node:fs/promises';
import { join } from 'node:path';
import type { WriteTimeRange } from '../../../machines/backup/change-log-segments.ts';
import { undoneHistoryWarnings } from '../../../machines/backup/graph/rollbacks.ts';
import type { RestorePlan } from '../../../machines/backup/planner/types.ts';
import type { PinnedSnapshot } from '../../../machines/facts.ts';
import type { EtcdBinaries } from '../../adapters/etcd/binaries/etcd-binaries.ts';
import { readDatabaseEnd } from '../../adapters/etcd/data-dir/database-end.ts';
import { textOf } from '../../base/errors/e2d-error.ts';
import { type Query, runWithPlan } from '../backup/change-log/follow-plan.ts';
import { peekDatabaseBytes } from '../backup/formats/peek-size.ts';
import type { SnapshotKey } from '../backup/formats/snapshot-key.ts';
import { unpackSnapshot } from '../backup/formats/unpack-snapshot.ts';
import type { BackupReader } from '../backup/listing/backup-reader.ts';
import type { OpenSnapshots } from '../backup/open-snapshots.ts';
import { restoreSpaceForEntry } from '../backup/snapshots/disk-space.ts';
import { type FetchPlanRequest, fetchPlan, type RestoreProgressCallbacks } from './fetch-plan.ts';
import type { BuiltStatus } from './offline/replay.ts';
import type { SnapshotStatus } from './offline/snapshot-tool.ts';
import { collectSurvivingData } from './offline/surviving-data.ts';
import { unreadableFileError } from './offline/tool-failure.ts';
import type { SnapshotFacts } from './receipt.ts';
import { refuseNewerSnapshot } from './refuse-newer.ts';
import type { ClusterPeer } from './restore-peers.ts';

/** Where the data comes from: the backup store, or a file. */
export type ManualRestoreSource =
  | {
      readonly kind: 'store';
      readonly snapshots: OpenSnapshots;
      readonly backup: BackupReader;
      readonly query: Query;
      readonly plan: RestorePlan;
    }
  /** A file in any format that e2d reads. With `isMember`, it is a member's directory instead. */
  | {
      readonly kind: 'file';
      readonly path: string;
      readonly keys: readonly SnapshotKey[];
      readonly isMember?: boolean;
    };

interface FetchSourceRequest
  extends RestoreProgressCallbacks,
    Pick<FetchPlanRequest, 'to' | 'workDir' | 'signal'> {
  readonly binaries: EtcdBinaries;
}

interface FetchedSource {
  /** The source, with the plan that was carried out. */
  readonly source: ManualRestoreSource;
  readonly sha256: string;
  readonly changesUpTo: WriteTimeRange | null;
  readonly built?: BuiltStatus | undefined;
  readonly verifiedRevision: number | null;
  readonly keys?: number | undefined;
  readonly warnings: readonly string[];
}

/** Returns the disk space that a restore from a source needs. */
export async function restoreSpaceBytes(source: ManualRestoreSource): Promise<number> {
  if (source.kind === 'store') {
    return restoreSpaceForEntry(source.plan.entry, { withChanges: source.plan.ranges.length > 0 });
  }
  const path = source.isMember ? databaseOf(source.path) : source.path;
  const found = await stat(path).catch((cause) => {
    throw unreadableFileError(source.path, textOf(cause), cause);
  });
  // A pipe can be read only once.
  const databaseBytes = found.isFile() ? await peekDatabaseBytes(path, source.keys) : null;
  return 2 * Math.max(found.size, databaseBytes ?? 0);
}

/** Writes the database of a source to a file, and checks it. */
export async function fetchRestoreSource(
  source: ManualRestoreSource,
  request: FetchSourceRequest,
): Promise<FetchedSource> {
  const scratch = { ...request, isScratch: true };
  if (source.kind === 'file' && source.isMember) {
    const sha256 = await fetchMember(source.path, request);
    return { source, sha256, changesUpTo: null, verifiedRevision: null, warnings: [] };
  }
  if (source.kind === 'file') {
    // The original e2d overwrote longer snapshots with shorter ones without truncating the file.
    const options = {
      ...scratch,
      from: source.path,
      keys: source.keys,
      trailing: 'ignore' as const,
    };
    const content = createReadStream(source.path, { highWaterMark: 2 ** 20 });
    const { contentSha256: sha256 } = await unpackSnapshot(content, options);
    return { source, sha256, changesUpTo: null, verifiedRevision: null, warnings: [] };
  }
  const { snapshots, backup, query } = source;
  return runWithPlan(backup, query, async (plan) => {
    refuseNewerSnapshot(plan.entry, request.binaries);
    const binaries = async () => request.binaries;
    const fetched = await fetchPlan(plan, { ...scratch, snapshots, backup, binaries });
    const undone = undoneHistoryWarnings(plan.entry, backup.listing.entries);
    const warnings = [...plan.warnings, ...undone, ...fetched.warnings];
    return {
      source: { ...source, plan },
      sha256: fetched.sha256,
      changesUpTo: fetched.seen,
      built: fetched.built,
      verifiedRevision: fetched.verifiedRevision,
      keys: fetched.keys,
      warnings,
    };
  });
}

export const databaseOf = (member: string): string => join(member, 'snap', 'db');

/** Builds a database from a member's files, and returns a hash that is the same on every node. */
async function fetchMember(member: string, request: FetchSourceRequest): Promise<string> {
  const { to: file, signal } = request;
  await collectSurvivingData({ ...request, member, file });
  // Applying the WAL gives the same keys on every node, but not the same bytes.
  const hash = createHash('sha256');
  for await (const chunk of createReadStream(databaseOf(member), { signal })) hash.update(chunk);
  return hash.update(` ${(await readDatabaseEnd(file)).revision}`).digest('hex');
}

/** Returns the members listed in the snapshot's record, or null if it has no record. */
export function recordedMembers(source: ManualRestoreSource): readonly ClusterPeer[] | null {
  const entry = source.kind === 'store' ? source.plan.entry : null;
  return entry?.kind === 'e2d' ? entry.record.members : null;
}

export function snapshotFactsOf(
  source: ManualRestoreSource,
  { id, sha256, revision }: PinnedSnapshot,
  { keys: rows, sizeBytes }: Pick<SnapshotStatus, 'keys' | 'sizeBytes'>,
): SnapshotFacts {
  const facts = { id, sha256, revision, rows, sizeBytes };
  if (source.kind === 'file') {
    return { ...facts, takenAt: null, lineage: null, etcdVersion: null, members: [] };
  }
  const { entry } = source.plan;
  if (entry.kind !== 'e2d') {
    const etcdVersion = entry.kind === 'etcd-manager' ? entry.etcdVersion : null;
    return { ...facts, takenAt: entry.takenAt, lineage: null, etcdVersion, members: [] };
  }
  const { lineage, etcdVersion, members, takenAt } = entry.record;
  return { ...facts, takenAt, lineage, etcdVersion, members: members.map(({ name }) => name) };
}
