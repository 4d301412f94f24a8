import { words } from '../../../machines/advice/wording.ts';
import type { Member } from '../../../machines/facts.ts';
import {
  compareDataHashes,
  type HashedMember,
  isSuspect,
  matchesMajorityHash,
} from '../../../machines/membership/compare-data-hashes.ts';
import { joinWithAnd } from '../../../machines/phrases.ts';
import { healthyVoters, leaderStatus, memberName } from '../../../machines/quorum.ts';
import type { CallOptions, EtcdEndpoint } from '../../adapters/etcd/client/endpoint.ts';
import { readClusterRecord } from '../../adapters/etcd/e2d-keys/cluster-record.ts';
import { E2dError } from '../../base/errors/e2d-error.ts';
import { compareData, type HashingDeps } from './compare-data.ts';
import type { ClusterObservation, EtcdCluster } from './transfer-leadership.ts';

const runCheck = 'Run "e2d etcd check", which lists the keys that differ and the steps of a repair';

interface Replacement {
  readonly member: Member;
  readonly seen: ClusterObservation;
  readonly isPaused: boolean;
  readonly isDespiteMajority: boolean;
  /** S38: the members that status names as damaged. */
  readonly damagedMembers?: readonly string[] | undefined;
}

/**
 * Returns whether replacing a member requires disarming etcd's `corrupt` alarm, which blocks all
 * writes, including the request. That is allowed only if the member can leave immediately, because
 * corrupt data could spread. Throws `E2D_REPLACEMENT_REFUSED` if it cannot, and `E2D_DATA_AGREES`
 * if another member's data is the wrong one, unless `isDespiteMajority` is set.
 */
export async function mustDisarmForReplace(
  { member, seen, isPaused, isDespiteMajority, damagedMembers = [] }: Replacement,
  { own, ...deps }: EtcdCluster & HashingDeps,
  bounds: CallOptions,
): Promise<boolean> {
  if ((await corruptAlarms(own, bounds)).length === 0) return false;
  const name = memberName(member);
  // S38: the backup's verdict comes first, because the members may have copied each other.
  if (damagedMembers.length > 0) {
    if (!isDespiteMajority && !damagedMembers.includes(name))
      throw notDamagedError(name, damagedMembers);
    refuseDelayedRemoval(member, { ...seen, isPaused });
    return true;
  }
  const { members } = await compareData(own.url, { ...deps, signal: bounds.signal });
  if (!isDespiteMajority && !isSuspect(name, members)) throw dataAgreesError(name, members);
  refuseDelayedRemoval(member, { ...seen, isPaused });
  // An operator who replaces a member of the majority wants it to copy a leader that differs.
  if (!matchesMajorityHash(name, members)) refuseCorruptLeader(member, seen, members);
  return true;
}

/** Disarms the alarm. etcd may raise it again at each check until the member has left. */
export async function disarmCorruptAlarm(etcd: EtcdEndpoint, bounds: CallOptions): Promise<void> {
  for (const alarm of await corruptAlarms(etcd, bounds)) await etcd.disarm(alarm, bounds);
}

/**
 * Disarms the alarms that a restored cluster has from its snapshot. All members now have the same
 * data. This goes through Raft, so it is safe whichever release built each member's database.
 */
export async function disarmRestoredAlarms(
  etcd: EtcdEndpoint,
  lineage: string,
  bounds: CallOptions,
): Promise<void> {
  const alarms = await corruptAlarms(etcd, bounds);
  // An alarm that was raised after the new lineage's record is about this cluster.
  if (alarms.length === 0 || (await readClusterRecord(etcd, bounds))?.lineage === lineage) return;
  const { members } = await etcd.memberList(bounds);
  for (const alarm of alarms)
    if (!members.some(({ id }) => id === alarm.memberId)) await etcd.disarm(alarm, bounds);
}

async function corruptAlarms(etcd: EtcdEndpoint, bounds: CallOptions) {
  return (await etcd.status(bounds)).alarms.filter(({ kind }) => kind === 'corrupt');
}

/** S25: a healthy member can leave only if all others are healthy and the cluster is not paused. */
function refuseDelayedRemoval(
  member: Member,
  { members, statuses, isPaused }: ClusterObservation & { readonly isPaused: boolean },
): void {
  const healthy = healthyVoters(members, statuses);
  const unhealthy = members.filter((one) => one !== member && !healthy.includes(one));
  if (unhealthy.length === 0 && !isPaused) return;
  const why = isPaused
    ? 'the cluster is paused'
    : `${joinWithAnd(unhealthy.map(memberName))} must be healthy first`;
  throw refused(
    `${memberName(member)} cannot leave now: ${why}. Its corrupt data could spread if the ` +
      'alarm were disarmed.',
    'The alarm is still active, and nothing was changed. Fix that first, then run the command ' +
      'again.',
  );
}

/** Refuses if the leader's data is corrupt too, because a new member copies it. */
function refuseCorruptLeader(
  member: Member,
  { members, statuses }: ClusterObservation,
  hashed: readonly HashedMember[],
): void {
  const leaderId = leaderStatus(statuses)?.memberId;
  const leader = members.find(({ id }) => id === leaderId);
  const verdict = compareDataHashes(hashed);
  if (leader === undefined || leader.id === member.id || verdict.kind !== 'differing') return;
  const name = memberName(leader);
  if (!verdict.names.includes(name) || verdict.copies !== undefined) return;
  throw refused(
    `${memberName(member)} would rejoin with a copy of the data on the leader, ${name}, which ` +
      'also differs from the majority.',
    `${runCheck}.`,
  );
}

function refused(message: string, remedy: string): E2dError {
  return new E2dError(message, { code: 'E2D_REPLACEMENT_REFUSED', remedy });
}

function notDamagedError(name: string, damaged: readonly string[]): E2dError {
  return new E2dError(
    `The backup shows that the data of ${joinWithAnd(damaged)} is damaged, and not that of ${name} (S38).`,
    {
      code: 'E2D_DATA_AGREES',
      remedy: `${runCheck}. If you are sure that its data is wrong, add --despite-majority.`,
    },
  );
}

function dataAgreesError(name: string, members: readonly HashedMember[]): E2dError {
  const verdict = compareDataHashes(members);
  if (verdict.kind === 'same') {
    return new E2dError(
      'All members now have the same data, but the corrupt alarm is still active.',
      {
        code: 'E2D_DATA_AGREES',
        remedy: words`Disarm the alarm: ${{ action: 'etcdctl-command', args: ['alarm', 'disarm'] }}`,
      },
    );
  }
  return verdict.kind === 'differing'
    ? new E2dError(
        `${name} has the same data as the majority. The data on ${joinWithAnd(verdict.names)} ` +
          'differs.',
        {
          code: 'E2D_DATA_AGREES',
          remedy: `${runCheck}. If you are sure that the majority is wrong, add --despite-majority.`,
        },
      )
    : new E2dError(
        `Cannot confirm that the data on ${name} is corrupt: the comparison of the members was ` +
          'inconclusive.',
        {
          code: 'E2D_DATA_AGREES',
          remedy: `${runCheck}. If you are sure that its data is wrong, add --despite-majority.`,
        },
      );
}
