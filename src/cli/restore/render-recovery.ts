import { machine, runOn, runThere } from '../../../machines/advice/wording.ts';
import { parseRestorePointName } from '../../../machines/backup/snapshot-id.ts';
import { countOf, joinWithAnd } from '../../../machines/phrases.ts';
import { isSameAddress } from '../../../machines/quorum.ts';
import type {
  RankedSource,
  RankedSources,
  Source,
} from '../../../machines/recovery/rank-sources.ts';
import { conditionOf, isUnchecked, reportOfCheck } from '../../../machines/recovery/survivor.ts';
import type { MemberReport, StatusReport } from '../../../machines/status-report.ts';
import { describeUnknown, isUnknown } from '../../../machines/verdict.ts';
import { expiryLines } from '../../adapters/etcd/data-dir/expire-moved-aside.ts';
import { sanitize } from '../../base/errors/sanitize.ts';
import { say } from '../../base/errors/say.ts';
import { describeUnknownData, type RecoveryView } from '../../cluster/recovery/plan-recovery.ts';
import { formatAge, formatSize } from '../output/amounts.ts';
import { table } from '../output/table.ts';
import { testOutcomeNames } from '../snapshot/render.ts';
import { formatRevisionRange } from './receipt.ts';
import { givenUpLines } from './restore-point.ts';

const header = ['SOURCE', 'TERM', 'INDEX', 'REVISION', 'SIZE', 'AGE', 'TESTED', 'WOULD LOSE'];

const changeLogNote = [
  'A source that ends in @N is a snapshot plus the change log up to revision N.',
  '  Its TERM, INDEX, SIZE and AGE describe only the snapshot.',
];

/** S24: a check that failed does not show that quorum is lost. */
function quorumHeading({ cluster, verdicts }: StatusReport): string {
  const name = `${cluster.id ?? 'unknown'} (lineage ${cluster.lineage})`;
  const verdict = verdicts?.quorum;
  return isUnknown(verdict)
    ? `Cannot tell whether cluster ${name} has quorum: ${describeUnknown(verdict, formatAge)}.`
    : `Cluster ${name} has no quorum, as seen from this node.`;
}

/** S15: compares the remaining sources, and shows what each choice would lose. */
export function renderRecoverySources(view: RecoveryView): string {
  const { report, latest, ranked, storeProblem, olderSnapshots, movedAside } = view;
  const unreachable = unreachableMembers(report);
  return [
    quorumHeading(report),
    ...(latest.sentence === null ? [] : [latest.sentence]),
    describeRecommendation(ranked),
    '',
    ...table(
      header,
      ranked.sources.map((source) => rowOf(source, ranked)),
    ),
    ...(olderSnapshots === 0
      ? []
      : [`and ${countOf(olderSnapshots, 'more snapshot')} in the backup store`]),
    ...(ranked.sources.some(includesChangeLog) ? changeLogNote : []),
    ...(report.etcd.check?.damaged ? [`On this node, ${report.etcd.check.problem}.`] : []),
    ...(storeProblem === null ? [] : [`The backup store is not listed: ${storeProblem}`]),
    ...(movedAside.length === 0
      ? []
      : [
          `Not compared: ${movedAside.join(', ')}`,
          '  e2d moved this data aside earlier, and does not offer it as a source.',
          '  It may have writes that the sources above lack.',
        ]),
    '',
    ...(unreachable.length === 0 ? [] : [...partitionWarning(unreachable), '']),
    '',
  ]
    .map(sanitize)
    .join('\n');
}

function includesChangeLog({ source }: RankedSource): boolean {
  return source.kind === 'snapshot' && parseRestorePointName(source.snapshot.id).revision !== null;
}

function describeRecommendation(ranked: RankedSources): string {
  const { best, withUnknownRevision } = ranked;
  if (withUnknownRevision.length > 0) return `Recommended: none. ${describeUnknownData(ranked)}.`;
  return best === null
    ? 'Recommended: none. No usable source is left.'
    : `Recommended: ${sourceName(best.source)}. No other usable source is more complete.`;
}

/**
 * Tells whether every member of the cluster is accounted for by a live node with data. The required
 * size counts only if the members are unknown, because it does not drop when a member leaves.
 */
function allMembersAccountedFor(
  { etcd, cluster, peers }: StatusReport,
  members: readonly Pick<MemberReport, 'id' | 'peerUrl'>[],
): boolean {
  const hasData = ({ data }: Pick<StatusReport['etcd'], 'data'>) => data !== 'none';
  const holders = peers
    .filter((peer) => isAlive(peer) && peer.clusterId === cluster.id)
    .filter(hasData);
  if (members.length === 0) return holders.length + Number(hasData(etcd)) >= cluster.requiredSize;
  return members.every(({ id, peerUrl }) =>
    id === etcd.memberId
      ? hasData(etcd)
      : holders.some((peer) => isSameAddress(peer.peerUrl, peerUrl)),
  );
}

function isAlive({ liveness }: StatusReport['peers'][number]): boolean {
  return liveness === 'alive';
}

function unreachableMembers(report: StatusReport): readonly string[] {
  return membersOtherThan(report.peers.filter(isAlive), report);
}

/** Names the members whose data is missing from the comparison: unreachable or empty. */
function uncomparedMembers(report: StatusReport): readonly string[] {
  const holders = report.peers.filter((peer) => isAlive(peer) && peer.data !== 'none');
  return membersOtherThan(holders, report);
}

function membersOtherThan(peers: StatusReport['peers'], report: StatusReport): readonly string[] {
  const members = report.etcd.membersInData ?? report.members;
  if (allMembersAccountedFor(report, members)) return [];
  const present = [report.node, ...peers].map(({ name }) => name);
  const names = members
    .filter(({ name }) => !present.includes(name))
    .map(({ name, id }) => name || id);
  return names.length === 0 ? ['the missing members'] : names;
}

function partitionWarning(unreachable: readonly string[]): readonly string[] {
  return [
    `Warning: ${joinWithAnd(unreachable)} may still be serving clients behind a network partition.`,
    say`  Recovery would then create a second writable cluster. First ${runOn(say`each ${machine}`, 'status')}.`,
    '  If enough members still have their disks, start them instead. Then no writes are lost.',
  ];
}

function describeLoss(
  ranked: RankedSource,
  { lineage, withUnknownRevision, sources }: RankedSources,
): string {
  const { source, lost, excludedBecause } = ranked;
  if (excludedBecause !== null) {
    const loss = isFromOtherLineage(source, lineage) ? 'possibly ALL current data' : '?';
    return `${loss} (${excludedBecause})`;
  }
  if (isFromOtherLineage(source, lineage)) return `all data of lineage ${lineage}`;
  const isAnyDamaged = sources.some(
    ({ source: one }) => one.kind === 'survivor' && one.survivor.damage,
  );
  if (withUnknownRevision.length > 0 || isAnyDamaged)
    return lost === null ? '?' : `${formatRevisionRange(lost)} or more`;
  if (lost !== null) return formatRevisionRange(lost);
  const isOlder = source.kind === 'survivor' && source.survivor.status?.isOlder;
  return isOlder ? 'all later writes (older copy)' : 'no known writes';
}

function rowOf(ranked: RankedSource, all: RankedSources): readonly string[] {
  const { source, revision } = ranked;
  if (source.kind === 'survivor') {
    const { status } = source.survivor;
    const facts =
      status === null
        ? ['?', '?', '?', '?']
        : [
            String(status.raftTerm),
            String(status.index),
            String(revision ?? '?'),
            status.dbSizeBytes === null ? '?' : formatSize(status.dbSizeBytes),
          ];
    return [sourceName(source), ...facts, 'now', '-', describeLoss(ranked, all)];
  }
  const { raftTerm, raftIndex, ageMs, storedBytes, contentBytes, proof } = source.snapshot;
  return [
    sourceName(source),
    String(raftTerm ?? '?'),
    String(raftIndex ?? '?'),
    String(revision ?? '?'),
    formatSize(contentBytes ?? storedBytes),
    formatAge(ageMs),
    { ...testOutcomeNames, none: 'never' }[proof],
    describeLoss(ranked, all),
  ];
}

export function sourceName(source: Source): string {
  if (source.kind === 'snapshot') return source.snapshot.id;
  const { name, isOwn } = source.survivor;
  return isOwn ? `data of ${name} (this node)` : `data of ${name}`;
}

/** Describes what the rebuild would do, before the operator is asked to confirm it. */
export function renderIntent(chosen: RankedSource, view: RecoveryView): string {
  const { ranked, report } = view;
  const { source } = chosen;
  const others = ranked.sources.flatMap(({ source: one }) =>
    one.kind === 'survivor' &&
    !one.survivor.isOwn &&
    (one.survivor.status !== null || one.survivor.damage !== undefined)
      ? [one.survivor.name]
      : [],
  );
  const from = `${source.kind === 'snapshot' ? 'snapshot' : 'the'} ${sourceName(source)}`;
  return [
    `The cluster will be rebuilt from ${from}, with ${report.node.name} as its first member.`,
    ...(chosen.revision === null
      ? []
      : [
          `Will be kept: all writes up to revision ${chosen.revision}, copied into the new ` +
            'cluster.',
        ]),
    describeDiscarded(chosen, view),
    ...moreCompleteLines(chosen, view),
    ...damageLines(report),
    `Will be moved aside: the original data on ${joinWithAnd([report.node.name, ...others])}.`,
    ...(others.length === 0
      ? []
      : [`Will join the new cluster, as a learner first: ${others.join(', ')}.`]),
    ...expiryLines,
    '',
  ]
    .map(sanitize)
    .join('\n');
}

/** S15: names the more complete sources that an operator's choice gives up. */
function moreCompleteLines(chosen: RankedSource, { ranked, givenUp = [] }: RecoveryView) {
  const [best] = ranked.sources;
  const stored = givenUpLines(givenUp, '--source ');
  if (best === undefined || best.excludedBecause !== null) return stored;
  if ((best.revision ?? 0) <= (chosen.revision ?? 0)) return stored;
  const name = sourceName(best.source);
  if (givenUp.some((point) => point.name === name)) return stored;
  return [
    `More complete source that will NOT be used: ${name}, at revision ${best.revision}.`,
    ...stored,
  ];
}

function describeDiscarded(
  { source, lost, excludedBecause }: RankedSource,
  { report, latest: { lineage }, ranked }: RecoveryView,
): string {
  const status = source.kind === 'survivor' ? source.survivor.status : null;
  if (excludedBecause !== null && status !== null && status.clusterId === report.cluster.id) {
    return `Will be discarded: ALL writes that this source lacks (${excludedBecause}).`;
  }
  if (excludedBecause !== null || isFromOtherLineage(source, lineage)) {
    return (
      'Will be discarded: ALL data in the cluster. This source is not from ' +
      `${lineage === null ? 'its latest lineage' : `lineage ${lineage}`}.`
    );
  }
  const unread = ranked.withUnknownRevision
    .map(({ name }) => name)
    .filter((name) => source.kind === 'snapshot' || source.survivor.name !== name);
  const holders = [...new Set([...unread, ...uncomparedMembers(report)])];
  const losses = lost === null ? [] : [formatRevisionRange(lost)];
  if (holders.length > 0) {
    const extent = unread.length > 0 ? 'ALL' : 'any';
    losses.push(`${extent} writes that reached only ${joinWithAnd(holders)} (number unknown)`);
  }
  const none =
    damageLines(report).length > 0 ? 'no writes from any readable source' : 'no known writes';
  return `Will be discarded: ${losses.join(', and ') || none}.`;
}

function isFromOtherLineage(source: Source, lineage: string | null): boolean {
  return source.kind === 'snapshot' && source.snapshot.lineage !== lineage;
}

/** Warns that damaged data may hold more than can be read. Empty if no data is damaged. */
export function damageLines({ node, etcd, peers }: StatusReport): readonly string[] {
  const nodes = [{ name: node.name, data: etcd.data, ...reportOfCheck(etcd.check) }, ...peers];
  const unusable = nodes.filter(({ data }) => data === 'unreadable');
  const names = unusable.map(({ name }) => name);
  const unchecked = nodes.filter(isUnchecked).map(({ name }) => name);
  if (names.length === 0) return [];
  return [
    `The data on ${joinWithAnd(names.toSorted())} is ${conditionOf(unusable)}. Later writes that ` +
      'only it holds will be lost.',
    'Their number is unknown.',
    ...unchecked.map(
      (name) =>
        say`The database on ${name} may still be readable. ${runThere([name], 'recover')} to check it.`,
    ),
  ];
}
