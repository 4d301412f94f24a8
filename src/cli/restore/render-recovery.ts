import { joinWithAnd } from '../../../machines/in-series.ts';
import { isSameAddress } from '../../../machines/quorum.ts';
import type {
  RankedSource,
  RankedSources,
  Source,
} from '../../../machines/recovery/rank-sources.ts';
import type { MemberReport, StatusReport } from '../../../machines/status-report.ts';
import { expiryLines } from '../../etcd/data-dir/expire-moved-aside.ts';
import { formatAge, formatSize } from '../output/amounts.ts';
import { table } from '../output/table.ts';
import { testOutcomeNames } from '../snapshot/render.ts';
import { describeUnknownData } from './chosen-source.ts';
import { damageLines } from './damaged-data.ts';
import type { LatestLineage } from './latest-lineage.ts';
import { formatRevisionRange } from './receipt.ts';

export interface RecoveryView {
  readonly report: StatusReport;
  readonly latest: LatestLineage;
  readonly ranked: RankedSources;
  /** Why the backup store was not read, including that there is none. Null if it was read. */
  readonly storeProblem: string | null;
  /** The number of older snapshots that are not shown. */
  readonly olderSnapshots: number;
  /** Directories on this node that hold old data that was moved aside. */
  readonly movedAside: readonly string[];
}

const header = ['SOURCE', 'TERM', 'INDEX', 'REVISION', 'SIZE', 'AGE', 'TESTED', 'WOULD LOSE'];
/** Columns to drop on a narrow terminal, least important first. */
const spare = ['TERM', 'INDEX', 'SIZE', 'TESTED', 'REVISION', 'AGE'];

/** S15: compares the remaining sources, and shows what each choice would lose. */
export function renderRecoverySources(view: RecoveryView): string {
  const { report, latest, ranked, storeProblem, olderSnapshots, movedAside } = view;
  const { peers, node, cluster } = report;
  const members = report.etcd.membersInData ?? report.members;
  const alive = new Set([node.name, ...peers.filter(isAlive).map(({ name }) => name)]);
  const unreachable = members.filter(({ name }) => !alive.has(name));
  return [
    `Cluster ${cluster.id ?? 'unknown'} (lineage ${cluster.lineage}) has no quorum, as seen ` +
      'from this node.',
    ...(latest.sentence === null ? [] : [latest.sentence]),
    'Remaining sources:',
    '',
    ...table(
      header,
      ranked.sources.map((one) => rowOf(one, ranked)),
      spare,
    ),
    ...(olderSnapshots === 0 ? [] : [`and ${olderSnapshots} more snapshots in the backup store`]),
    // Reasons go below the table, because they may be too wide for a column.
    ...ranked.sources.flatMap(({ source, unfit }) =>
      unfit === null ? [] : [`Not recommended: ${sourceName(source)} (${unfit}).`],
    ),
    ...(report.etcd.check?.damaged ? [`On this node, ${report.etcd.check.problem}.`] : []),
    ...(storeProblem === null ? [] : [`The backup store is not listed: ${storeProblem}`]),
    ...(movedAside.length === 0
      ? []
      : [
          'Not compared: data that was moved aside on this node, which may be older or newer: ' +
            `${movedAside.join(', ')}`,
        ]),
    '',
    ...(allMembersAccountedFor(report, members)
      ? []
      : unreachableMemberLines(unreachable.map(({ name, id }) => name || id))),
    proposalInWords(ranked),
    '',
  ].join('\n');
}

function proposalInWords({ best, unfathomed }: RankedSources): string {
  if (unfathomed.length > 0) return `Recommended: none. ${describeUnknownData(unfathomed)}.`;
  return best === null
    ? 'Recommended: none. No usable source is left.'
    : `Recommended: ${sourceName(best.source)}, the most complete known source.`;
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

function unreachableMemberLines(names: readonly string[]): readonly string[] {
  const members = names.length === 0 ? 'unreachable members' : joinWithAnd(names);
  return [
    ...(names.length === 0 ? [] : [`Unreachable: ${names.join(', ')}.`]),
    'Warning: unreachable members may still be serving clients behind a network partition.',
    '  Run "e2d status" there first. If they are, recovery creates a second writable cluster.',
    `Writes that reached only ${members} will be lost. Their number is unknown.`,
    'If a member can come back with its disk, bring it back instead: then nothing is lost.',
  ];
}

function describeLoss(
  ranked: RankedSource,
  { lineage, unfathomed, sources }: RankedSources,
): string {
  const { source, lost, unfit } = ranked;
  if (unfit !== null) return 'not recommended';
  if (isOfOtherLineage(source, lineage)) return `all data of lineage ${lineage}`;
  const isAnyDamaged = sources.some(
    ({ source: one }) => one.kind === 'survivor' && one.survivor.damage,
  );
  if (unfathomed.length > 0 || isAnyDamaged)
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
  const { raftTerm, raftIndex, ageMs, storedBytes, proof } = source.snapshot;
  return [
    sourceName(source),
    String(raftTerm ?? '?'),
    String(raftIndex ?? '?'),
    String(revision ?? '?'),
    formatSize(storedBytes),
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
  return [
    `The cluster will be rebuilt from ${sourceName(source)}, with ${report.node.name} as its ` +
      'first member.',
    ...(chosen.revision === null
      ? []
      : [`Will be kept: all writes up to revision ${chosen.revision}.`]),
    lossInWords(chosen, view),
    ...damageLines(report),
    `Will be moved aside: the data on ${joinWithAnd([report.node.name, ...others])}.`,
    ...(others.length === 0
      ? []
      : [`Will join the new cluster, as a learner first: ${others.join(', ')}.`]),
    ...expiryLines,
    '',
  ].join('\n');
}

function lossInWords(
  { source, lost, unfit }: RankedSource,
  { report, latest: { lineage }, ranked }: RecoveryView,
): string {
  const status = source.kind === 'survivor' ? source.survivor.status : null;
  if (unfit !== null && status !== null && status.clusterId === report.cluster.id) {
    return `Will be discarded: ALL writes that this source lacks (${unfit}).`;
  }
  if (unfit !== null || isOfOtherLineage(source, lineage)) {
    return (
      'Will be discarded: ALL data in the cluster. This source is not from ' +
      `${lineage === null ? 'its latest lineage' : `lineage ${lineage}`}.`
    );
  }
  const known = lost === null ? null : `Will be discarded: ${formatRevisionRange(lost)}.`;
  const others = ranked.unfathomed.filter(
    (one) => source.kind === 'snapshot' || source.survivor.name !== one.name,
  );
  const none =
    damageLines(report).length > 0
      ? 'Will be discarded: no writes from any readable source.'
      : 'Will be discarded: no known writes.';
  if (others.length === 0) return known ?? none;
  const unknown =
    'Will be discarded: ALL writes that exist only on ' +
    `${joinWithAnd(others.map(({ name }) => name))}. Their number is unknown.`;
  return known === null ? unknown : `${known}\n${unknown}`;
}

function isOfOtherLineage(source: Source, lineage: string | null): boolean {
  return source.kind === 'snapshot' && source.snapshot.lineage !== lineage;
}
