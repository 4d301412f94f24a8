import { machine, option, setOptions, type Wording, words } from '../advice/wording.ts';
import type { Member } from '../facts.ts';
import {
  countAddresses,
  hashesHaveAddress,
  hashesHaveSameMember,
  memberHash,
} from '../member-hashes.ts';
import { formatExactDuration } from '../phrases.ts';
import { votersOf } from '../quorum.ts';
import { advise, type Remedy, restartWith, takeAction, worded } from '../remedy.ts';
import type { Refusal } from '../rules.ts';
import type {
  ClusterEvidence,
  MembershipChange,
  MembershipPolicy,
  RecentDiskLosses,
} from './evidence.ts';
import { isAliveOrSuspect, nodeOf, nodeWithDataOf } from './liveness.ts';
import { desiredSizeOf } from './size.ts';

type Removal = Extract<MembershipChange, { kind: 'remove' }>;

/**
 * S14: removals per hour are capped. An earlier attempt on the same member does not count, and a
 * disk that is lost repeatedly counts once.
 */
export function refuseCapped(
  removal: Removal,
  evidence: ClusterEvidence,
  { maxRemovalsPerHour: cap }: MembershipPolicy,
): Refusal | null {
  const { removedLastHour, recentDiskLosses, members } = evidence;
  const recorded = removedLastHour.filter(
    (removed) => removed !== removal.memberId && !recentDiskLosses?.memberIds.includes(removed),
  );
  const removals = recorded.length + countAddresses(unrecordedRemovals(removal, evidence));
  if (removals >= cap) {
    return {
      rule: 'S14',
      sentence: `the hourly limit on removals is reached (${removals} removed, limit ${cap})`,
      ...advise(raiseCap(removals + 1, words`${higherCap}, or wait an hour.`)),
    };
  }
  // Without the lock, gossip may not show the last removal yet, and another may be under way.
  const missing = desiredSizeOf(evidence) - members.length;
  const possible = Math.max(removals, missing) + replacementsAhead(removal, evidence).length;
  if (evidence.isLocked || possible < cap) return refuseRepeatedDiskLoss(recentDiskLosses, cap);
  return {
    rule: 'S14',
    sentence:
      'the database is full, so members that are missing or are replaced first count toward the ' +
      `hourly limit on removals (${possible} counted, limit ${cap})`,
    ...advise(raiseCap(possible + 1, words`${higherCap}, or free space in the database.`)),
  };
}

/** Returns the removals that only witnesses know of. A dead node's announcement never expires. */
function unrecordedRemovals(
  { ground }: Removal,
  { clusterId, peers, removedLastHour, removalMarks = [] }: ClusterEvidence,
): readonly string[] {
  const witnesses = peers.filter((peer) => isAliveOrSuspect(peer) && peer.clusterId === clusterId);
  return [...removalMarks, ...witnesses.flatMap((peer) => peer.removalMarks ?? [])]
    .filter((hash) => !removedLastHour.some((id) => hashesHaveSameMember(hash, memberHash(id, ''))))
    .filter((hash) => ground.kind !== 'sameAddress' || !hashesHaveAddress([hash], ground.peerUrl));
}

/** Returns the voters whose nodes have lost their data too. The lowest member ID goes first. */
function replacementsAhead({ memberId }: Removal, evidence: ClusterEvidence): readonly Member[] {
  const { members, statuses, peers } = evidence;
  return votersOf(members)
    .filter(({ id }) => id < memberId && !statuses[id])
    .filter((voter) => nodeOf(voter, evidence) && !nodeWithDataOf(voter, peers));
}

const higherCap = setOptions(words`a higher ${option('max-removals-per-hour')}`);

function raiseCap(cap: number, text: Wording): Remedy {
  return { ...restartWith(option('max-removals-per-hour', cap)), ...worded(text) };
}

const minuteMs = 60_000;

/** A machine that keeps losing its disk is replaced with a back-off of up to 16 minutes. */
function refuseRepeatedDiskLoss(losses: RecentDiskLosses | undefined, cap: number): Refusal | null {
  const times = losses?.memberIds.length ?? 0;
  if (losses === undefined || times < cap) return null;
  const leftMs = Math.min(2 ** (times - cap), 16) * minuteMs - losses.sinceMs;
  if (leftMs <= 0) return null;
  return {
    rule: 'S14',
    sentence:
      `this node lost its disk ${times} times within an hour, so its member is replaced again ` +
      `only in ${formatExactDuration(leftMs)}`,
    ...advise(
      takeAction('repair-disk', words`Find out why this ${machine} loses its disk.`),
      raiseCap(times + 1, words`To replace it now, ${higherCap}.`),
    ),
  };
}
