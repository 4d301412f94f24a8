import { basename, join } from 'node:path';
import { countOf, joinWithAnd } from '../../../../machines/phrases.ts';
import { quorumOf } from '../../../../machines/quorum.ts';
import { shellWords } from '../../../../machines/shell-quote.ts';
import {
  answerOf,
  isOfCluster,
  peersInTheWay,
} from '../../../../machines/unmanaged-restore/answers.ts';
import { type NamedPeer, sharesAddress } from '../../../../machines/unmanaged-restore/members.ts';
import { wasWipedInPlace } from '../../../../machines/unmanaged-restore/wrong-backup.ts';
import { describeAnswer, type Outcome } from '../../../cluster/unmanaged-restore/carry-out.ts';
import type { UnmanagedMember } from '../../../cluster/unmanaged-restore/member.ts';
import type { RestoreRecord } from '../../../cluster/unmanaged-restore/record.ts';
import { formatSize } from '../../output/amounts.ts';
import type { PreparedRestore } from './prepare.ts';

const memberSources = {
  point: 'as at the restore point',
  running: 'as in the running cluster',
  flag: 'from --initial-cluster',
};

const joinLines = (lines: readonly string[]) => `${lines.join('\n')}\n`;
const namesOf = (members: readonly Pick<NamedPeer, 'name'>[]) =>
  joinWithAnd([...new Set(members.map(({ name }) => name))].sort());

export function renderPreview(prepared: PreparedRestore, record: RestoreRecord): string {
  const { point, own, members, membersFrom, probed, clusterId, etcdVersion } = prepared;
  const { member } = record;
  const describe = (one: NamedPeer) =>
    `  ${one.name} at ${one.peerUrls.join()} (now: ${describeAnswer(answerOf(one, probed))})`;
  const leftOut = prepared.peers.filter((peer) => !members.some((one) => sharesAddress(one, peer)));
  const owner = member.owner === null ? '' : `, owner ${member.owner.uid}:${member.owner.gid}`;
  const restored = members.filter((one) => isOfCluster(answerOf(one, probed), clusterId));
  // The revisions of a wiped etcd start again, so its writes may be below the restore point's.
  const current = prepared.local?.hasBackupKeys === false ? 'all that etcd has now, and ' : '';
  return joinLines([
    `Restore point: ${point.name}`,
    `  ${point.description}`,
    `  ${countOf(point.keys.count, 'key')}, ${point.verification}`,
    `  lineage ${point.lineage}`,
    `This member: ${own.name} in ${member.dataDir}, etcd ${member.version ?? etcdVersion}${owner}`,
    ...describeLocal(prepared),
    `New cluster: ${clusterId}, starting at revision ${point.finalRevision}`,
    `Members, ${memberSources[membersFrom]}:`,
    ...members.map(describe),
    ...(leftOut.length === 0 ? [] : ['Left out, and must stay stopped:', ...leftOut.map(describe)]),
    `Will be discarded: ${current}every write after revision ${point.revision}` +
      `${restored.length === 0 ? '' : ' that the old cluster made'}.`,
    ...(restored.length === 0
      ? []
      : [
          `Already restored: ${namesOf(restored)}. ${own.name} will join, and their new writes are kept.`,
        ]),
    describeStop(record),
    record.old === null
      ? 'This member has no data now.'
      : `The old data will be kept in ${placesOf(member, record.old.place)}.`,
  ]);
}

function describeLocal({ local }: PreparedRestore): string[] {
  if (local === null || local.keyCount === null) return [];
  const revision = local.revision ? ` at revision ${local.revision}` : '';
  return [`  now has ${countOf(local.keyCount, 'key')}${revision}, in cluster ${local.clusterId}`];
}

function describeStop({ member, manifests, dependents }: RestoreRecord): string {
  const stopped = [
    ...[...manifests.controlPlane, ...manifests.etcd].map((path) => basename(path)),
    ...(member.supervisor.kind === 'unit' ? [member.supervisor.name, ...dependents] : []),
  ];
  return stopped.length === 0
    ? 'e2d has found no unit or static pod for this etcd, so it will not start it.'
    : `Will stop, and start again once all old members have stopped: ${joinWithAnd(stopped)}.`;
}

function placesOf({ dataDir, walDir }: UnmanagedMember, place: string): string {
  return joinWithAnd([dataDir, walDir].flatMap((one) => (one === null ? [] : join(one, place))));
}

export function previewWarnings(prepared: PreparedRestore, record: RestoreRecord): string[] {
  const { point, own, members, oldQuorum } = prepared;
  const { member, manifests } = record;
  const schemesOf = ({ peerUrls }: Pick<NamedPeer, 'peerUrls'>) =>
    [...new Set(peerUrls.map((url) => url.split(':')[0]))].sort().join();
  return [
    survivorsWarning(prepared),
    newerWritesWarning(prepared),
    otherRestoreWarning(prepared),
    member.owner === null &&
      `${member.dataDir} did not exist, and will belong to you. Check --data-dir, and pass --owner ` +
        'if etcd runs as another user.',
    prepared.wrongBackup,
    member.peerUrls.length > 0 &&
      (!sharesAddress(own, member) || schemesOf(own) !== schemesOf(member)) &&
      `etcd is configured with the peer URL ${member.peerUrls.join()}, but its peers will connect ` +
        `to ${own.peerUrls.join()}.`,
    members.length > 1 &&
      prepared.isFirst &&
      point.storeUrl.startsWith('file:') &&
      `Every member needs the backup store ${point.storeUrl}. Mount or copy it to the same path on ` +
        'the other machines before you confirm.',
    member.quotaBytes > 0 &&
      point.sizeBytes >= member.quotaBytes &&
      `The database has ${formatSize(point.sizeBytes)}. Raise etcd's --quota-backend-bytes above ` +
        'that, or it will refuse writes.',
    record.point.isKubernetes &&
      manifests.controlPlane.length === 0 &&
      'This is Kubernetes data. Stop every API server that uses this etcd before you continue.',
    oldQuorum.length > 0 &&
      `${namesOf(oldQuorum)} may still have the old data, so two clusters could accept writes (S2). ` +
        'Restore each old member too, or make sure that it never starts again.',
  ].filter((warning) => typeof warning === 'string');
}

/** Other members may have the data that this one has lost. */
function survivorsWarning({ point, local, own, probed }: PreparedRestore): string | null {
  if (local?.hasBackupKeys === true || wasWipedInPlace(point, point.records)) return null;
  const running = point.voters.filter(
    (one) => !sharesAddress(one, own) && isOfCluster(answerOf(one, probed), point.clusterId ?? ''),
  );
  if (running.length === 0) return null;
  const where = `The backup's cluster still runs on ${namesOf(running)}`;
  return running.length >= quorumOf(point.voters.length)
    ? `${where}. If it has its data there, and you want no rollback, you need no restore: you can ` +
        'remove this member with etcdctl, and add it again.'
    : `${where}, and may have newer writes than the backup. To check, use --dry-run there first.`;
}

/** The operator may repeat the first command on a member that needs the printed one. */
function otherRestoreWarning({ point, local, own, members, probed, clusterId }: PreparedRestore) {
  const known = [point.clusterId, local?.clusterId, clusterId];
  const others = members.filter((one) => {
    const answer = answerOf(one, probed);
    if (answer.kind !== 'etcd' || known.includes(answer.clusterId)) return false;
    return !sharesAddress(one, own) && answer.members.some((peer) => sharesAddress(peer, own));
  });
  if (others.length === 0) return null;
  return (
    `Another cluster that lists this member runs on ${namesOf(others)}. If it was restored already, ` +
    'do not confirm, but run the command that it printed. Repeating its restore shows that again.'
  );
}

/** A rollback discards writes on purpose, but the end of the backup is meant to discard none. */
function newerWritesWarning({ point, local }: PreparedRestore): string | null {
  const { revision, backedUpRevision, clusterId } = point;
  if (local?.hasBackupKeys !== true || local.clusterId !== clusterId) return null;
  if (revision < backedUpRevision || (local.revision ?? 0) <= revision) return null;
  return (
    `This member has writes up to revision ${local.revision}, but the restore point is the end of ` +
    `the backup, at revision ${revision}. To keep them, do not restore yet. With quorum, let ` +
    '"e2d backup" catch up. If quorum is permanently lost, see ' +
    'docs/runbooks/etcd-lost-its-data.md#one-member-still-has-the-data'
  );
}

/** Empty for a cluster of one. */
export function renderOthers({ own, members, command }: RestoreRecord): string {
  const others = members.filter(({ name }) => name !== own.name);
  if (others.length === 0) return '';
  return joinLines([
    '',
    `Run this command on ${namesOf(others)}, unless it has run there. It needs the same backup store and key.`,
    'It gives every member identical data. Do not interrupt this command meanwhile.',
    `  ${command}`,
    '',
  ]);
}

/** What a call-off gives up, and what it returns to. A revision is null if it cannot be read. */
export interface CallOffFacts {
  readonly restoredAt: string;
  readonly revision: number | null;
  readonly oldRevision: number | null;
}

/** `exchange` is null if the member still has its old data. */
export function renderCallOff(record: RestoreRecord, exchange: CallOffFacts | null): string {
  const { own, member, incoming, clusterId } = record;
  const others = record.members.length > 1 ? ['Call the restore off on every member.'] : [];
  if (exchange === null)
    return joinLines([`${own.name} still has its data, and will run on it.`, ...others]);
  const { restoredAt, revision, oldRevision } = exchange;
  const count = revision === null ? null : Math.max(0, revision - record.point.finalRevision);
  const writes = count === null ? 'every write' : countOf(count, 'write');
  return joinLines([
    `${own.name} will return to the data of cluster ${clusterId} in ${placesOf(member, incoming)}` +
      `${oldRevision === null ? '' : `, at revision ${oldRevision}`}.`,
    `Will be discarded: the ${countOf(record.point.keys, 'restored key')}, and ${writes} since the ` +
      `restore at ${restoredAt}. Revisions go back, so restart all clients.`,
    describeStop(record),
    `The restored data will be kept in ${placesOf(member, record.outgoing)}.`,
    'To get it back later, restore its last point in "e2d snapshot list --ranges", if it is backed up.',
    ...others,
  ]);
}

export function restoredQuorumWarning(members: readonly NamedPeer[]): string {
  return (
    `${namesOf(members)} may still have the restored data, so two clusters could accept writes (S2). ` +
    'Call the restore off on each, or make sure that it never starts again.'
  );
}

interface Result {
  readonly outcome: Outcome;
  /** The peers as they answer now. */
  readonly probed: PreparedRestore['probed'];
  readonly callOff: string;
}

export function renderResult(record: RestoreRecord, result: Result): string {
  const { kind, own, point, clusterId } = record;
  const done =
    kind === 'restore'
      ? `Restored ${countOf(point.keys, 'key')} from ${point.name} on ${own.name}, as cluster ` +
        `${clusterId} at revision ${point.finalRevision}.`
      : `${own.name} has its data from before the restore again.`;
  const clients = point.isKubernetes
    ? 'Restart the kubelets of the other nodes, and your operators. Their caches may hold ' +
      'discarded objects.'
    : 'Restart clients that cache keys.';
  return joinLines([
    done,
    ...nextSteps(record, result),
    clients,
    ...wayBack(record, result.callOff),
  ]);
}

function nextSteps({ member, clusterId }: RestoreRecord, { outcome, probed }: Result): string[] {
  if (outcome === 'serving') return ['etcd is serving.'];
  if (outcome === 'started') {
    const endpoints = member.clientUrls.slice(0, 1).flatMap((url) => ['--endpoints', url]);
    const check = shellWords(['etcdctl', 'endpoint', 'health', ...endpoints]);
    return [`etcd has started. Check it with "${check}", and any credentials that it needs.`];
  }
  if (member.supervisor.kind === 'manifest') {
    return [
      'No kubelet is running, so etcd has not started. Start the kubelet. On a new machine, run this',
      'with your saved configuration instead:',
      '  kubeadm init --config kubeadm.yaml --ignore-preflight-errors ' +
        `DirAvailable-${dashed(member.dataDir)},FileAvailable-${dashed(member.supervisor.path)}`,
    ];
  }
  const others = peersInTheWay(probed, clusterId);
  return [
    'Start etcd as before, once every member has its data and all old members have stopped.',
    ...(others.length === 0 ? [] : [`Not stopped yet: ${namesOf(others)}.`]),
  ];
}

const dashed = (path: string) => path.replace(/[^\w.-]/g, '-');

function wayBack({ kind, member, old }: RestoreRecord, callOff: string): string[] {
  if (kind === 'call-off' || old === null) return [];
  return [
    `The old data is in ${placesOf(member, old.place)}. e2d never deletes it.`,
    ...(old.clusterId === null
      ? []
      : [`To return to it, call the restore off on every member: ${callOff}`]),
  ];
}

/** The cluster may have served for a long time since the preview. */
export function renderContinued({ kind, point, confirmedAt, selectors }: RestoreRecord): string {
  if (kind === 'call-off') return '';
  const how = 'again' in selectors ? 'pass it as ID@REVISION' : 'add --again';
  return joinLines([
    `It restores ${countOf(point.keys, 'key')}, and discards all later writes, also those that were ` +
      `made or backed up since ${confirmedAt}. To choose the point again, ${how}.`,
  ]);
}

export function renderRepeated(record: RestoreRecord, callOff: string): string {
  const { own, point, confirmedAt } = record;
  return joinLines([
    `${own.name} was already restored at ${confirmedAt}, with ${countOf(point.keys, 'key')} from ` +
      `${point.name}.`,
    `${record.stage === 'finished' ? 'Nothing was changed' : 'Only the wait for quorum continues'}. ` +
      'To start a new restore, add --again.',
    ...(record.members.length > 1
      ? [`On a member that is not restored yet, run: ${record.command}`]
      : []),
    ...wayBack(record, callOff),
  ]);
}
