import { areClones } from '../../../../machines/backup/graph/clones.ts';
import {
  type ExternalLineage,
  lastActiveMs,
} from '../../../../machines/backup/graph/external-lineages.ts';
import { latestHistoryOf } from '../../../../machines/backup/graph/graph.ts';
import { isOpen, openDispute } from '../../../../machines/backup/graph/open-dispute.ts';
import { lostBefore } from '../../../../machines/backup/graph/open-loss.ts';
import { showsRestore } from '../../../../machines/backup/graph/timeline.ts';
import type { RestorePlan } from '../../../../machines/backup/planner/types.ts';
import {
  type E2dEntry,
  isE2dEntry,
  takenAtMs,
} from '../../../../machines/backup/snapshot-order.ts';
import type { LostCluster, Succession } from '../../../../machines/backup/snapshot-record.ts';
import {
  differsInOneValue,
  type EarlierBackup,
  hasOtherKeys,
  lostClusters,
} from '../../../../machines/backup-only/data-loss.ts';
import type { Bounds } from '../../../adapters/object-stores/object-store.ts';
import { refusalToError } from '../../backup/change-log/follow-plan.ts';
import { contradicts, readLineage } from '../../backup/digests/compare-history.ts';
import type { KeyDigests } from '../../backup/digests/key-digests.ts';
import type { StoredEnd } from '../../backup/digests/stored-end.ts';
import { BackupReader } from '../../backup/listing/backup-reader.ts';
import { listLastLogs } from '../../backup/listing/latest-logs.ts';
import { restoreTargetFor } from '../../backup/listing/restorable-points.ts';
import type { OpenSnapshots } from '../../backup/open-snapshots.ts';
import type { FirstSnapshot, SuccessionVerdict } from '../../backup/snapshots/snapshot-scan.ts';
import { earlierLineages } from './earlier-lineages.ts';
import { CurrentKeys, StoredKeys } from './key-sample.ts';
import type { ReadVersions } from './read-versions.ts';

export interface ComparisonDeps extends Bounds {
  readonly snapshots: OpenSnapshots;
  readonly readVersions: ReadVersions;
  readonly onDownload: (lineage: string) => void;
  /** The comparison continues without that backup, unless this throws. */
  readonly onUnreadable: (error: unknown) => null;
}

interface Context extends ComparisonDeps {
  readonly backup: BackupReader;
  /** Downloads the new snapshot at the first call. Null if it is unreadable. */
  readonly currentKeys: () => Promise<CurrentKeys | null>;
  /** What to compare, if not the end of the backup. */
  readonly point?: { readonly revision: number; readonly from: string } | undefined;
}

const maxReplacedClusters = 16;
/** A snapshot's time is rounded down to the second. */
const secondMs = 1_000;

interface Comparison extends SuccessionVerdict {
  /** `empty` means that the earlier lineage had nothing to lose. */
  readonly data: 'kept' | 'lost' | 'empty';
}

/** S40: compares the first snapshot of a lineage with the backup that came before it. */
export async function compareWithEarlier(
  first: FirstSnapshot,
  deps: ComparisonDeps,
): Promise<SuccessionVerdict> {
  const { snapshots: store, signal } = deps;
  const backup = await BackupReader.open(store, { signal });
  let current: Promise<CurrentKeys | null> | undefined;
  const currentKeys = () => (current ??= readCurrent(first.entry, deps).catch(deps.onUnreadable));
  const context = { ...deps, backup, currentKeys };
  const [last, ...alongside] = await earlierLineages(first.entry.record, backup, { store, signal });
  if (last === undefined) return { succession: {}, isOtherCluster: false };
  const comparison = await compareWith(last, first, context);
  const { dataLoss } = comparison.succession;
  if (comparison.data !== 'lost' || dataLoss === undefined) return comparison;
  const lost = [...dataLoss.lost];
  for (const lineage of alongside) {
    const other = await compareWith(lineage, first, context);
    if (other.data === 'kept') return other;
    // Either may be the lost one. The other is no longer reported once it is backed up again.
    if (other.data === 'lost' && areClones(lineage, last, backup.contents.logs))
      lost.push(...(other.succession.dataLoss?.lost.slice(-1) ?? []));
  }
  return {
    ...comparison,
    succession: { ...comparison.succession, dataLoss: { ...dataLoss, lost } },
  };
}

async function compareWith(
  earlier: ExternalLineage,
  { entry, keys, mayBeDamaged, before }: FirstSnapshot,
  context: Context,
): Promise<Comparison> {
  const { snapshots: store, backup, signal } = context;
  const { record } = entry;
  const now = await readLineage(store, earlier.name, signal);
  const last = await endOf(earlier, { end: now.end, first: entry }, backup);
  const atStart = before?.newest.record.lineage === earlier.name ? before : undefined;
  const { newest, end } = atStart ?? { ...earlier, end: now.end };
  const lastRevision = end?.point.revision ?? last.revision;
  const open = lostBefore(backup.listing.entries, earlier.name);
  const withLost = (lost: readonly LostCluster[]): Succession => ({
    ...replacedBy(entry, earlier, last),
    ...(lost.length > 0 && { dataLoss: { keys: keys?.keyCount ?? null, lost } }),
  });
  const hasOtherPosition = showsRestore(newest, record, { lastRevision });
  // Every history continues that of an empty cluster, so a known loss needs the keys.
  if (open.length === 0 && !hasOtherPosition && keys && end && continues(keys, end))
    return {
      succession: withLost([]),
      isOtherCluster: false,
      data: last.revision > 1 ? 'kept' : 'empty',
    };
  context.onDownload(earlier.name);
  const current = await context.currentKeys();
  const compared: EarlierBackup[] = [];
  for (const cluster of open) compared.push(await compareKeys(cluster, current, context));
  // The snapshot cannot have what a second writer has stored since it began.
  const revision = Math.max(lastRevision, record.revision);
  const point = revision < last.revision ? { revision, from: newest.id } : undefined;
  const ofLast = await compareKeys(last, current, { ...context, point });
  const evidence = {
    last: ofLast,
    lost: compared,
    hasOtherPosition,
    hasOtherDigest: keys !== null && end !== null && contradicts(keys, end),
    mayBeDamaged,
    position: record,
    keyCounts: {
      now: keys?.keyCount ?? null,
      afterLoss: earlier.newest.record.dataLoss?.keys ?? null,
    },
    bumpedTo: current?.bumpedTo ?? 0,
  };
  const lost = lostClusters(evidence);
  // A second writer's lineage can differ without a revert: it is newer, or follows a damaged member.
  const isNewer = lastRevision > record.revision && last.backedUpAtMs >= takenAtMs(entry);
  const isExplained =
    atStart === undefined &&
    (earlier.snapshots.some(isOpen) || (isNewer && !evidence.hasOtherDigest));
  const followsRestore = hasOtherKeys(evidence) && !isExplained;
  const isRestored = hasOtherPosition || evidence.bumpedTo > lastRevision;
  const dispute = openDispute(backup.listing.entries, earlier.name);
  const returned = open.find((one, at) => at === lost.length && one.clusterId === record.clusterId);
  const own = returned && (await readLineage(store, returned.lineage, signal));
  return {
    succession: { ...withLost(lost), ...(followsRestore && { followsRestore }) },
    isOtherCluster: lost.at(-1)?.lineage !== open.at(-1)?.lineage,
    ...(followsRestore && differsInOneValue(evidence) && { otherValueIn: newest.id }),
    ...(followsRestore &&
      !isRestored && {
        otherKeys: {
          snapshotId: dispute?.snapshotId ?? newest.id,
          isDisputed: dispute !== undefined,
        },
      }),
    ...(own && { ownBackup: { end: own.end, history: own.records } }),
    data: lost.includes(ofLast.cluster) ? 'lost' : ofLast.keys?.stored === 0 ? 'empty' : 'kept',
  };
}

/** An unverified change may be all that distinguishes the backup from a new cluster. */
function continues(keys: KeyDigests, { verified: { revision, digest }, point }: StoredEnd) {
  return revision === point.revision && digest !== null && keys.at(revision) === digest;
}

async function endOf(
  earlier: ExternalLineage,
  { end, first }: { readonly end: StoredEnd | null; readonly first: E2dEntry },
  backup: BackupReader,
): Promise<LostCluster> {
  await listLastLogs(backup, latestHistoryOf(backup.listing.entries, earlier.name));
  const backedUpAtMs = lastActiveMs(earlier, backup.contents.logs);
  return {
    lineage: earlier.name,
    snapshotId: earlier.newest.id,
    clusterId: earlier.clusterId,
    revision: end?.point.revision ?? earlier.newest.record.revision,
    keys: null,
    backedUpAtMs,
    endedByMs: Math.max(backedUpAtMs, takenAtMs(first) + secondMs),
  };
}

/** Each lineage repeats the list, because the earlier ones expire. */
function replacedBy(
  { record }: E2dEntry,
  earlier: ExternalLineage,
  { clusterId, endedByMs }: LostCluster,
): Succession {
  const replacedClusters = [
    { clusterId, endedByMs },
    ...(earlier.newest.record.replacedClusters ?? []),
  ]
    .filter((replaced) => replaced.clusterId !== record.clusterId)
    .slice(0, maxReplacedClusters);
  return replacedClusters.length > 0 ? { replacedClusters } : {};
}

async function readCurrent(entry: E2dEntry, deps: ComparisonDeps): Promise<CurrentKeys> {
  const current = new CurrentKeys();
  await deps.readVersions(entry, deps, (revision, event) => current.add(revision, event));
  return current;
}

async function compareKeys(
  cluster: LostCluster,
  current: CurrentKeys | null,
  context: Context,
): Promise<EarlierBackup> {
  const read = current && (await readStored(cluster, current, context).catch(context.onUnreadable));
  if (read === null) return { cluster, keys: null };
  return { cluster: { ...cluster, keys: read.stored.count }, keys: read.stored.compare(read.end) };
}

async function readStored({ snapshotId }: LostCluster, current: CurrentKeys, context: Context) {
  const { entry, ranges, revision } = await planEnd(snapshotId, context);
  if (!isE2dEntry(entry)) throw new Error(`Snapshot ${entry.id} was not taken by e2d.`);
  const stored = new StoredKeys(current);
  let ofSnapshot = entry.record.revision;
  await context.readVersions(entry, context, (at, event) => {
    stored.add(at, event);
    ofSnapshot = Math.max(ofSnapshot, at);
  });
  for await (const change of context.backup.changes(ranges, { inParts: true }))
    if (change.revision > ofSnapshot)
      for (const event of change.events) stored.add(change.revision, event);
  return { stored, end: Math.max(ofSnapshot, revision ?? 0) };
}

/** The change log may end in unverified changes, which may be those of the new cluster. */
async function planEnd(from: string, context: Context): Promise<RestorePlan> {
  const { backup, point } = context;
  const requester = restoreTargetFor(null, backup);
  const latest = await backup.plan(
    point ? { kind: 'revision', ...point } : { kind: 'latest', from },
    requester,
  );
  // Only `latest` refuses such changes.
  if (point && latest.kind === 'plan' && latest.isDoubtful)
    return planEnd(from, { ...context, point: undefined });
  const [nearest] = latest.kind === 'refusal' ? latest.nearest : [];
  const outcome = nearest
    ? await backup.plan({ ...nearest, kind: 'revision', from: nearest.entry.id }, requester)
    : latest;
  if (outcome.kind === 'refusal') throw refusalToError(outcome, { isReadOnly: true });
  return outcome;
}
