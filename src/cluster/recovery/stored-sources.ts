import { candidatesFor } from '../../../machines/backup/candidates.ts';
import { needsNewerEtcd } from '../../../machines/backup/defects.ts';
import { isListedAsEncrypted } from '../../../machines/backup/encryption.ts';
import { hasLineage, snapshotsOf } from '../../../machines/backup/graph/graph.ts';
import { lineagesSince } from '../../../machines/backup/graph/lineages.ts';
import { undoneHistoryWarnings } from '../../../machines/backup/graph/rollbacks.ts';
import type { Refusal, RestorePlan, RestorePoint } from '../../../machines/backup/planner/types.ts';
import type { SnapshotEntry } from '../../../machines/backup/snapshot-entry.ts';
import { parseRestorePointName } from '../../../machines/backup/snapshot-id.ts';
import { isE2dEntry } from '../../../machines/backup/snapshot-order.ts';
import { revisionReached } from '../../../machines/backup/stored-lineage.ts';
import { latestVerdicts } from '../../../machines/backup/verdict-records.ts';
import type { Identity } from '../../../machines/facts.ts';
import { lineageOfNode } from '../../../machines/lifecycle/ancestry.ts';
import { joinWithAnd } from '../../../machines/phrases.ts';
import { newerEtcdRemedy, type RestoreSource } from '../../../machines/preflight/restore.ts';
import type { StoredSource } from '../../../machines/recovery/rank-sources.ts';
import { shellQuote } from '../../../machines/shell-quote.ts';
import type { StatusReport } from '../../../machines/status-report.ts';
import { E2dError } from '../../base/errors/e2d-error.ts';
import { say } from '../../base/errors/say.ts';
import { checkedPlan, refusalToError } from '../backup/change-log/follow-plan.ts';
import { nameOfPoint, parseRestoreRequest } from '../backup/change-log/point-names.ts';
import type { BackupReader } from '../backup/listing/backup-reader.ts';
import { findEntry } from '../backup/listing/find.ts';
import type { Listing } from '../backup/listing/read-catalogue.ts';
import { type RestorablePoint, restoreTargetFor } from '../backup/listing/restorable-points.ts';
import { unnamedBackupError } from '../backup/listing/unencrypted-backups.ts';
import {
  type BestPoint,
  backupSource,
  laterChangesWarnings,
  newestListedRevision,
  ownBestPointFor,
  pointsGivenUp,
  previewPlan,
} from './restore-point.ts';

/** The stored snapshots as recovery sources. Unusable ones include the reason. */
export interface StoredSources {
  readonly snapshots: readonly StoredSource[];
  readonly latest: LatestLineage;
  /** The latest revision of the latest lineage, according to the backup store. */
  readonly reached: number;
  /** Why the backup store was not read, or null if it was. */
  readonly problem: string | null;
  /** Why `latest` is refused. If set, a snapshot is used only if the operator names it. */
  readonly refusal?: E2dError;
  /** The parent of the node's lineage. Absent if unknown. */
  readonly parentLineage?: string | undefined;
  /** The point that loses least, of any lineage. Absent if the planner finds none. */
  readonly bestPoint?: BestPoint | undefined;
  /** The newer restorable points that the named snapshot gives up. */
  readonly givenUp?: readonly RestorablePoint[];
  /** S38: the members that the backup has found damaged. */
  readonly damagedNames?: readonly string[];
  readonly warnings?: readonly string[];
  /** Finds a snapshot by its id or an id prefix. Throws `E2D_SNAPSHOT_UNKNOWN`. */
  readonly find: (text: string) => StoredSource;
  /** Describes a snapshot that is listed or found, for the preflight. */
  readonly sourceOf: (id: string) => RestoreSource;
}

interface SourceSearch {
  /** The cluster as the node knows it. */
  readonly cluster: StatusReport['cluster'];
  /** The parent of the node's lineage. Absent if unknown. */
  readonly parentLineage?: string | undefined;
  /** The etcd version on this machine, or null while it is unknown. */
  readonly etcdVersion: string | null;
  /** Wall time. */
  readonly nowMs: number;
}

export interface RecoveryQuery {
  readonly report: StatusReport;
  /** The node's identity, or null if it cannot be read. */
  readonly identity: Identity | null;
  /** The source that the operator named: `this-node` or a restore point. */
  readonly named: string | null;
  /** Wall time. */
  readonly nowMs: number;
}

/** S34: like `allSources`, but with encryption on, only encrypted backups can be proposed. */
export async function plannedSources(
  backup: BackupReader,
  query: RecoveryQuery,
): Promise<StoredSources> {
  const all = await allSources(backup, query);
  if (!backup.requiresEncryption || backup.listing.entries.every(isListedAsEncrypted)) return all;
  const encrypted = await backup.encryptedOnly();
  const trusted = await allSources(encrypted, { ...query, named: null });
  const kept = new Set(encrypted.listing.entries.map(({ id }) => id));
  // A forged ordinal must not rule out the encrypted snapshots.
  const excluded = all.snapshots
    .filter(({ id }) => !kept.has(parseRestorePointName(id).id))
    .map((source) => ({ ...source, ordinal: 0, obstacle: 'it is not encrypted' }));
  return {
    ...trusted,
    ...all,
    snapshots: [...trusted.snapshots, ...excluded],
    bestPoint: trusted.bestPoint,
    ...(query.named === null && { sourceOf: trusted.sourceOf }),
  };
}

/**
 * Lists the snapshots as recovery sources, and plans the restore from the named one. The snapshot
 * that `latest` starts from is listed at the revision that its change log reaches.
 */
async function allSources(backup: BackupReader, query: RecoveryQuery): Promise<StoredSources> {
  const { report, named, nowMs } = query;
  const { cluster, etcd } = report;
  const parentLineage = parentLineageOf(query, backup.listing.entries);
  const search = { cluster, parentLineage, etcdVersion: etcd.version, nowMs };
  const { lineage } = latestLineage(cluster, backup.listing.entries);
  const isStored = lineage === null || hasLineage(backup.listing.entries, lineage);
  const requester = restoreTargetFor(isStored ? lineage : (parentLineage ?? lineage), backup);
  const planOf = (name: string, etcdVersion = requester.etcdVersion) =>
    checkedPlan(backup, {
      request: parseRestoreRequest(name, backup.listing.entries),
      seeker: { ...requester, etcdVersion },
    });
  const unnamedError = (name: string, outcome: RestorePlan | Refusal) => {
    const request = parseRestoreRequest(name, backup.listing.entries);
    return unnamedBackupError(outcome, backup, { command: 'recover', request, seeker: requester });
  };
  const latest = await planOf('latest', etcd.version ?? undefined);
  const [nearest] = latest.kind === 'refusal' ? latest.nearest : [];
  const best = nearest === undefined ? latest : await planOf(nameOfPoint(nearest));
  const unplanned =
    latest.kind === 'refusal' && nearest ? refusalToError(latest, sourceFlagWording) : undefined;
  const unnamed = await unnamedError('latest', latest);
  const refusal = unnamed ?? unplanned;
  const { shown } = best.kind === 'plan' ? await previewPlan(best, backup) : { shown: null };
  const sources = sourcesWith({ plan: best, shown }, backup, search);
  const listedUpTo = refusal ? newestListedRevision(lineage ?? '', backup) : 0;
  const bestPoint = await ownBestPointFor(report, backup, parentLineage ?? null);
  const damagedNames = damagedNamesIn(backup.listing, report);
  const found = {
    ...sources,
    damagedNames,
    parentLineage,
    reached: Math.max(sources.reached, listedUpTo),
    bestPoint: bestPoint ?? undefined,
    warnings: [
      ...[unplanned, unnamed].flatMap((error) => error?.message ?? []),
      ...newerEtcdWarnings(bestPoint, etcd.version),
      ...damagedNames.map(damageWarning),
    ],
  };
  if (named === null || named === 'this-node') return { ...found, ...(refusal && { refusal }) };
  const plan = named === 'latest' ? latest : await planOf(named);
  if (plan.kind === 'refusal') {
    const find = () => {
      throw refusalToError(plan, sourceFlagWording);
    };
    return { ...found, find };
  }
  const error = await unnamedError(named, plan);
  if (error) throw error;
  const { shown: chosen } = await previewPlan(plan, backup);
  const { find, sourceOf } = sourcesWith({ plan, shown: chosen }, backup, search);
  return {
    ...found,
    find: () => find(chosen.id),
    sourceOf,
    warnings: [
      ...found.warnings,
      ...plan.warnings,
      ...undoneHistoryWarnings(plan.entry, backup.listing.entries),
      ...(await laterChangesWarnings(plan, backup)),
    ],
    givenUp: await pointsGivenUp(plan, backup, report),
  };
}

function damageWarning(name: string): string {
  return `The data of ${name} is damaged (rule S38). A cluster that is rebuilt from it keeps the damage.`;
}

/** Without quorum, a node may not know the members. The newest snapshot also lists them. */
function damagedNamesIn({ entries, verdicts = [] }: Listing, report: StatusReport): string[] {
  const { cluster, etcd, members } = report;
  const stored = snapshotsOf(entries, cluster.lineage ?? '')[0]?.record.members ?? [];
  return latestVerdicts(verdicts)
    .filter(
      ({ kind, clusterId }) => ['differs', 'damaged'].includes(kind) && clusterId === cluster.id,
    )
    .flatMap(({ memberId }) => {
      const known = etcd.membersInData ?? (members.length > 0 ? members : stored);
      return known.find(({ id }) => id === memberId)?.name ?? [];
    });
}

/** A cluster that was lost before it recorded its lineage knows its parent only from its plan. */
function parentLineageOf(
  { identity, report }: RecoveryQuery,
  entries: readonly SnapshotEntry[],
): string | undefined {
  if (identity === null || lineageOfNode(identity) !== report.cluster.lineage) return undefined;
  if (identity.lineage !== null) return identity.parentLineage;
  const plan = identity.plan?.plan;
  const origin = entries.filter(isE2dEntry).find(({ id }) => id === plan?.snapshot?.id);
  return origin?.record.lineage ?? plan?.snapshot?.replaces;
}

/** Lists the snapshots, with the plan's snapshot as it will be after the replay. */
function sourcesWith(
  { plan, shown }: { readonly plan: RestorePlan | Refusal; readonly shown: SnapshotEntry | null },
  backup: BackupReader,
  search: SourceSearch,
): StoredSources {
  const { listing } = backup;
  const { keyIds } = backup.requester(restoreTargetFor(null, backup));
  if (plan.kind !== 'plan' || shown === null) return sourcesOf(listing, search, keyIds);
  const entries = listing.entries.map((entry) => (entry.id === plan.entry.id ? shown : entry));
  const sources = sourcesOf({ ...listing, entries }, search, keyIds);
  const sourceOf = (id: string) =>
    id === shown.id ? backupSource(shown, plan.ranges) : sources.sourceOf(id);
  return { ...sources, sourceOf };
}

const sourceFlagWording = {
  optionFor: (point: RestorePoint) => `--source ${shellQuote(nameOfPoint(point))}`,
};

export function withoutStore(problem: string, query: RecoveryQuery): StoredSources {
  const find = (text: string) => {
    throw new E2dError(`Cannot look up snapshot "${text}": ${problem}.`, {
      code: 'E2D_SNAPSHOT_UNKNOWN',
      remedy:
        "Pass the nodes' --snapshot-backup-url, and check that this command can read that " +
        'backup store.',
    });
  };
  const latest = latestLineage(query.report.cluster, []);
  const parentLineage = parentLineageOf(query, []);
  const damagedNames = lastKnownDamage(query.report);
  const known = { latest, parentLineage, damagedNames, warnings: damagedNames.map(damageWarning) };
  return { ...known, snapshots: [], reached: 0, problem, find, sourceOf: find };
}

/** S38: what the node remembers from its last listing, and what the other nodes announce. */
function lastKnownDamage({ snapshots, peers, cluster }: StatusReport): string[] {
  const announced = peers.filter((peer) => peer.isDamaged && peer.clusterId === cluster.id);
  const listed = snapshots?.health?.damagedMembers ?? [];
  return [...new Set([...listed, ...announced.map(({ name }) => name)])];
}

export function sourcesOf(
  { entries, unknown }: Pick<Listing, 'entries' | 'unknown'>,
  { cluster, parentLineage, etcdVersion, nowMs }: SourceSearch,
  keyIds: readonly string[],
): StoredSources {
  const latest = latestLineage(cluster, entries);
  const lineage = latest.lineage ?? '';
  // A lineage without its own snapshots falls back to those of its parent.
  const stored = entries.some((entry) => isInLineage(lineage, entry))
    ? lineage
    : (parentLineage ?? lineage);
  const passedOver = new Map(
    etcdVersion === null
      ? []
      : candidatesFor({ entries, unknown, lineage: stored, etcdVersion, keyIds }).passedOver.map(
          ({ id, sentence }) => [id, sentence] as const,
        ),
  );
  const source = (entry: SnapshotEntry): StoredSource => ({
    ...recordedFacts(entry),
    id: entry.id,
    ageMs: Math.max(0, nowMs - Date.parse(entry.takenAt)),
    storedBytes: entry.storedBytes,
    ...(isE2dEntry(entry) && { contentBytes: entry.record.content.sizeBytes }),
    // An operator may choose a snapshot of another lineage. The output shows its lineage.
    obstacle: isInLineage(stored, entry) ? (passedOver.get(entry.id) ?? null) : null,
    neededEtcd: neededEtcdOf(entry, etcdVersion),
  });
  return {
    snapshots: entries.map(source),
    latest,
    reached: revisionReached({ entries, unknown }, lineage),
    problem: null,
    find: (text) => source(findEntry(entries, text)),
    sourceOf: (id) => backupSource(findEntry(entries, id)),
  };
}

function neededEtcdOf(entry: SnapshotEntry, installed: string | null): string | undefined {
  if (entry.kind === 'single' || !needsNewerEtcd(entry, installed ?? '')) return undefined;
  return (entry.kind === 'e2d' ? entry.record : entry).etcdVersion;
}

/** S15: the ranking leaves out what this node's etcd cannot read, although it may lose least. */
function newerEtcdWarnings(point: BestPoint | null, installed: string | null): readonly string[] {
  const version = point === null ? undefined : neededEtcdOf(point.entry, installed);
  if (point === null || version === undefined) return [];
  return [
    say`Backup ${point.name} may be more complete than the usable sources, but needs etcd ${version}. ${newerEtcdRemedy(version)}`,
  ];
}

function recordedFacts(
  entry: SnapshotEntry,
): Pick<StoredSource, 'lineage' | 'revision' | 'raftTerm' | 'raftIndex' | 'ordinal' | 'proof'> {
  if (entry.kind !== 'e2d') {
    const unrecorded = { lineage: null, revision: null, raftTerm: null, raftIndex: null };
    return { ...unrecorded, ordinal: 0, proof: 'none' };
  }
  const { lineage, revision, raftTerm, raftIndex, ordinal } = entry.record;
  return { lineage, revision, raftTerm, raftIndex, ordinal, proof: entry.proof?.outcome ?? 'none' };
}

function isInLineage(lineage: string, entry: SnapshotEntry): boolean {
  return entry.kind === 'e2d' && entry.record.lineage === lineage;
}

/**
 * The cluster's latest lineage, with a message for the operator. The message is null if this node's
 * data belongs to that lineage.
 */
export type LatestLineage =
  | { readonly lineage: string; readonly sentence: string | null }
  /** The latest lineage cannot be determined, so no source is proposed automatically. */
  | { readonly lineage: null; readonly sentence: string };

/**
 * S15: finds the latest lineage. An old disk that was reattached knows only an earlier one, so the
 * machine, the peers and the backup store are consulted too.
 */
export function latestLineage(
  { lineage: own, successor }: StatusReport['cluster'],
  entries: readonly SnapshotEntry[],
): LatestLineage {
  const known = successor?.lineage ?? own ?? '';
  const hasLeftLineage = successor !== null && successor.lineage === null;
  const since = lineagesSince(entries, known).filter((name) => !hasLeftLineage || name !== own);
  const [latest, ...others] = since;
  if (latest === undefined) {
    const message =
      "This node's data is outdated: the machine later belonged to cluster " +
      `${successor?.clusterId}, which has no data on this node or in the backup store.`;
    return { lineage: null, sentence: message };
  }
  if (others.length > 0) {
    const message =
      `Cannot tell which of the lineages ${joinWithAnd(since)} is the latest: one continues ` +
      'from the other, but may be only a copy of the cluster.';
    return { lineage: null, sentence: message };
  }
  if (latest === own) return { lineage: latest, sentence: null };
  const message =
    `This node's data is outdated: the cluster later continued as lineage ${latest}, whose ` +
    'writes take precedence.';
  return { lineage: latest, sentence: message };
}
