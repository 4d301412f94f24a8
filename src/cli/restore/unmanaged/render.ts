import { basename, join } from 'node:path';
import { countOf, joinWithAnd } from '../../../../machines/phrases.ts';
import { quorumOf } from '../../../../machines/quorum.ts';
import {
  answerOf,
  isOfCluster,
  peersInTheWay,
} from '../../../../machines/unmanaged-restore/answers.ts';
import { type NamedPeer, sharesAddress } from '../../../../machines/unmanaged-restore/members.ts';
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

const textOf = (lines: readonly string[]) => `${lines.join('\n')}\n`;
const namesOf = (members: readonly Pick<NamedPeer, 'name'>[]) =>
  joinWithAnd([...new Set(members.map(({ name }) => name))].sort());

export function renderPreview(prepared: PreparedRestore, record: RestoreRecord): string {
  const { point, own, members, membersFrom, probed, clusterId, etcdVersion } = prepared;
  const { member } = record;
  const describe = (one: NamedPeer) =>
    `  ${one.name} at ${one.peerUrls.join()}: ${describeAnswer(answerOf(one, probed))}`;
  const leftOut = prepared.peers.filter((peer) => !members.some((one) => sharesAddress(one, peer)));
  const owner = member.owner === null ? '' : `, owner ${member.owner.uid}:${member.owner.gid}`;
  return textOf([
    `Restore point: ${point.name}`,
    `  ${point.description}`,
    `  ${countOf(point.keys.count, 'key')}, ${point.verification}`,
    `  lineage ${point.lineage}`,
    `This member: ${own.name} in ${member.dataDir}, etcd ${member.version ?? etcdVersion}${owner}`,
    `New cluster: ${clusterId}, starting at revision ${point.finalRevision}`,
    `Members, ${memberSources[membersFrom]}:`,
    ...members.map(describe),
    ...(leftOut.length === 0 ? [] : ['Left out, and must stay stopped:', ...leftOut.map(describe)]),
    `Will be discarded: every write after revision ${point.revision}.`,
    describeStop(record),
    record.old === null
      ? 'This member has no data now.'
      : `The old data will be kept in ${placesOf(member, record.old.place)}.`,
  ]);
}

function describeStop({ member, manifests, dependents }: RestoreRecord): string {
  const stopped = [
    ...[...manifests.controlPlane, ...manifests.etcd].map((path) => basename(path)),
    ...(member.supervisor.kind === 'unit' ? [member.supervisor.name, ...dependents] : []),
  ];
  return stopped.length === 0
    ? 'e2d has found no unit or static pod for this etcd, so it will not start it.'
    : `Will stop: ${joinWithAnd(stopped)}, until no other cluster answers at a member's address.`;
}

function placesOf({ dataDir, walDir }: UnmanagedMember, place: string): string {
  return joinWithAnd([dataDir, walDir].flatMap((one) => (one === null ? [] : join(one, place))));
}

export function previewWarnings(prepared: PreparedRestore, record: RestoreRecord): string[] {
  const { point, local, own, oldQuorum, probed } = prepared;
  const { member, manifests } = record;
  const isOtherId = local !== null && local.clusterId !== (point.clusterId ?? local.clusterId);
  const running = point.voters.filter(
    (one) => !sharesAddress(one, own) && isOfCluster(answerOf(one, probed), point.clusterId ?? ''),
  );
  return [
    local?.hasBackupKeys !== true &&
      running.length >= quorumOf(point.voters.length) &&
      `If ${namesOf(running)} still have their data, and you want no rollback, do not restore. ` +
        'Remove this member with etcdctl, and add it again.',
    isOtherId &&
      `The backup is of cluster ${point.clusterId}, but this machine has cluster ` +
        `${local.clusterId}. Check that this is the right backup.`,
    !isOtherId &&
      local?.hasBackupKeys === false &&
      "This machine's etcd has few or none of the backup's keys. Unless it has lost them, the " +
        'backup is of another cluster.',
    member.peerUrls.length > 0 &&
      !sharesAddress(own, member) &&
      `etcd is configured with the peer URL ${member.peerUrls.join()}, but its peers will connect ` +
        `to ${own.peerUrls.join()}.`,
    member.quotaBytes > 0 &&
      point.sizeBytes >= member.quotaBytes &&
      `The database has ${formatSize(point.sizeBytes)}. Raise etcd's --quota-backend-bytes above ` +
        'that, or it will refuse writes.',
    record.point.isKubernetes &&
      manifests.controlPlane.length === 0 &&
      'This is Kubernetes data. Stop every API server that uses this etcd before you continue.',
    oldQuorum.length > 0 &&
      `${namesOf(oldQuorum)} may still have the old data, and could form a quorum with it (S2). ` +
        'Each must be restored too, or must never start again.',
  ].filter((warning) => warning !== false);
}

/** Empty for a cluster of one. */
export function renderOthers({ own, members, command }: RestoreRecord): string {
  const others = members.filter(({ name }) => name !== own.name);
  if (others.length === 0) return '';
  return textOf([
    '',
    `Run this command on ${namesOf(others)}, with access to the same backup store and key.`,
    'It gives every member identical data. Leave this one running meanwhile.',
    `  ${command}`,
    '',
  ]);
}

export function renderCallOff(record: RestoreRecord, isExchange: boolean): string {
  const { own, member, incoming, clusterId } = record;
  const others = record.members.length > 1 ? ['Call the restore off on every member.'] : [];
  if (!isExchange)
    return textOf([`${own.name} still has its data, and will run on it.`, ...others]);
  return textOf([
    `${own.name} will return to the data of cluster ${clusterId} in ${placesOf(member, incoming)}.`,
    'Will be discarded: every write since the restore. Revisions go back, so restart all clients.',
    describeStop(record),
    `The restored data will be kept in ${placesOf(member, record.outgoing)}.`,
    ...others,
  ]);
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
  return textOf([done, ...nextSteps(record, result), clients, ...wayBack(record, result.callOff)]);
}

function nextSteps({ member, clusterId }: RestoreRecord, { outcome, probed }: Result): string[] {
  if (outcome === 'serving') return ['etcd is serving.'];
  if (outcome === 'started') return ['etcd has started. Check it with "etcdctl endpoint health".'];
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

export function renderRepeated(record: RestoreRecord, callOff: string): string {
  const { own, point, confirmedAt } = record;
  return textOf([
    `${own.name} was already restored at ${confirmedAt}, with ${countOf(point.keys, 'key')} from ` +
      `${point.name}.`,
    'Nothing was changed. To start a new restore, add --again.',
    ...wayBack(record, callOff),
  ]);
}
