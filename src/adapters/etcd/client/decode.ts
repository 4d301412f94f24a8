import type { IKeyValue, IMember, IResponseHeader, IStatusResponse } from 'etcd3';
import type { Member, MemberId, MemberList } from '../../../../machines/facts.ts';
import type { Alarm, KeyValue, StatusResponse } from './endpoint.ts';
import { EtcdError } from './etcd-error.ts';

/** etcd's API uses decimal ids. Its logs and e2d use hexadecimal. */
export function idFromWire(decimal: string): MemberId {
  return BigInt(decimal).toString(16);
}

export function idToWire(id: MemberId): string {
  return BigInt(`0x${id}`).toString(10);
}

/** @throws EtcdError when a number from the wire is not a safe integer. */
export function integerFromWire(decimal: string): number {
  const value = Number(decimal);
  if (Number.isSafeInteger(value)) return value;
  throw new EtcdError(
    'unexpected-answer',
    `etcd sent the number ${decimal}, which is out of range.`,
  );
}

/** @throws EtcdError `revision-too-high`, because a rounded revision would spoil every backup. */
export function revisionFromWire(decimal: string): number {
  if (Number(decimal) > Number.MAX_SAFE_INTEGER) {
    // The revision is left out, so that the message stays the same while clients write.
    throw new EtcdError(
      'revision-too-high',
      "etcd's revision has reached e2d's limit of 2^53 (9007199254740992), probably through a " +
        'restore with a very large --bump-revision. Back it up with "etcdctl snapshot save FILE". ' +
        'To use e2d, copy the keys to a new cluster.',
    );
  }
  return integerFromWire(decimal);
}

function memberFromWire(member: IMember): Member {
  return {
    id: idFromWire(member.ID),
    name: member.name,
    peerUrls: member.peerURLs,
    clientUrls: member.clientURLs,
    learner: member.isLearner,
  };
}

export function memberListFromWire(response: {
  readonly header: IResponseHeader;
  readonly members: readonly IMember[];
}): MemberList {
  return {
    clusterId: idFromWire(response.header.cluster_id),
    members: response.members.map(memberFromWire),
  };
}

export function statusFromWire(response: IStatusResponse): StatusResponse {
  const leaderId = idFromWire(response.leader);
  return {
    memberId: idFromWire(response.header.member_id),
    clusterId: idFromWire(response.header.cluster_id),
    leaderId: leaderId === '0' ? null : leaderId,
    raftTerm: integerFromWire(response.raftTerm),
    raftIndex: integerFromWire(response.raftIndex),
    raftAppliedIndex: integerFromWire(response.raftAppliedIndex),
    revision: revisionFromWire(response.header.revision),
    dbSizeBytes: integerFromWire(response.dbSize),
    dbSizeInUseBytes: integerFromWire(response.dbSizeInUse),
    version: response.version,
    learner: response.isLearner,
    alarms: response.errors.flatMap(alarmFromWire),
  };
}

/**
 * Parses an alarm from a status error, which is the text form of etcd's alarm message. The text
 * omits a member id of 0, which means that the `corrupt` alarm applies to the whole cluster.
 */
export function alarmFromWire(error: string): readonly Alarm[] {
  const [, memberId = '0', kind] = /(?:memberID:(\d+)\s+)?alarm:(\w+)/.exec(error) ?? [];
  if (kind === undefined) return [];
  return [{ memberId: idFromWire(memberId), kind: kind.toLowerCase() }];
}

export function keyValueFromWire(pair: IKeyValue): KeyValue {
  return {
    key: pair.key.toString(),
    value: pair.value.toString(),
    createRevision: pair.create_revision,
    modRevision: pair.mod_revision,
    ...(pair.lease === '0' ? {} : { leaseId: pair.lease }),
  };
}
