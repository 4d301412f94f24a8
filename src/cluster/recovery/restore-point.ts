import { hasLineage } from '../../../machines/backup/graph/graph.ts';
import type { RestoringNodes } from '../../../machines/backup/graph/owners.ts';
import { lineagesLeadingTo } from '../../../machines/backup/graph/succession.ts';
import { withoutDiverged } from '../../../machines/backup/planner/doubts.ts';
import { newestIn } from '../../../machines/backup/planner/runs.ts';
import type { RestorePlan } from '../../../machines/backup/planner/types.ts';
import type { SnapshotEntry } from '../../../machines/backup/snapshot-entry.ts';
import { largest } from '../../../machines/plain-data.ts';
import type { RestoreSource } from '../../../machines/preflight/restore.ts';
import type { StatusReport } from '../../../machines/status-report.ts';
import { endOfHistory, pointArgument } from '../../../machines/suggested-command.ts';
import { nameOfPlan } from '../backup/change-log/point-names.ts';
import {
  anyEtcdVersion,
  type BackupReader,
  type RestoreRequester,
} from '../backup/listing/backup-reader.ts';
import {
  bestRestorablePoint,
  newerRestorablePoints,
  type RestorablePoint,
} from '../backup/listing/restorable-points.ts';
import { restoreSpaceForEntry } from '../backup/snapshots/disk-space.ts';

// What a restore and a recovery both need to know about a point in the backup.

export interface BestPoint extends RestorablePoint {
  /** The names of the points in diverged histories, whose writes this one lacks. */
  readonly rivals: readonly string[];
}

/** Returns the point in the backup that loses least of a node's cluster, or null. */
export async function bestPointFor(
  report: StatusReport,
  backup: BackupReader,
): Promise<BestPoint | null> {
  const requester = requesterOf(report, backup);
  const best = await bestRestorablePoint(backup, requester, clientUrlsIn(report));
  if (best === null) return null;
  const others = await newerRestorablePoints(best, backup, requester);
  return { ...best, rivals: others.filter((point) => point.isDiverged).map(({ name }) => name) };
}

/**
 * S6: like `bestPointFor`, but null if that point may be another cluster's, because it shares
 * neither a history nor an address with the node.
 */
export async function ownBestPointFor(
  report: StatusReport,
  backup: BackupReader,
  parentLineage: string | null,
): Promise<BestPoint | null> {
  const best = await bestPointFor(report, backup);
  if (best?.entry.kind !== 'e2d') return best;
  const { lineage, members } = best.entry.record;
  const leadsTo = (earlier: string, later: string) =>
    lineagesLeadingTo(backup.listing.entries, later).some(({ name }) => name === earlier);
  const known = [report.cluster.lineage, report.cluster.successor?.lineage, parentLineage];
  const sharesHistory = known.some(
    (own) => own && (leadsTo(own, lineage) || leadsTo(lineage, own)),
  );
  const urls = clientUrlsIn(report);
  const sharesAddress = members.some(({ clientUrls }) =>
    clientUrls.some((url) => urls.includes(url)),
  );
  return sharesHistory || sharesAddress ? best : null;
}

function clientUrlsIn({ etcd, peers }: StatusReport): readonly string[] {
  return [etcd, ...peers].map(({ clientUrl }) => clientUrl);
}

/** S15: returns the newer restorable points that a plan gives up. */
export function pointsGivenUp(
  { entry, revision, branch }: RestorePlan,
  backup: BackupReader,
  report: StatusReport | null,
): Promise<readonly RestorablePoint[]> {
  const stored = entry.kind === 'e2d' ? entry.record.revision : null;
  const chosen = { entry, revision: revision ?? stored, branch };
  return newerRestorablePoints(chosen, backup, requesterOf(report, backup));
}

/** The node's lineage is not certain, because the cluster may have continued without that node. */
function requesterOf(report: StatusReport | null, { listing }: BackupReader): RestoreRequester {
  const lineages = [report?.cluster.successor?.lineage, report?.cluster.lineage].filter(
    (name): name is string => typeof name === 'string' && hasLineage(listing.entries, name),
  );
  const nodes = report === null ? undefined : nodesIn(report);
  // S15: a backup that needs a newer etcd still has its writes. The preflight checks the version.
  return { lineages, etcdVersion: anyEtcdVersion, nodes };
}

/** S33: describes a node and its live peers. An earlier release does not report enough for that. */
export function nodesIn({ node, peers }: StatusReport): RestoringNodes | undefined {
  if (node.peerUrl === undefined) return undefined;
  const alive = peers.filter(({ liveness }) => liveness === 'alive');
  const peerUrls = [node.peerUrl, ...alive.map(({ peerUrl }) => peerUrl)];
  const names = [node, ...alive].map(({ name }) => name);
  return { gossipLabel: node.gossipLabel ?? null, peerUrls, names };
}

/** A bare ID restores the snapshot without later changes, which an operator may not expect. */
export async function laterChangesWarnings(
  { entry, revision }: RestorePlan,
  backup: BackupReader,
): Promise<readonly string[]> {
  if (revision !== null || entry.kind !== 'e2d') return [];
  const newest = newestIn(withoutDiverged(await backup.logOf(entry)));
  if (newest <= entry.record.revision) return [];
  return [
    `The backup store has later changes, up to revision ${newest}, that this snapshot does not ` +
      `include. To include them, pass ${pointArgument(endOfHistory(entry.id))}.`,
  ];
}

interface PlanPreview {
  /** The snapshot as it will be after the replay, under a name that pins that state. */
  readonly shown: SnapshotEntry;
  /** When the last replayed change was written; absent if there is none. */
  readonly changedAtMs?: number;
}

export async function previewPlan(plan: RestorePlan, backup: BackupReader): Promise<PlanPreview> {
  const { entry, revision, ranges } = plan;
  if (entry.kind !== 'e2d' || revision === null) return { shown: entry };
  const shown = { ...entry, id: nameOfPlan(plan), record: { ...entry.record, revision } };
  const range = ranges.at(-1);
  if (range === undefined) return { shown };
  // A segment's name has the time of its last revision. Any segment that ends at this revision with
  // the same running hash (`mark`) gives that time, even one that the plan does not use.
  const { mark } = range.chain.points.find((point) => point.revision === revision) ?? {};
  const listed = backup.contents.logs.get(range.snapshotId)?.listed ?? [];
  const copies = listed.filter(({ after }) => after === mark);
  const ending = [...range.chain.segments, ...copies].find(({ last }) => last === revision);
  let changedAtMs = ending?.seenMs ?? 0;
  const toRead = changedAtMs === 0 ? [{ ...range, first: revision }] : [];
  for await (const { seen } of backup.changes(toRead)) changedAtMs = seen.toMs;
  return { shown, changedAtMs };
}

/** Returns the newest revision in the change logs of a lineage that have been listed. */
export function newestListedRevision(lineage: string, { contents }: BackupReader): number {
  const logs = [...contents.logs.values()].filter(({ start }) => start.lineage === lineage);
  return largest(logs.map(newestIn));
}

/** Describes a snapshot, and any change log `ranges` to replay on it, for the preflight. */
export function backupSource(
  entry: SnapshotEntry,
  ranges: RestorePlan['ranges'] = [],
): RestoreSource {
  const version =
    entry.kind === 'e2d'
      ? entry.record.etcdVersion
      : entry.kind === 'single'
        ? ''
        : entry.etcdVersion;
  return {
    name: `Snapshot ${entry.id}`,
    neededBytes: restoreSpaceForEntry(entry, { withChanges: ranges.length > 0 }),
    etcdVersion: /^\d+\.\d+/.test(version) ? version : null,
  };
}
