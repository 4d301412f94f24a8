import { reportedTestOutcome } from '../../../machines/backup/defects.ts';
import type { SnapshotEntry } from '../../../machines/backup/snapshot-entry.ts';
import { utcSeconds } from '../../../machines/backup/snapshot-id.ts';
import { isBehind, type LogPosition } from '../../../machines/backup/snapshot-order.ts';
import { joinWithAnd } from '../../../machines/in-series.ts';
import { largest } from '../../../machines/largest.ts';
import type { RevisionRange } from '../../../machines/recovery/rank-sources.ts';
import { salvageOf } from '../../../machines/recovery/survivor.ts';
import type { StatusReport } from '../../../machines/status-report.ts';
import { expiryLines } from '../../etcd/data-dir/expire-moved-aside.ts';
import { formatAge, formatSize } from '../output/amounts.ts';
import { table } from '../output/table.ts';
import { damageLines } from './damaged-data.ts';
import { peerDataBlocker, unreachableVoters } from './data-at-stake.ts';
import { formatRevisionRange } from './receipt.ts';

export interface PreviewParts {
  readonly report: StatusReport;
  readonly entry: SnapshotEntry;
  /** The cluster's current revision, term and index. Null if etcd does not answer. */
  readonly position: LogPosition | null;
  /** The latest revision of the snapshot's lineage, according to the backup store. */
  readonly reached?: number;
  /** True if the cluster was restored earlier from this snapshot or a later one of its lineage. */
  readonly isOfPast?: boolean;
  /** True if this snapshot is from the lineage that an operator's last restore replaced. */
  readonly undoesRestore?: boolean;
  /** When the last change to replay was seen. Absent if no changes are replayed. */
  readonly changedAtMs?: number;
  /** Wall time. */
  readonly nowMs: number;
}

/**
 * Returns the revisions that the cluster wrote after the snapshot. Returns null when there are
 * none, or when the two cannot be compared.
 */
export function discardedRangeOf(parts: PreviewParts): RevisionRange | null {
  const { report, position, entry, reached = 0 } = parts;
  if (entry.kind !== 'e2d') return null;
  const { lineage, revision } = entry.record;
  if (lineage !== (report.cluster.lineage ?? lineage)) return null;
  if (position !== null && isBehind(position, entry.record)) return null;
  const last = position?.revision ?? reached;
  return last > revision ? { from: revision + 1, to: last } : null;
}

/** Compares a running cluster with the snapshot that it will be rolled back to. */
export function renderRollback(parts: PreviewParts): string {
  const { report, entry } = parts;
  return [
    ...sideBySide(parts),
    '',
    ...leftBehindLines(parts),
    'First e2d takes a fresh snapshot, which keeps all that is there then.',
    'While the cluster goes back, clients are shut out; what they write between the fresh snapshot',
    'and that moment is in neither: stop what writes before you go on.',
    `Data from before is moved aside on all ${report.cluster.requiredSize} nodes.`,
    ...expiryLines,
    'Afterwards the cluster has a new lineage, and its revisions go on far above both.',
    'Users and roles come back as they were then, too, and whether etcd demands them; so do the',
    'flags that were ordered for every etcd, and the history of such orders.',
    ...(entry.kind === 'e2d' ? [] : ['Nothing is known of what this snapshot holds.']),
    '',
  ].join('\n');
}

/** Shows the snapshot that will restore a cluster that has no data. */
export function renderApproval(parts: PreviewParts): string {
  const range = discardedRangeOf(parts);
  return [
    ...snapshotLines(parts),
    '',
    ...atStakeLines(parts),
    ...(range === null ? [] : [`What is known to be left behind: ${formatRevisionRange(range)}.`]),
    '',
  ].join('\n');
}

/** Shows the snapshot that will replace damaged data. */
export function renderRebuild(parts: PreviewParts): string {
  const { report, entry } = parts;
  const { node, etcd, cluster, peers } = report;
  const range = discardedRangeOf(parts);
  const away = unreachableVoters(report, entry);
  const isOwn = entry.kind === 'e2d' && entry.record.lineage === cluster.lineage;
  const salvageable = [{ name: node.name, salvage: salvageOf(etcd.check) }, ...peers].flatMap(
    ({ name, salvage }) =>
      salvage === undefined || (isOwn && salvage.revision <= entry.record.revision)
        ? []
        : [
            `The database on ${name} is readable up to revision ${salvage.revision}. "e2d recover" there can keep it.`,
          ],
  );
  return [
    ...snapshotLines(parts),
    '',
    `The cluster is rebuilt from this snapshot, with ${node.name} as its first member.`,
    ...(isOwn ? [] : [`Will be discarded: all writes of lineage ${cluster.lineage}.`]),
    ...(range === null ? [] : [`Will be discarded: ${formatRevisionRange(range)}.`]),
    ...salvageable,
    ...damageLines(report),
    ...(away.length === 0
      ? []
      : [`Writes that reached only ${joinWithAnd(away)} will be lost too.`]),
    'The damaged data is moved aside.',
    ...expiryLines,
    '',
  ].join('\n');
}

function snapshotLines(parts: PreviewParts): readonly string[] {
  const rows = [
    ['snapshot', parts.entry.id],
    ...snapshotFacts(parts).filter(([, fact]) => fact !== '?'),
  ];
  const width = largest(rows.map(([name = '']) => name.length));
  return rows.map(([name = '', fact]) => `${name.padEnd(width)}  ${fact}`);
}

function atStakeLines({ report, entry }: PreviewParts): readonly string[] {
  const held = peerDataBlocker(report);
  if (held !== null) return [`Not now: ${held}.`];
  const away = unreachableVoters(report, entry);
  return [
    `No node here has data: all ${report.cluster.requiredSize} restore this snapshot, as a new lineage.`,
    ...(away.length === 0
      ? []
      : [
          `NOT HERE, though of the cluster that the snapshot is of: ${joinWithAnd(away)}.`,
          'What may still be there is given up, and does not come back with the machine (S2).',
        ]),
  ];
}

function sideBySide(parts: PreviewParts): string[] {
  const { report, entry, position } = parts;
  const { cluster, members } = report;
  const now: Readonly<Record<string, string>> = {
    lineage: cluster.lineage ?? '?',
    revision: String(position?.revision ?? '?'),
    members: namesOf(members),
    taken: 'now',
    size: sizeNow(report),
  };
  const rows = snapshotFacts(parts).map(([name, fact]) => [name, now[name] ?? '', fact]);
  return table(['', 'THE CLUSTER', `SNAPSHOT ${entry.id}`], rows, ['THE CLUSTER']);
}

/** Prefers the size from the node's own etcd, because the members are polled less often. */
function sizeNow({ etcd, members, membersAgeMs }: StatusReport): string {
  if (etcd.room !== null) return formatSize(etcd.room.sizeBytes);
  const own = members.find(({ id }) => id === etcd.memberId);
  if (own?.dbSizeBytes == null) return '?';
  return `${formatSize(own.dbSizeBytes)}, ${formatAge(membersAgeMs ?? 0)} ago`;
}

function snapshotFacts({
  entry,
  changedAtMs,
  nowMs,
}: PreviewParts): readonly (readonly [string, string])[] {
  const record = entry.kind === 'e2d' ? entry.record : null;
  const proof = entry.kind === 'e2d' ? entry.proof : null;
  const age = (utc: string) => formatAge(nowMs - Date.parse(utc));
  const agoOf = (utc: string) => `${age(utc)} ago (${utc})`;
  const proven =
    proof === null
      ? 'never'
      : `${{ proven: 'yes', inconclusive: 'not compared', failed: 'FAILED' }[reportedTestOutcome(proof)]}, ${age(proof.provenAt)} ago`;
  return [
    ['lineage', record?.lineage ?? '?'],
    ['revision', String(record?.revision ?? '?')],
    ['members', record === null ? '?' : namesOf(record.members)],
    ['taken', agoOf(entry.takenAt)],
    ...(changedAtMs === undefined
      ? []
      : [['last change', agoOf(utcSeconds(changedAtMs))] as const]),
    ['size', formatSize(record?.content.sizeBytes ?? entry.storedBytes)],
    // Only a restore test counts the keys.
    ...(proof?.keys == null ? [] : [['keys', String(proof.keys)] as const]),
    ['proven', proven],
  ];
}

function leftBehindLines(parts: PreviewParts): readonly string[] {
  const { report, entry } = parts;
  if (parts.isOfPast) {
    return [
      'This snapshot is of the cluster’s past, before it was last restored: ALL that it wrote since',
      'then is left behind.',
    ];
  }
  if (parts.undoesRestore) {
    return [
      'This undoes the last restore: the cluster had this snapshot’s state before. ALL that was written',
      'since that restore is left behind.',
    ];
  }
  if (entry.kind !== 'e2d' || entry.record.lineage !== report.cluster.lineage) {
    return [
      'This snapshot is not of the cluster’s lineage: EVERYTHING that the cluster holds is left behind.',
    ];
  }
  if (parts.position === null) {
    return ['HOW MUCH is left behind is not known: etcd does not say now how far it has come.'];
  }
  if (isBehind(parts.position, entry.record)) {
    return [
      'The cluster was rolled back after this snapshot: ALL that it wrote since then is left behind.',
    ];
  }
  const range = discardedRangeOf(parts);
  return [
    range === null
      ? 'Nothing was written after the snapshot, as etcd says now.'
      : `What is left behind: ${formatRevisionRange(range)}, and what is written until then.`,
  ];
}

function namesOf(members: readonly { readonly name: string; readonly id: string }[]): string {
  if (members.length === 0) return '?';
  return members.map(({ name, id }) => (name === '' ? id : name)).join(', ');
}
