import type { NodeContext } from '../../../machines/context.ts';
import { receivingMs } from '../../../machines/database-time.ts';
import type { Member } from '../../../machines/facts.ts';
import {
  lacksWrites,
  type MemberProblem,
  problemOf,
  type Statuses,
} from '../../../machines/member-health.ts';
import { departureBlocker } from '../../../machines/membership/change-results.ts';
import { leftOnRequest } from '../../../machines/membership/size.ts';
import { zoneOf } from '../../../machines/membership/zones.ts';
import { joinWithAnd } from '../../../machines/phrases.ts';
import { isListedAt, leaderStatus } from '../../../machines/quorum.ts';
import type { MemberReport } from '../../../machines/status-report.ts';

/** Returns the members as last observed, sorted by name. */
export function memberReports(
  {
    observation,
    silentSinceMs,
    peers,
    settings,
  }: Pick<NodeContext, 'observation' | 'silentSinceMs' | 'peers' | 'settings'>,
  nowMs: number,
): readonly MemberReport[] {
  if (observation === null) return [];
  const leader = leaderStatus(observation.statuses);
  const report = (member: Member): MemberReport => {
    const status = observation.statuses[member.id];
    const since = silentSinceMs[member.id];
    const zone = isListedAt(member, settings.peerUrl) ? settings.zone : zoneOf(member, peers);
    const problem = problemOf(member, observation.statuses);
    const withLeader = confirmedProblemOf(member, observation.statuses) ? 'degraded' : 'healthy';
    return {
      id: member.id,
      name: member.name,
      peerUrl: member.peerUrls[0] ?? '',
      clientUrl: member.clientUrls[0] ?? null,
      learner: member.learner,
      ...(lacksWrites(status) && { lacksWrites: true }),
      leader: member.id === leader?.memberId,
      health: status === undefined ? 'unhealthy' : status.leaderId ? withLeader : 'leaderless',
      ...(problem && { problem }),
      silentMs: since === undefined ? null : Math.max(0, nowMs - since),
      lagEntries: status && leader ? Math.max(0, leader.raftIndex - status.raftAppliedIndex) : null,
      revision: status?.revision ?? null,
      dbSizeBytes: status?.dbSizeBytes ?? null,
      dbInUseBytes: status?.dbSizeInUseBytes ?? null,
      ...(zone === undefined ? {} : { zone }),
    };
  };
  return observation.members.map(report).sort((a, b) => compareNames(a.name, b.name));
}

const stalledAfterMs = 15_000;

/**
 * Returns a problem that needs an operator. A member that is behind gets time first, because it
 * shows no progress while it receives the leader's database, or is defragmented.
 */
export function confirmedProblemOf(member: Member, statuses: Statuses): MemberProblem | null {
  const problem = problemOf(member, statuses);
  if (problem !== 'behind' && problem !== 'not-applying') return problem;
  const bytes = Math.max(...Object.values(statuses).map(({ dbSizeBytes }) => dbSizeBytes));
  const { stalledMs = 0, unappliedMs = 0 } = statuses[member.id] ?? {};
  return Math.max(stalledMs, unappliedMs) >= stalledAfterMs + receivingMs(bytes) ? problem : null;
}

/** The first `localeCompare` of a process takes 25 ms. Host names sort the same without it. */
function compareNames(a: string, b: string): number {
  return /[^a-z0-9.-]/.test(a + b) ? a.localeCompare(b) : Number(a > b) - Number(a < b);
}

/**
 * Lists the names of members for a sentence. One that has not started yet has no name, so its peer
 * URL is used.
 */
export function namesOf(members: readonly Pick<MemberReport, 'name' | 'peerUrl'>[]): string {
  return joinWithAnd(members.map(({ name, peerUrl }) => name || peerUrl));
}

/** Says why a member that was asked to leave is still there. */
export function refusedDepartureWarning({
  lastChange,
  identity,
  observation,
}: NodeContext): string | null {
  const found = departureBlocker(lastChange);
  if (found === null || lastChange?.kind !== 'refused') return null;
  const { members = [] } = observation ?? {};
  const member = members.find(({ id }) => id === lastChange.memberId);
  if (member === undefined || !leftOnRequest(member, identity, members.length)) return null;
  return `${found.cause} ${found.remedy}`.replace(/\.$/, '');
}
