import type { Member, MemberId, MemberStatus } from './facts.ts';

/** How long a voter may lack committed entries and receive none, before no stop relies on it. */
export const catchUpMs = 3_000;

/**
 * Why no stop may rely on a member that answers:
 * - `behind`: it lacks committed entries and receives none, so it acknowledges no writes
 * - `not-applying`: it has committed entries and applies none, so it serves no clients
 * - `missing-files`: its database or WAL was deleted, so it cannot start again
 * - `wrong-peer-url`: the others look for it at its client port
 */
export const memberProblems = [
  'behind',
  'not-applying',
  'missing-files',
  'wrong-peer-url',
] as const;
export type MemberProblem = (typeof memberProblems)[number];

export type Statuses = Readonly<Record<MemberId, MemberStatus>>;

/** S14: the one judgement behind status and every stop. It is no evidence for a removal (S11). */
export function problemOf(member: Member, statuses: Statuses): MemberProblem | null {
  const status = statuses[member.id];
  if (status === undefined) return null;
  if ((status.stalledMs ?? 0) >= catchUpMs) return 'behind';
  if (status.lacksFiles) return 'missing-files';
  if ((status.unappliedMs ?? 0) >= catchUpMs) return 'not-applying';
  return isListedAtClientPort(member) ? 'wrong-peer-url' : null;
}

/** Other URLs prove nothing, because NAT or DNS may lead them to the peer port. */
function isListedAtClientPort({ peerUrls, clientUrls }: Member): boolean {
  const isClientUrl = (url: string) =>
    clientUrls.some((clientUrl) => clientUrl.endsWith(url.slice(url.indexOf(':'))));
  return peerUrls.length > 0 && peerUrls.every(isClientUrl);
}

/** Each problem, worded to follow a member's name. */
export const problemPhrases: Readonly<Record<MemberProblem, string>> = {
  behind: 'has not caught up with the leader',
  'not-applying': 'does not apply the writes that it receives',
  'missing-files': 'cannot start again, because its database or WAL is missing',
  'wrong-peer-url': 'has its client port as its peer URL',
};

/**
 * Tells whether a voter lacks entries that another member knows to be committed. That is normal for
 * a moment. The applied index does not count, because a member that applies slowly still votes.
 */
export function lacksEntries(status: MemberStatus, statuses: Statuses): boolean {
  if (status.learner || status.leaderId === null) return false;
  return Object.values(statuses).some(({ raftIndex }) => raftIndex > status.raftIndex);
}

/**
 * Tells whether a voter has yet to apply writes that another member has applied. The applied index
 * alone proves nothing: after etcd has loaded the leader's database, it can stay old until a write.
 */
export function hasUnappliedWrites(status: MemberStatus, statuses: Statuses): boolean {
  if (status.learner || status.raftAppliedIndex >= status.raftIndex) return false;
  return Object.values(statuses).some(({ revision }) => revision > status.revision);
}

/** A member reads its revision and its applied index one after the other, so one probe is not enough. */
export const lowerRevisionProbes = 3;

/**
 * S38: tells whether a member lacks more revisions than its lag explains, which is the sign of
 * skipped writes. An entry raises the revision by at most one. The other member's applied index
 * does not count, because it can stay old after a restart.
 */
export function hasLowerRevision(status: MemberStatus, all: readonly MemberStatus[]): boolean {
  const lacks = ({ clusterId, revision, raftIndex }: MemberStatus) =>
    clusterId === status.clusterId &&
    revision - status.revision > Math.max(0, raftIndex - status.raftAppliedIndex);
  return status.leaderId !== null && all.some(lacks);
}

export function lacksWrites(status: MemberStatus | undefined): boolean {
  return (status?.lowerRevisionProbes ?? 0) >= lowerRevisionProbes;
}
