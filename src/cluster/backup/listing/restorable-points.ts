import { snapshotBlocker } from '../../../../machines/backup/candidates.ts';
import { lineageOfNodes, withoutOtherClusters } from '../../../../machines/backup/graph/copies.ts';
import { graphOf, hasLineage } from '../../../../machines/backup/graph/graph.ts';
import { type History, historiesOfLineage } from '../../../../machines/backup/graph/histories.ts';
import { ownSuccessorOf } from '../../../../machines/backup/graph/lineages.ts';
import { openDispute } from '../../../../machines/backup/graph/open-dispute.ts';
import type { RestoringNodes } from '../../../../machines/backup/graph/owners.ts';
import { hasSnapshot } from '../../../../machines/backup/graph/timeline.ts';
import type { RestorePoint, RestoreRequest } from '../../../../machines/backup/planner/types.ts';
import type { SnapshotEntry } from '../../../../machines/backup/snapshot-entry.ts';
import type { OfferedPoint } from '../../../../machines/backup/snapshot-facts.ts';
import {
  type E2dEntry,
  isE2dEntry,
  takenAtMs,
} from '../../../../machines/backup/snapshot-order.ts';
import { checkedPlan } from '../change-log/follow-plan.ts';
import { nameOfPlan, nameOfPoint } from '../change-log/point-names.ts';
import { anyEtcdVersion, type BackupReader, type RestoreRequester } from './backup-reader.ts';
import { continuedAfter, idOf, lastChangeMs, openHistories } from './continued-histories.ts';

// S28: the restore points that advice names. Each is an answer of the restore planner, which also
// judges the command that follows the advice.

export interface RestorablePoint {
  /** The argument of `e2d restore`, or the value of `e2d recover --source`. */
  readonly name: string;
  readonly entry: SnapshotEntry;
  /** Null for a snapshot of another tool. */
  readonly revision: number | null;
  /** Its branch, if the backup has forked. */
  readonly branch?: string | undefined;
  /** True if it and the point that it was compared with each have writes that the other lacks. */
  readonly isDiverged?: boolean;
}

/** Each point costs a listing, and a cluster that stops every night has hundreds of lineages. */
const maxNamedPoints = 3;

/** Selects the lineage if the backup store has it, and otherwise the only cluster in the store. */
export function restoreTargetFor(
  lineage: string | null,
  { listing }: BackupReader,
  nodes?: RestoringNodes,
): RestoreRequester {
  const isStored = lineage !== null && hasLineage(listing.entries, lineage);
  return {
    lineages: isStored ? [lineage] : [],
    isLineageCertain: isStored,
    etcdVersion: anyEtcdVersion,
    ...(nodes && { nodes }),
  };
}

/**
 * Returns the point that loses least of the requester's cluster, or null if nothing can be
 * restored. If the lineage is ambiguous, a cluster that had one of `clientUrls` comes first.
 */
export async function bestRestorablePoint(
  backup: BackupReader,
  requester: RestoreRequester,
  clientUrls: readonly string[] = [],
): Promise<RestorablePoint | null> {
  const latest = await pointFor({ kind: 'latest' }, backup, requester);
  if (latest !== null) return latest;
  const all = backup.listing.entries;
  const entries = withoutOtherClusters(all, ownLineageIn(all, requester) ?? '');
  const { lineages } = requester;
  for (const history of await historiesLatestFirst(entries, backup, { lineages, clientUrls })) {
    const end = await endOf(history, backup, requester);
    if (end !== null) return end;
  }
  const entry = entries.find(
    (snapshot) =>
      !isE2dEntry(snapshot) &&
      !requester.unusable?.has(snapshot.id) &&
      snapshotBlocker(snapshot, backup.requester(requester)) === null,
  );
  return entry === undefined ? null : { name: entry.id, entry, revision: null };
}

/** Returns the point for a node's remedies to name, or null if `latest` works or nothing does. */
export async function pointInsteadOfLatest(
  backup: BackupReader,
  requester: RestoreRequester,
): Promise<OfferedPoint | null> {
  const works = async (candidate: RestoreRequester) =>
    (await backup.plan({ kind: 'latest' }, candidate)).kind === 'plan';
  // `e2d restore` knows only the node's lineage, and not the snapshot that the node saw last.
  const [own] = requester.lineages;
  const lineage = own === undefined ? null : ownSuccessorOf(backup.listing.entries, own);
  const command = restoreTargetFor(lineage, backup, requester.nodes);
  if ((await works(requester)) && (await works(command))) return null;
  const point = await bestRestorablePoint(backup, requester);
  return point && { ...toOfferedPoint(point), ...(await choiceFor(requester, backup)) };
}

async function choiceFor(
  requester: RestoreRequester,
  backup: BackupReader,
): Promise<Pick<OfferedPoint, 'choice'>> {
  const latest = await backup.plan({ kind: 'latest' }, requester);
  if (latest.kind === 'plan' || latest.reason !== 'forked' || !latest.unreachable) return {};
  return { choice: { why: latest.unreachable.why, names: latest.nearest.map(nameOfPoint) } };
}

export function toOfferedPoint(point: RestorablePoint): OfferedPoint {
  const members = isE2dEntry(point.entry) ? point.entry.record.members : [];
  return { name: point.name, peerUrls: members.flatMap(({ peerUrls }) => peerUrls) };
}

/**
 * S15: returns the restorable points with writes that `chosen` lacks, the latest first. They are in
 * its own history, in one that followed it, in an earlier one that continued after the restore that
 * left it, or in another cluster's that was backed up later.
 */
export async function newerRestorablePoints(
  chosen: Pick<RestorablePoint, 'entry' | 'revision' | 'branch'>,
  backup: BackupReader,
  requester: RestoreRequester,
): Promise<readonly RestorablePoint[]> {
  const { entry } = chosen;
  const all = backup.listing.entries;
  // S33: only the requester's cluster and the chosen point's cluster can lose writes.
  const sides = [ownLineageIn(all, requester), isE2dEntry(entry) ? entry.record.lineage : null];
  const kept = sides.flatMap((side) =>
    side === null ? [] : [new Set(withoutOtherClusters(all, side))],
  );
  const entries = all.filter(
    (snapshot) => kept.length === 0 || kept.some((side) => side.has(snapshot)),
  );
  const { lineages } = requester;
  const relationOf = relationTo(chosen, { entries, lineages }, backup);
  const points: RestorablePoint[] = [];
  for (const history of await historiesLatestFirst(entries, backup, { lineages, clientUrls: [] })) {
    if (points.length >= maxNamedPoints) break;
    const relation = await relationOf(history);
    if (relation === null) continue;
    for (const end of await pointsFor({ kind: 'latest', from: idOf(history) }, backup, requester)) {
      if (end.isForked && hasSnapshot(history, entry) && !(await liesBefore(chosen, end, backup)))
        points.push({ ...end, isDiverged: true });
      else if ((end.revision ?? 0) > relation.sharedUpTo)
        points.push(relation.isDiverged ? { ...end, isDiverged: true } : end);
    }
  }
  return points;
}

/** Tells whether a point of a forked history is on the branch that leads to `end`. */
async function liesBefore(
  { entry, revision, branch }: Pick<RestorablePoint, 'entry' | 'revision' | 'branch'>,
  end: RestorablePoint,
  backup: BackupReader,
): Promise<boolean> {
  const from = end.branch === undefined ? end.entry.id : entry.id;
  const request = { kind: 'revision', revision: revision ?? 0, from, branch: end.branch } as const;
  const plan = await backup.plan(request, restoreTargetFor(null, backup));
  return plan.kind === 'plan' && plan.entry.id === entry.id && (!branch || plan.branch === branch);
}

interface Relation {
  /** The chosen point lacks the history's writes after this revision. */
  readonly sharedUpTo: number;
  readonly isDiverged: boolean;
}

/** Returns a function that compares a history with `chosen`. It returns null to omit one. */
function relationTo(
  { entry, revision }: Pick<RestorablePoint, 'entry' | 'revision'>,
  { entries, lineages }: { entries: readonly SnapshotEntry[]; lineages: readonly string[] },
  backup: BackupReader,
): (history: History) => Promise<Relation | null> {
  const hasChosen = ({ snapshots }: History) => snapshots.some(({ id }) => id === entry.id);
  const lived = isE2dEntry(entry) ? historiesOfLineage(entries, entry.record.lineage) : [];
  const own = lived.find(hasChosen);
  const past = lived.slice(Math.max(0, lived.findIndex(hasChosen)));
  const earlier = new Set(past.map(idOf));
  const open = openHistories(entries);
  const disputed = own && openDispute(entries, own.lineage)?.before;
  return async (history) => {
    if (hasChosen(history)) return { sharedUpTo: revision ?? 0, isDiverged: false };
    if (earlier.has(idOf(history))) {
      // S38: after skipped writes, the same revision number can stand for other writes.
      if (disputed && hasSnapshot(history, disputed)) return { sharedUpTo: 0, isDiverged: true };
      const after = await continuedAfter(history, { line: past, open }, backup);
      return after === null ? null : { sharedUpTo: after, isDiverged: true };
    }
    const line = historiesOfLineage(entries, history.lineage);
    if (own !== undefined && line.some(hasChosen)) {
      const after = await continuedAfter(own, { line, open }, backup);
      return { sharedUpTo: 0, isDiverged: after !== null && (revision ?? 0) > after };
    }
    const isNamed =
      lineages.includes(history.lineage) ||
      history.snapshots.some((snapshot) => takenAtMs(snapshot) > takenAtMs(entry));
    if (!isNamed && !open.has(idOf(history))) return null;
    const ownMs = own === undefined ? takenAtMs(entry) : await lastChangeMs(own, backup);
    const isLater = (await lastChangeMs(history, backup)) > ownMs;
    return isNamed || isLater ? { sharedUpTo: 0, isDiverged: !isLater } : null;
  };
}

/** Returns the stored lineage that the requester remembers, or else the one that it matches. */
export function ownLineageIn(
  entries: readonly SnapshotEntry[],
  { lineages, lastSeen, nodes }: RestoreRequester,
): string | null {
  const remembered = [...lineages, ...(lastSeen ? [lastSeen.lineage] : [])];
  return (
    remembered.find((lineage) => hasLineage(entries, lineage)) ?? lineageOfNodes(entries, nodes)
  );
}

/** Describes a point for a message: `revision 25 of lineage L`. */
export function describePoint({ entry, revision }: RestorablePoint): string {
  return isE2dEntry(entry)
    ? `revision ${revision} of lineage ${entry.record.lineage}`
    : `snapshot ${entry.id}`;
}

/** Returns the newest restorable point of a history, or null if it has none. */
function endOf(history: History, backup: BackupReader, requester: RestoreRequester) {
  return pointFor({ kind: 'latest', from: idOf(history) }, backup, requester);
}

/** Returns the point that the planner restores for a request, or offers instead. */
async function pointFor(
  request: RestoreRequest,
  backup: BackupReader,
  requester: RestoreRequester,
): Promise<RestorablePoint | null> {
  return (await pointsFor(request, backup, requester))[0] ?? null;
}

/** Like `pointFor`, followed by the unverified end or the ends of other branches (S35). */
async function pointsFor(
  request: RestoreRequest,
  backup: BackupReader,
  requester: RestoreRequester,
): Promise<readonly (RestorablePoint & { readonly isForked?: true })[]> {
  const seeker = { ...requester, mayFallBack: true };
  const outcome = await checkedPlan(backup, { request, seeker });
  const named = (point: RestorePoint) => ({ ...point, name: nameOfPoint(point) });
  const forked = (point: RestorablePoint) => ({ ...point, isForked: true }) as const;
  if (outcome.kind === 'plan') {
    const { entry, revision, branch, rivals } = outcome;
    const point = { name: nameOfPlan(outcome), entry, revision, branch };
    return rivals === undefined ? [point] : [point, ...rivals.map(named)].map(forked);
  }
  const points = outcome.nearest.map(named);
  if (outcome.reason === 'forked') return points.map(forked);
  return outcome.reason === 'unverified' ? points : points.slice(0, 1);
}

/**
 * Lists all histories, each before those that it followed. Of unrelated clusters, the requester's
 * own comes first, and then the one with the last stored change.
 */
async function historiesLatestFirst(
  entries: readonly SnapshotEntry[],
  backup: BackupReader,
  { lineages, clientUrls }: { lineages: readonly string[]; clientUrls: readonly string[] },
): Promise<readonly History[]> {
  const lines = [...graphOf(entries).lineages.keys()].map((lineage) =>
    historiesOfLineage(entries, lineage),
  );
  const open = openHistories(entries);
  const before = lines.flatMap((line) => line.slice(1).map(idOf));
  const followed = new Set(before.filter((id) => !open.has(id)));
  const hasOwnAddress = ({ record }: E2dEntry) =>
    record.members.some((member) => member.clientUrls.some((url) => clientUrls.includes(url)));
  const ranked = [];
  for (const line of lines) {
    const [last] = line;
    const newest = last?.snapshots[0];
    if (last === undefined || newest === undefined || followed.has(newest.id)) continue;
    const isRemembered = line.some(({ lineage }) => lineages.includes(lineage));
    const kinship = 2 * Number(isRemembered) + Number(hasOwnAddress(newest));
    ranked.push({ line, kinship, atMs: await lastChangeMs(last, backup) });
  }
  ranked.sort((a, b) => b.kinship - a.kinship || b.atMs - a.atMs);
  return [
    ...new Map(
      ranked.flatMap(({ line }) => line).map((history) => [idOf(history), history]),
    ).values(),
  ];
}
