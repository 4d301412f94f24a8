import { runOn, runThere } from '../../../machines/advice/wording.ts';
import { parseRestorePointName, parseSnapshotId } from '../../../machines/backup/snapshot-id.ts';
import type { OperatorRestoreRequest } from '../../../machines/facts.ts';
import { joinWithAnd } from '../../../machines/phrases.ts';
import { newerEtcdRemedy } from '../../../machines/preflight/restore.ts';
import {
  lossOf,
  type RankedSource,
  type RankedSources,
  rankSources,
  type Source,
  type Survivor,
} from '../../../machines/recovery/rank-sources.ts';
import { abandonBackup, type Remedy, remedyText, runCommand } from '../../../machines/remedy.ts';
import type { StatusReport } from '../../../machines/status-report.ts';
import { platformOf, say } from '../../base/errors/say.ts';
import type { RestorablePoint } from '../backup/listing/restorable-points.ts';
import { RefusalWithRemedies, recoverableLineage, refused } from './refusals.ts';
import type { LatestLineage, StoredSources } from './stored-sources.ts';
import { damagedDataRevision, lastDamagedRevision } from './survivors.ts';

// The decisions of `e2d recover`.

/** How many snapshots are shown. Older ones hold less data. */
const shownSnapshots = 5;

/** What the command found on the nodes and in the backup store. */
export interface RecoveryFindings {
  readonly survivors: readonly Survivor[];
  readonly stored: StoredSources;
  /** The paths of data that was moved aside on this node. */
  readonly movedAside: readonly string[];
}

export interface RecoveryView {
  readonly report: StatusReport;
  readonly latest: LatestLineage;
  readonly ranked: RankedSources;
  /** Why the backup store was not read, including that there is none. Null if it was read. */
  readonly storeProblem: string | null;
  /** The number of older snapshots that are not shown. */
  readonly olderSnapshots: number;
  /** The newer restorable points that the named snapshot gives up. */
  readonly givenUp?: readonly RestorablePoint[];
  /** Directories on this node that hold old data that was moved aside. */
  readonly movedAside: readonly string[];
}

/** The source that the operator named, and how to ask for another. */
export interface SourceChoice {
  /** `this-node` or a restore point. Null to use the most complete source. */
  readonly named: string | null;
  /** Returns the operator's command line with this `--source`. */
  readonly commandFor: (source: string) => string;
}

/** Ranks the sources that were found. */
export function recoveryViewOf(report: StatusReport, findings: RecoveryFindings): RecoveryView {
  const { stored, movedAside } = findings;
  // S38: an intact source with the same writes comes first.
  const survivors = findings.survivors.map(
    (one): Survivor =>
      one.status?.revision && stored.damagedNames?.includes(one.name)
        ? { damage: 'outvoted', ...one }
        : one,
  );
  const { cluster } = report;
  const { latest, snapshots, parentLineage, problem: storeProblem, givenUp = [] } = stored;
  const isLocalLineage = latest.lineage === cluster.lineage;
  const reached = Math.max(stored.reached, isLocalLineage ? lastDamagedRevision(report) : 0);
  const clusterId = isLocalLineage ? cluster.id : (cluster.successor?.clusterId ?? 'unknown');
  const lineage = latest.lineage ?? 'unknown';
  const known = {
    clusterId,
    lineage,
    reached,
    ...(parentLineage && isLocalLineage && { parentLineage }),
  };
  const ranked = rankSources({ survivors, snapshots, ...known });
  return { report, latest, ...limitSnapshots(ranked), storeProblem, givenUp, movedAside };
}

/** Keeps only the best snapshots for display, after all of them have been ranked. */
function limitSnapshots(ranked: RankedSources): Pick<RecoveryView, 'ranked' | 'olderSnapshots'> {
  const snapshots = ranked.sources.filter(({ source }) => source.kind === 'snapshot');
  const hidden = new Set(snapshots.slice(shownSnapshots));
  const sources = ranked.sources.filter((source) => !hidden.has(source));
  return { ranked: { ...ranked, sources }, olderSnapshots: hidden.size };
}

/**
 * Returns the source that the operator named, or else the most complete one. Throws
 * `E2D_RESTORE_REFUSED` if this node cannot rebuild the cluster from it, and the errors of `find`.
 */
export function chooseSource(
  ranked: RankedSources,
  stored: StoredSources,
  { named, commandFor }: SourceChoice,
): RankedSource {
  if (named === null) return recommendedSource(ranked, stored, commandFor);
  const { sources } = ranked;
  if (named === 'this-node') {
    const local = sources.find(({ source }) => source.kind === 'survivor' && source.survivor.isOwn);
    const status = local?.source.kind === 'survivor' ? local.source.survivor.status : null;
    // Data from before an earlier restore may be all that is left, so an operator may choose it.
    if (local !== undefined && status !== null) return local;
    const why = local?.excludedBecause ?? 'it was not checked';
    throw refused(`Cannot use this node's data: ${why}.`, 'Choose another source with --source.');
  }
  const snapshot = stored.find(named);
  if (snapshot.obstacle !== null) {
    const { id, obstacle: why, neededEtcd: version } = snapshot;
    throw refused(
      `Cannot use snapshot ${id}: ${why}`,
      version === undefined
        ? 'Choose another source with --source.'
        : say`${newerEtcdRemedy(version)}`,
    );
  }
  const source: Source = { kind: 'snapshot', snapshot };
  return {
    source,
    revision: snapshot.revision,
    lost: lossOf(source, ranked),
    excludedBecause: null,
  };
}

function recommendedSource(
  ranked: RankedSources,
  stored: StoredSources,
  commandFor: SourceChoice['commandFor'],
): RankedSource {
  const { best, missedElection: stale } = ranked;
  const unread = unreadSurvivors(ranked);
  const sources = ranked.sources.filter(
    ({ source }) => source.kind === 'snapshot' || !stale.includes(source.survivor),
  );
  const remedies = sourceRemedies(
    { ...ranked, sources },
    {
      point: stored.bestPoint?.name,
      rivals: stored.bestPoint?.rivals,
      commandFor,
    },
  );
  const ownData = `run "${commandFor('this-node')}" for this node's data, or pass --source ID for a snapshot.`;
  const platform = platformOf(process.env);
  const mostComplete = remedies[0] === undefined ? '' : ` ${remedyText(remedies[0], platform)}`;
  if (stored.latest.lineage === null) {
    throw new RefusalWithRemedies(
      stored.latest.sentence,
      `Reattach the disk that was used last. To continue without it, ${ownData}${mostComplete}`,
      remedies,
    );
  }
  const unknown = `${describeUnknownData(ranked)}${unread.length > 0 ? ', and may be newer than every known source' : ''}.`;
  const wait = say`Wait until etcd responds on ${joinWithAnd(unread)}, or ${runThere(unread, 'status')} to see why it does not.`;
  if (stale.length > 0) {
    const warnings = stale.map(
      ({ name }) =>
        `If the cluster accepted writes after ${name} missed an election, do not use ${name}.`,
    );
    const ofStale = stale.map(({ name }) =>
      runCommand(['recover', '--source', 'this-node'], {
        when: `If the cluster accepted no writes after ${name} missed an election`,
        on: [name],
      }),
    );
    const choice = `${warnings.join(' ')}${mostComplete} ${ofStale.map((one) => remedyText(one, platform)).join(' ')}`;
    throw new RefusalWithRemedies(
      unknown,
      unread.length > 0 ? `${wait} To continue anyway, choose a source. ${choice}` : choice,
      [...remedies, ...ofStale],
    );
  }
  if (unread.length > 0) {
    throw new RefusalWithRemedies(
      unknown,
      `${wait} To continue anyway, ${ownData}${mostComplete}`,
      [...remedies, runCommand(['recover', '--source', 'this-node'])],
    );
  }
  if (best === null) {
    if (stored.refusal?.code === 'E2D_SNAPSHOT_UNENCRYPTED') throw stored.refusal;
    // A learner's data or a backup of another lineage can still be used, but only by name.
    const isStoreUseless = remedies.length === 0 && stored.snapshots.length > 0;
    const rest = isStoreUseless ? [abandonBackup()] : remedies;
    const otherwise = rest[0]
      ? remedyText(rest[0], platform)
      : 'Run "e2d status" to see the other options.';
    throw new RefusalWithRemedies(
      'There is no usable source to rebuild the cluster from.',
      `Bring back a member or the backup store, or choose a snapshot with --source. ${otherwise}`,
      rest,
    );
  }
  const { source } = best;
  if (source.kind === 'snapshot' && stored.refusal) throw stored.refusal;
  if (source.kind === 'snapshot' || source.survivor.isOwn) return best;
  const { name } = source.survivor;
  throw new RefusalWithRemedies(
    `The most complete data is on ${name}, not on this node.`,
    say`${runOn([name], 'recover')}, or choose another source with --source.`,
    [
      runCommand(['recover'], { on: [name] }),
      runCommand(['recover', '--source', 'this-node'], { on: [name] }),
    ],
  );
}

interface RemedySources extends Pick<SourceChoice, 'commandFor'> {
  /** The best point in the backup that is not known to be damaged. */
  readonly point: string | undefined;
  /** The points whose writes `point` lacks, because their histories diverged. */
  readonly rivals?: readonly string[] | undefined;
  /** A source that has just failed. */
  readonly failed?: Source;
}

/**
 * S28: returns a command for each source that can be named, the most complete first. `point` may
 * need a newer etcd. Every restore raises the revision, so revisions also put lineages in order.
 */
export function sourceRemedies(
  { sources }: RankedSources,
  { point, rivals = [], failed, commandFor }: RemedySources,
): readonly Remedy[] {
  const options = sources.flatMap(({ source, revision }) => {
    if (source === failed || source.kind === 'snapshot' || source.survivor.status === null)
      return [];
    const { name, isOwn } = source.survivor;
    return [{ source: 'this-node', revision: revision ?? 0, on: isOwn ? null : name }];
  });
  // The survivors keep their ranking, which also compares their raft logs.
  if (point !== undefined) {
    const { id, revision: replayed } = parseRestorePointName(point);
    const revision = replayed ?? parseSnapshotId(id)?.revision ?? 2;
    const at = options.findLastIndex((other) => other.revision >= revision) + 1;
    options.splice(at, 0, { source: point, revision, on: null });
  }
  // After a failure, `point` comes from the node, which does not report diverged histories.
  const best = failed === undefined ? 'the most complete source that is left' : 'another source';
  return options.map(({ source, on }, at) => {
    const args = ['recover', '--source', source];
    const first =
      source === point && rivals.length > 0
        ? `The backups have diverged: ${point} lacks writes of ${joinWithAnd(rivals)}. ` +
          `To use ${point}`
        : `To use ${best}`;
    const when = at === 0 ? first : 'Otherwise';
    return on === null
      ? { kind: 'command', args, text: `${when}, run "${commandFor(source)}".` }
      : runCommand(['recover', '--source', 'this-node'], { when, on: [on] });
  });
}

/** Returns a text such as `The latest revision on n1 is unknown`, without the last period. */
export function describeUnknownData(ranked: RankedSources): string {
  const stale = joinWithAnd(ranked.missedElection.map(({ name }) => name));
  const unread = joinWithAnd(unreadSurvivors(ranked));
  return [
    stale &&
      `The revision on ${stale} may count writes that were never acknowledged, because ${stale} missed an election`,
    unread && `The latest revision on ${unread} is unknown`,
  ]
    .filter(Boolean)
    .join('. ');
}

function unreadSurvivors({ withUnknownRevision }: RankedSources): readonly string[] {
  return withUnknownRevision
    .filter(({ status }) => (status?.revision ?? null) === null)
    .map(({ name }) => name);
}

interface RecoveryInputs {
  /** The daemon's report, without the command's own check of the data. */
  readonly daemonReport: StatusReport;
  readonly view: RecoveryView;
  readonly chosen: RankedSource;
}

/** Returns the request for the node. Throws `E2D_RESTORE_REFUSED`. */
export function planRecoveryRequest(
  { daemonReport, view, chosen }: RecoveryInputs,
  { named, commandFor }: SourceChoice,
): OperatorRestoreRequest & { readonly lineage: string } {
  const { report } = view;
  const lineage = recoverableLineage(daemonReport);
  if (named === null) refuseUnreadableStore(view, commandFor);
  const latest = view.latest.lineage ?? lineage;
  const snapshotId = chosen.source.kind === 'snapshot' ? chosen.source.snapshot.id : null;
  const successor = latest === lineage ? {} : { successor: latest };
  const revisionSeen =
    report.etcd.data === 'unreadable'
      ? damagedDataRevision(daemonReport)
      : ownRevisionIn(view.ranked);
  const revisionField = snapshotId === null ? {} : revisionSeen;
  return { kind: 'rebuild', snapshotId, lineage, ...successor, ...revisionField };
}

/** Returns the revision of this node's data that the operator was shown. */
function ownRevisionIn({ sources }: RankedSources): Pick<OperatorRestoreRequest, 'ownRevision'> {
  const local = sources.flatMap(({ source }) =>
    source.kind === 'survivor' && source.survivor.isOwn ? [source.survivor] : [],
  )[0];
  const ownRevision = local?.hasData === false ? 0 : local?.status?.revision;
  return ownRevision == null ? {} : { ownRevision };
}

/**
 * S15: throws `E2D_RESTORE_REFUSED` if the backup store cannot be read, because it may hold more
 * than the proposed source.
 */
function refuseUnreadableStore(
  { report: { snapshots }, storeProblem: problem }: RecoveryView,
  commandFor: SourceChoice['commandFor'],
): void {
  if (snapshots === null || problem === null) return;
  throw new RefusalWithRemedies(
    'Cannot read the backup store, which may have newer data than the surviving nodes: ' +
      `${problem.replace(/\.$/, '')}.`,
    "Give this command access to the backup store. To continue with this node's data instead, " +
      `run "${commandFor('this-node')}".`,
    [runCommand(['recover', '--source', 'this-node'])],
  );
}
