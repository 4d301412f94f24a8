import type { Member } from '../facts.ts';
import { committedIndex, memberName, usualLagEntries, votersOf } from '../quorum.ts';
import type { Refusal } from '../rules.ts';
import { blockedBy } from '../versions/known.ts';
import type { ClusterEvidence } from './evidence.ts';

type Sight = Pick<ClusterEvidence, 'members' | 'statuses'>;

/**
 * S23: returns the hazard that forbids defragmenting any member now, or null. `refuseRestart`
 * decides whether a member may be unavailable at all.
 */
export function refuseDefragmentation(sight: Sight): Refusal | null {
  const concern = blockedBy('defragmentation', versionsOf(sight));
  const receiver = concern && sight.members.find((member) => mayReceiveSnapshot(member, sight));
  if (!concern || !receiver) return null;
  const { hazard, version } = concern;
  return {
    rule: 'S23',
    sentence:
      `${memberName(receiver)} may be receiving a snapshot, and with etcd ${version}, ` +
      `${hazard.sentence}`,
  };
}

/** A leader sends its whole database to a member that lacks more log entries than it retains. */
function mayReceiveSnapshot({ id, learner }: Member, { statuses }: Sight): boolean {
  const own = statuses[id];
  const committed = committedIndex(statuses);
  if (learner || own === undefined || committed === undefined) return true;
  return committed - own.raftAppliedIndex > usualLagEntries;
}

/** S23: returns why the peer URLs of these members may not be changed now, or null. */
export function refuseUpdateOf(members: readonly Member[], sight: Sight): Refusal | null {
  const learner = members.find((member) => member.learner);
  const concern = learner && blockedBy('learner', versionsOf(sight));
  if (!learner || !concern) return null;
  const { hazard, version } = concern;
  return {
    rule: 'S23',
    sentence:
      `member ${memberName(learner)} is a learner, and with etcd ${version}, ` +
      `${hazard.sentence}`,
  };
}

/**
 * S23: returns the hazard that explains why etcd refused to add a member, or null. Only etcd knows
 * whether it can reach the other members, so the addition is tried first.
 */
export function whyNoAddition(sight: Sight): string | null {
  const silent = votersOf(sight.members).find(({ id }) => sight.statuses[id] === undefined);
  const concern = silent && blockedBy('membership', versionsOf(sight));
  if (!silent || !concern) return null;
  const { hazard, version } = concern;
  return (
    `${memberName(silent)} is unreachable, and with etcd ${version}, ${hazard.sentence} (S23). ` +
    `To continue, ${hazard.remedy}`
  );
}

function versionsOf({ statuses }: Sight): readonly string[] {
  return Object.values(statuses).map(({ version }) => version);
}
