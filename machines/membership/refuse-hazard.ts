import type { Member } from '../facts.ts';
import { committedIndex, memberName, usualLagEntries, votersOf } from '../quorum.ts';
import type { Refusal } from '../rules.ts';
import { blockedBy } from '../versions/known-problems.ts';
import type { ClusterEvidence } from './evidence.ts';

type MemberView = Pick<ClusterEvidence, 'members' | 'statuses'>;

/**
 * S23: returns the hazard that forbids defragmenting any member now, or null. `refuseRestart`
 * decides whether a member may be unavailable at all.
 */
export function refuseDefragmentation(view: MemberView): Refusal | null {
  const match = blockedBy('defragmentation', versionsOf(view));
  const receiver = match && view.members.find((member) => mayReceiveSnapshot(member, view));
  if (!match || !receiver) return null;
  const { hazard, version } = match;
  return {
    rule: 'S23',
    sentence:
      `${memberName(receiver)} may be receiving a snapshot, and with etcd ${version}, ` +
      `${hazard.sentence}`,
  };
}

/** A leader sends its whole database to a member that lacks more log entries than it retains. */
function mayReceiveSnapshot({ id, learner }: Member, { statuses }: MemberView): boolean {
  const own = statuses[id];
  const committed = committedIndex(statuses);
  if (learner || own === undefined || committed === undefined) return true;
  return committed - own.raftAppliedIndex > usualLagEntries;
}

/** S23: returns why the peer URLs of these members may not be changed now, or null. */
export function refuseUpdateOf(members: readonly Member[], view: MemberView): Refusal | null {
  const learner = members.find((member) => member.learner);
  const match = learner && blockedBy('learner', versionsOf(view));
  if (!learner || !match) return null;
  const { hazard, version } = match;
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
export function whyNoAddition(view: MemberView): string | null {
  const unreachable = votersOf(view.members).find(({ id }) => view.statuses[id] === undefined);
  const match = unreachable && blockedBy('membership', versionsOf(view));
  if (!unreachable || !match) return null;
  const { hazard, version } = match;
  return (
    `${memberName(unreachable)} is unreachable, and with etcd ${version}, ${hazard.sentence} (S23). ` +
    `To continue, ${hazard.remedy}`
  );
}

function versionsOf({ statuses }: MemberView): readonly string[] {
  return Object.values(statuses).map(({ version }) => version);
}
