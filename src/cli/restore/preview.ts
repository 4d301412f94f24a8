import { runThere } from '../../../machines/advice/wording.ts';
import { reportedTestOutcome } from '../../../machines/backup/defects.ts';
import { describeOwner } from '../../../machines/backup/graph/owners.ts';
import { utcSeconds } from '../../../machines/backup/snapshot-id.ts';
import { isBehind } from '../../../machines/backup/snapshot-order.ts';
import { joinWithAnd } from '../../../machines/phrases.ts';
import { readablePartOf } from '../../../machines/recovery/survivor.ts';
import type { StatusReport } from '../../../machines/status-report.ts';
import { endOfHistory, pointArgument } from '../../../machines/suggested-command.ts';
import { expiryLines } from '../../adapters/etcd/data-dir/expire-moved-aside.ts';
import { sanitize } from '../../base/errors/sanitize.ts';
import { say } from '../../base/errors/say.ts';
import {
  discardedRangeOf,
  peerDataBlocker,
  type RestoreComparison,
  unreachableVoters,
} from '../../cluster/recovery/plan-restore.ts';
import { formatAge, formatSize } from '../output/amounts.ts';
import { table } from '../output/table.ts';
import { linesOf, testOutcomeNames } from '../snapshot/render.ts';
import { formatRevisionRange } from './receipt.ts';
import { damageLines } from './render-recovery.ts';
import { givenUpLines } from './restore-point.ts';

/** What the preview of `e2d restore` needs to know about the cluster and the snapshot. */
export interface PreviewInput extends RestoreComparison {
  /** True if a Kubernetes API server keeps its data in the running cluster. */
  readonly holdsKubernetes?: boolean;
  /** Wall time. */
  readonly nowMs: number;
}

const kubernetesLines = [
  '',
  'Kubernetes uses this etcd. See docs/restore/kubernetes-rollback.md.',
  '  Before: stop kube-apiserver, kube-controller-manager and kube-scheduler on all nodes.',
  '  If they keep running: writes are acknowledged and then discarded until etcd stops, watches',
  '    end without an error, and removed RBAC bindings still authorize for a few seconds.',
  '  Afterwards: start them again, and restart the kubelets and other controllers.',
  '  "kubectl exec" stops working during the rollback. Run this command on the machine itself.',
];

/** Compares a running cluster with the snapshot that it will be rolled back to. */
export function renderRollback(preview: PreviewInput): string {
  const { report } = preview;
  const size = report.cluster.requiredSize;
  return [
    ...sideBySide(preview),
    '',
    ...otherClusterLines(preview),
    keptLine(preview),
    discardedLine(preview),
    'Safety snapshot: e2d first takes a new snapshot of the current data.',
    'Writes after that snapshot are backed up too. The receipt names any that were not.',
    'Downtime: the cluster serves while the backup is prepared, then stops to switch to it.',
    'Also rolled back: users, roles, whether authentication is enabled, and the etcd settings',
    '  made with "e2d cluster set", including their change history.',
    ...passwordLines(preview),
    'Afterwards: the cluster has a new lineage, with revisions far above all earlier ones.',
    `Will be moved aside: the current data on ${size === 1 ? 'the node' : `all ${size} nodes`}.`,
    ...expiryLines,
    ...(preview.holdsKubernetes ? kubernetesLines : []),
    '',
  ]
    .map(sanitize)
    .join('\n');
}

/** Shows the snapshot that will restore a cluster that has no data. */
export function renderApproval(preview: PreviewInput): string {
  const range = discardedRangeOf(preview);
  return [
    ...snapshotLines(preview).split('\n'),
    ...dataAtRiskLines(preview),
    ...(range === null ? [] : [`Will be discarded: at least ${formatRevisionRange(range)}.`]),
    ...givenUpLines(preview.givenUp),
    ...passwordLines(preview),
    ...(preview.otherClusters ?? []).map(
      (other) =>
        `Not restored: lineage ${other.record.lineage} of ${describeOwner(other)}, which shares ` +
        'this backup store. To restore that cluster instead, pass ' +
        `${pointArgument(endOfHistory(other.id))}.`,
    ),
    '',
  ]
    .map(sanitize)
    .join('\n');
}

/** Shows the snapshot that will replace damaged data. */
export function renderRebuild(preview: PreviewInput): string {
  const { report, entry } = preview;
  const { node, etcd, cluster, peers } = report;
  const range = discardedRangeOf(preview);
  const unreachable = unreachableVoters(report, entry);
  const isSameLineage = entry.kind === 'e2d' && entry.record.lineage === cluster.lineage;
  const salvageable = [{ name: node.name, salvage: readablePartOf(etcd.check) }, ...peers].flatMap(
    ({ name, salvage }) =>
      salvage === undefined || (isSameLineage && salvage.revision <= entry.record.revision)
        ? []
        : [
            say`The database on ${name} is readable up to revision ${salvage.revision}. To keep that data, ${runThere([name], 'recover')} instead.`,
          ],
  );
  return [
    ...snapshotLines(preview).split('\n'),
    `The cluster will be rebuilt from this snapshot, with ${node.name} as its first member.`,
    keptLine(preview),
    ...(isSameLineage ? [] : [`Will be discarded: all writes of lineage ${cluster.lineage}.`]),
    ...(range === null ? [] : [`Will be discarded: ${formatRevisionRange(range)}.`]),
    ...givenUpLines(preview.givenUp),
    ...passwordLines(preview),
    ...salvageable,
    ...damageLines(report),
    ...(unreachable.length === 0
      ? []
      : [`Writes that reached only ${joinWithAnd(unreachable)} will be lost too.`]),
    'Will be moved aside: the current data.',
    ...expiryLines,
    '',
  ]
    .map(sanitize)
    .join('\n');
}

/** A backup has only the hash of a password, and the last change may not be backed up yet. */
function passwordLines({ report: { etcd } }: PreviewInput): readonly string[] {
  if (etcd.user === undefined) return [];
  return [
    `Passwords: the user ${JSON.stringify(etcd.user)} gets its password from the time of the snapshot.`,
    '  If it has changed since, e2d can be LOCKED OUT, and backups then stop. First add the old',
    '  password as a second line of the password file on every node.',
  ];
}

function snapshotLines(preview: PreviewInput): string {
  const facts = snapshotFacts(preview).filter(([, fact]) => fact !== '?');
  const { entry } = preview;
  const owner = entry.kind === 'e2d' ? [['taken by', describeOwner(entry)] as const] : [];
  return (
    linesOf([['snapshot', entry.id], ...facts, ...owner]) +
    otherClusterLines(preview)
      .map((line) => `${line}\n`)
      .join('')
  );
}

function otherClusterLines({ entry, isOfOtherCluster }: PreviewInput): readonly string[] {
  if (!isOfOtherCluster || entry.kind !== 'e2d') return [];
  return [
    `ANOTHER CLUSTER that shares the backup store took this snapshot (S33): ${describeOwner(entry)}.`,
  ];
}

function dataAtRiskLines(preview: PreviewInput): readonly string[] {
  const { report, entry } = preview;
  const blocker = peerDataBlocker(report);
  if (blocker !== null) return [`Blocked: ${blocker}.`];
  const unreachable = unreachableVoters(report, entry);
  const size = report.cluster.requiredSize;
  return [
    `No reachable node has data. ${size === 1 ? 'The node' : `All ${size} nodes`} will restore this snapshot as a new lineage.`,
    keptLine(preview),
    ...(unreachable.length === 0
      ? []
      : [
          `UNREACHABLE members of the snapshot's cluster: ${joinWithAnd(unreachable)}.`,
          'Will be discarded: any data on those members, even if they come back (S2).',
        ]),
  ];
}

function keptLine({ entry, changedAtMs }: PreviewInput): string {
  const time = changedAtMs === undefined ? entry.takenAt : utcSeconds(changedAtMs);
  return entry.kind === 'e2d'
    ? `Will be kept: the data as of revision ${entry.record.revision} (${time}).`
    : `Will be kept: the data in this snapshot (${time}). Its revision and content are unknown.`;
}

function sideBySide(preview: PreviewInput): string[] {
  const { report, entry, position } = preview;
  const { cluster, members } = report;
  const now: Readonly<Record<string, string>> = {
    lineage: cluster.lineage ?? '?',
    revision: String(position?.revision ?? '?'),
    members: namesOf(members),
    size: sizeNow(report),
  };
  const rows = snapshotFacts(preview).map(([name, fact]) => [name, now[name] ?? '', fact]);
  return table(['', 'CLUSTER NOW', `SNAPSHOT ${entry.id}`], rows);
}

/** Prefers the size from the node's own etcd, because the members are polled less often. */
function sizeNow({ etcd, members, membersAgeMs }: StatusReport): string {
  if (etcd.room !== null) return formatSize(etcd.room.sizeBytes);
  const local = members.find(({ id }) => id === etcd.memberId);
  if (local?.dbSizeBytes == null) return '?';
  return `${formatSize(local.dbSizeBytes)}, ${formatAge(membersAgeMs ?? 0)} ago`;
}

function snapshotFacts({
  entry,
  changedAtMs,
  nowMs,
}: PreviewInput): readonly (readonly [string, string])[] {
  const record = entry.kind === 'e2d' ? entry.record : null;
  const restoreTest = entry.kind === 'e2d' ? entry.proof : null;
  const age = (utc: string) => formatAge(nowMs - Date.parse(utc));
  const agoOf = (utc: string) => `${age(utc)} ago (${utc})`;
  const testResult =
    restoreTest === null
      ? 'none'
      : `${testOutcomeNames[reportedTestOutcome(restoreTest)]}, ${age(restoreTest.provenAt)} ago`;
  return [
    ['lineage', record?.lineage ?? '?'],
    ['revision', String(record?.revision ?? '?')],
    ['members', record === null ? '?' : namesOf(record.members)],
    ['snapshot', agoOf(entry.takenAt)],
    ...(changedAtMs === undefined
      ? []
      : [['restore point', agoOf(utcSeconds(changedAtMs))] as const]),
    ['size', formatSize(record?.content.sizeBytes ?? entry.storedBytes)],
    // Only a restore test counts the keys.
    ...(restoreTest?.keys == null ? [] : [['keys', String(restoreTest.keys)] as const]),
    ['restore test', testResult],
  ];
}

function discardedLine(preview: PreviewInput): string {
  return `Will be discarded: ${describeRollbackLoss(preview)}.`;
}

function describeRollbackLoss(preview: PreviewInput): string {
  const { report, entry, position } = preview;
  if (preview.isOfPast) {
    return 'ALL writes after this snapshot, which is from before the last restore';
  }
  if (preview.undoesRestore) return 'ALL writes since the last restore. This reverses that restore';
  if (entry.kind !== 'e2d' || entry.record.lineage !== report.cluster.lineage) {
    return "ALL data in the cluster. This snapshot is not from the cluster's lineage";
  }
  if (preview.isContradicted) {
    return "ALL writes since etcd's data contradicted the backup, which happened after this snapshot";
  }
  if (preview.isUndone || (position !== null && isBehind(position, entry.record))) {
    return 'ALL writes since the cluster was reverted, which happened after this snapshot';
  }
  if (position === null) {
    const why = report.etcd.accessDenied ? 'rejects the credentials of e2d' : 'is not responding';
    return `ALL writes after this snapshot. Their number is unknown: etcd ${why}`;
  }
  const range = discardedRangeOf(preview);
  return range === null
    ? 'any writes from now until the restore starts. There are none after the snapshot so far'
    : `${formatRevisionRange(range)} and all writes until the restore starts`;
}

function namesOf(members: readonly { readonly name: string; readonly id: string }[]): string {
  if (members.length === 0) return '?';
  return members
    .map(({ name, id }) => (name === '' ? id : name))
    .toSorted()
    .join(', ');
}
