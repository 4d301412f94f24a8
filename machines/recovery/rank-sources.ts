import { largest } from '../plain-data.ts';

/** A node that may still have the cluster's data, and what is known of it. */
export interface Survivor {
  readonly name: string;
  readonly isOwn: boolean;
  readonly clientUrl: string;
  /** The cluster id that its node reports, or null if it is unknown. */
  readonly clusterId: string | null;
  /** False only if it is known to have no data. */
  readonly hasData: boolean;
  /** Null if nothing is known about its data. `problem` then says why. */
  readonly status: SurvivorStatus | null;
  readonly problem: string | null;
  /**
   * Set if etcd cannot start on its data. With `wal` the database is still a source. `unexplained`
   * data is readable but may be wrong, so it is used only if an operator names it.
   * `unchecked` data may hold anything. S38: etcd does start on `outvoted` data, but the backup
   * has found it damaged.
   */
  readonly damage?: 'total' | 'wal' | 'unexplained' | 'unchecked' | 'outvoted';
}

export interface SurvivorStatus {
  readonly clusterId: string;
  readonly raftTerm: number;
  /** The last applied entry or, if `isAtRest`, the last entry in the log. */
  readonly index: number;
  readonly revision: number | null;
  readonly dbSizeBytes: number | null;
  /**
   * True if this status was read from disk, because etcd started without quorum and does not serve.
   */
  readonly isAtRest: boolean;
  /** True for an older copy, which lacks entries that its member once had. */
  readonly isOlder?: boolean;
  /** True for a learner, which may have received only part of the data. */
  readonly isLearner?: boolean;
}

/** A snapshot in the backup store. Fields that its record does not provide are null. */
export interface StoredSource {
  readonly id: string;
  readonly lineage: string | null;
  readonly revision: number | null;
  readonly raftTerm: number | null;
  readonly raftIndex: number | null;
  /** The number of its history within the lineage. See `SnapshotRecord.ordinal`. */
  readonly ordinal: number;
  readonly ageMs: number;
  readonly storedBytes: number;
  /** The size of its database, which can be compared with a survivor's. */
  readonly contentBytes?: number;
  /** The result of the latest restore test. */
  readonly proof: 'proven' | 'inconclusive' | 'failed' | 'none';
  /** Why it cannot be restored on this node, or null if it can. */
  readonly obstacle: string | null;
  /** The version of etcd that wrote it. Absent unless this node's etcd is too old to read it. */
  readonly neededEtcd?: string | undefined;
}

export type Source =
  | { readonly kind: 'survivor'; readonly survivor: Survivor }
  | { readonly kind: 'snapshot'; readonly snapshot: StoredSource };

/** An inclusive range of revisions. */
export interface RevisionRange {
  readonly from: number;
  readonly to: number;
}

/** A source, and what would be lost by recovering from it. */
export interface RankedSource {
  readonly source: Source;
  readonly revision: number | null;
  /**
   * The known revisions that it lacks. Null if it lacks none, or if revisions are not comparable.
   */
  readonly lost: RevisionRange | null;
  /** Why it is not proposed. Null for a source that could be. */
  readonly excludedBecause: string | null;
}

export interface RankedSources {
  /** The most complete source first. Sources that are not proposed come last. */
  readonly sources: readonly RankedSource[];
  /** Null if no source can be proposed, or if a survivor may have more data than is known. */
  readonly best: RankedSource | null;
  /** The survivors that have data of this cluster, but whose revision is unknown or not comparable. */
  readonly withUnknownRevision: readonly Survivor[];
  /** Those of them whose files may count writes that were never committed. */
  readonly missedElection: readonly Survivor[];
  readonly lineage: string;
  /** The highest revision of the lineage that is known to exist. */
  readonly highest: number;
}

export interface RecoveryFacts {
  readonly survivors: readonly Survivor[];
  readonly snapshots: readonly StoredSource[];
  /** The id of the cluster that lost its quorum. */
  readonly clusterId: string | null;
  readonly lineage: string;
  /** The lineage that this one was restored from. Absent if none is known. */
  readonly parentLineage?: string;
  /** The highest revision that the cluster had reached, according to the backup store. */
  readonly reached?: number;
}

/**
 * S15: ranks the sources from which the cluster can be rebuilt, the most complete first.
 *
 * Within a lineage, revisions form a single sequence, and only committed entries have one. A source
 * with a higher revision therefore contains everything in a source with a lower one. The raft term
 * does not show this, because a member may know of a later term and still lack earlier entries.
 * Term and then index only break ties between sources with the same revision.
 *
 * If no voter is serving, the logs are compared by their last entry, committed or not. As in
 * raft, the term of that entry decides first, and then its index.
 *
 * S1: a survivor whose revision is unknown may have the most data, so nothing is proposed.
 */
export function rankSources(facts: RecoveryFacts): RankedSources {
  const { survivors, snapshots } = facts;
  const all: readonly Source[] = [
    ...survivors.map((survivor) => ({ kind: 'survivor' as const, survivor })),
    ...snapshots.map((snapshot) => ({ kind: 'snapshot' as const, snapshot })),
  ];
  const stored = lineageOfSnapshots(facts);
  const own = snapshots.filter((one) => one.lineage === stored);
  const history = largest(own.map(({ ordinal }) => ordinal));
  const checked = excludeLaggingLearners(
    all.map((source) => ({
      source,
      excludedBecause:
        whySourceIsUnusable(source, { ...facts, stored }) ?? rolledBackReason(source, history),
    })),
  );
  const usable = checked.filter(({ excludedBecause }) => excludedBecause === null);
  const [first] = mostCompleteFirst(usable);
  const highest = first === undefined ? 0 : (revisionOf(first.source) ?? 0);
  // The files of a member that is not serving may show a lower revision than its log contains.
  const reached = Math.max(highest, facts.reached ?? 0, highestRejected(facts));
  const known = checked.map(({ source, excludedBecause }): RankedSource => {
    const maxRevision = isAtRest({ source }) && !isSalvaged(source) ? highest : reached;
    const lost = lossOf(source, { lineage: facts.lineage, highest: maxRevision });
    return { source, revision: revisionOf(source), excludedBecause, lost };
  });
  const ranked = mostCompleteFirst(known.filter(({ excludedBecause }) => excludedBecause === null));
  const inDoubt = rankAfterMissedElection(ranked[0], facts);
  if (inDoubt) return inDoubt;
  const withUnknownRevision = survivors.filter((one) => hasUnknownRevision(one, facts.clusterId));
  return {
    sources: [...ranked, ...known.filter(({ excludedBecause }) => excludedBecause !== null)],
    best: withUnknownRevision.length === 0 ? (ranked[0] ?? null) : null,
    withUnknownRevision,
    missedElection: [],
    lineage: facts.lineage,
    highest: reached,
  };
}

/**
 * The files of a stopped member also count writes that were never committed. A running member with
 * a later term may have the acknowledged writes that replaced them, or may only lag. Its status does
 * not tell which, so nothing is proposed, and the stopped member comes last. Null in any other case.
 */
function rankAfterMissedElection(
  first: RankedSource | undefined,
  facts: RecoveryFacts,
): RankedSources | null {
  if (first?.source.kind !== 'survivor' || !isAtRest(first) || isSalvaged(first.source))
    return null;
  const [stopped, [term]] = [first.source.survivor, logOf(first.source)];
  const survivors = facts.survivors.filter((one) => one !== stopped);
  const running = survivors
    .filter((one) => survivorDataProblem(one, facts.clusterId) === null)
    .filter(({ status }) => status?.isAtRest === false && status.raftTerm > term);
  if (running.length === 0) return null;
  const others = rankSources({ ...facts, survivors });
  return {
    ...others,
    sources: [...others.sources, first],
    best: null,
    withUnknownRevision: [...new Set([stopped, ...others.withUnknownRevision, ...running])],
    missedElection: [stopped, ...others.missedElection],
  };
}

/** A learner may still be receiving the data, so it counts only if it is ahead of the others. */
function excludeLaggingLearners(checked: readonly Checked[]): readonly Checked[] {
  const isUsable = ({ excludedBecause }: Checked) => excludedBecause === null;
  const isOfLearner = ({ source }: Ranked) =>
    source.kind === 'survivor' && isLearner(source.survivor);
  const [best] = mostCompleteFirst(checked.filter((one) => isUsable(one) && !isOfLearner(one)));
  const isAhead = ({ source }: Ranked) =>
    best !== undefined && (revisionOf(source) ?? 0) > (revisionOf(best.source) ?? 0);
  return checked.map((one) =>
    isUsable(one) && isOfLearner(one) && !isAhead(one)
      ? { ...one, excludedBecause: 'it is a learner, and its data may be incomplete' }
      : one,
  );
}

/** Data that etcd rejects is not proposed, but it shows how far the cluster had come. */
function highestRejected({ survivors, clusterId }: RecoveryFacts): number {
  const rejected = survivors.filter(
    ({ damage, status }) => damage === 'unexplained' && status?.clusterId === clusterId,
  );
  return largest(rejected.map(({ status }) => status?.revision ?? 0));
}

function mostCompleteFirst<T extends Ranked>(usable: readonly T[]): readonly T[] {
  const byRevision = usable.toSorted(byCompleteness(rankOf));
  const lacksTerm = ({ source }: Ranked) => isSalvaged(source) && logOf(source)[0] === 0;
  if (!usable.some(isAtRest) || usable.some(isServingVoter) || usable.some(lacksTerm))
    return byRevision;
  const byLog = usable.toSorted(byCompleteness(rankOfLog));
  const [head] = byLog;
  if (head === undefined) return byLog;
  // A snapshot's raft index does not count the changes that are stored after it. And a longer log
  // is no reason to use a damaged disk, unless it has more writes.
  const better = byRevision.slice(0, byRevision.indexOf(head)).find(({ source }) => {
    const isSameHistory = logOf(source)[0] === logOf(head.source)[0];
    return source.kind === 'snapshot' || (isSalvaged(head.source) && isSameHistory);
  });
  return better === undefined ? byLog : [better, ...byLog.filter((one) => one !== better)];
}

/**
 * Returns the revisions of the lineage that a source lacks. Null if none, or if that is unknown.
 */
export function lossOf(
  source: Source,
  { lineage, highest }: Pick<RankedSources, 'lineage' | 'highest'>,
): RevisionRange | null {
  const revision = revisionOf(source);
  if (source.kind === 'snapshot' && source.snapshot.lineage !== lineage) return null;
  return revision === null || revision >= highest ? null : { from: revision + 1, to: highest };
}

/**
 * Returns the lineage whose snapshots are proposed. If the cluster was lost before its first
 * snapshot and no member has its data, that is the parent lineage.
 */
function lineageOfSnapshots({ lineage, parentLineage, ...facts }: RecoveryFacts): string {
  const { survivors, snapshots, clusterId } = facts;
  const hasOwnSource =
    snapshots.some((one) => one.lineage === lineage) ||
    survivors.some((one) => survivorDataProblem(one, clusterId) === null && !isLearner(one));
  return hasOwnSource ? lineage : (parentLineage ?? lineage);
}

function hasUnknownRevision(survivor: Survivor, clusterId: string | null): boolean {
  const { status, hasData, damage } = survivor;
  const survivorClusterId = status === null ? survivor.clusterId : status.clusterId;
  const isOurs =
    survivorClusterId === null || clusterId === null || survivorClusterId === clusterId;
  const isChecked = damage !== undefined && damage !== 'unchecked';
  return hasData && isOurs && !isChecked && (status?.revision ?? null) === null;
}

function survivorDataProblem(
  { status, problem, damage }: Survivor,
  clusterId: string | null,
): string | null {
  if (status === null) return problem ?? 'it is unreachable';
  if (clusterId !== null && status.clusterId !== clusterId) {
    return `it belongs to cluster ${status.clusterId}`;
  }
  if (damage === 'unexplained') return 'etcd rejects it, although its files are readable';
  // A cluster that has served has written at least its cluster record.
  return status.revision !== null && status.revision <= 1 ? 'it has no data yet' : null;
}

function whySourceIsUnusable(
  source: Source,
  { clusterId, stored: lineage }: RecoveryFacts & { readonly stored: string },
): string | null {
  if (source.kind === 'survivor') return survivorDataProblem(source.survivor, clusterId);
  const { snapshot } = source;
  if (snapshot.obstacle !== null) return snapshot.obstacle;
  if (snapshot.revision === null)
    return 'its revision and lineage are unknown until it is restored';
  if (snapshot.lineage !== lineage)
    return (
      'this snapshot is from ' +
      `${snapshot.lineage === null ? 'an unknown lineage' : `lineage ${snapshot.lineage}`}`
    );
  return snapshot.proof === 'failed' ? 'its last restore test failed' : null;
}

/**
 * Rejects a snapshot from before the cluster was reverted: its revision cannot be compared with
 * those of the present history.
 */
function rolledBackReason(source: Source, latestOrdinal: number): string | null {
  return source.kind === 'snapshot' && source.snapshot.ordinal < latestOrdinal
    ? 'the cluster was reverted after it was taken'
    : null;
}

function revisionOf(source: Source): number | null {
  return source.kind === 'snapshot'
    ? source.snapshot.revision
    : (source.survivor.status?.revision ?? null);
}

interface Ranked {
  readonly source: Source;
}

type Checked = Pick<RankedSource, 'source' | 'excludedBecause'>;

function isLearner({ status }: Survivor): boolean {
  return status?.isLearner === true;
}

function isAtRest({ source }: Ranked): boolean {
  return source.kind === 'survivor' && source.survivor.status?.isAtRest === true;
}

function isSalvaged(source: Source): boolean {
  return source.kind === 'survivor' && source.survivor.damage !== undefined;
}

/** A learner answers without quorum, and so does not show that the logs of the others are old. */
function isServingVoter({ source }: Ranked): boolean {
  if (source.kind !== 'survivor') return false;
  return source.survivor.status?.isAtRest === false && !isLearner(source.survivor);
}

function byCompleteness(rank: (source: Source) => readonly number[]) {
  return (a: Ranked, b: Ranked): number => {
    const [left, right] = [rank(a.source), rank(b.source)];
    for (const [index, value] of left.entries()) {
      const difference = (right[index] ?? 0) - value;
      if (difference !== 0) return difference;
    }
    return 0;
  };
}

function rankOf(source: Source): readonly number[] {
  return [revisionOf(source) ?? 0, sourcePreference(source), ...logOf(source)];
}

function rankOfLog(source: Source): readonly number[] {
  return [...logOf(source), sourcePreference(source)];
}

/**
 * Breaks ties between sources. Local data comes first, then another node's data, then a snapshot.
 * Data from a damaged disk comes last, because no checksum covers its keys.
 */
function sourcePreference(source: Source): number {
  if (source.kind === 'snapshot') return 0;
  return (source.survivor.isOwn ? 2 : 1) - (isSalvaged(source) ? 3 : 0);
}

function logOf(source: Source): readonly [term: number, index: number] {
  if (source.kind === 'snapshot') {
    const { raftTerm, raftIndex } = source.snapshot;
    return [raftTerm ?? 0, raftIndex ?? 0];
  }
  const { status } = source.survivor;
  return [status?.raftTerm ?? 0, status?.index ?? 0];
}
