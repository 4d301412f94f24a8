import { runThere } from '../../../machines/advice/wording.ts';
import type { NodeContext } from '../../../machines/context.ts';
import { receivingMs } from '../../../machines/database-time.ts';
import type { MemberId } from '../../../machines/facts.ts';
import {
  isNodeOfReportedMember,
  membersWithoutE2d,
} from '../../../machines/membership/members-without-e2d.ts';
import { restartsUnderWay } from '../../../machines/rolling-restart/progress.ts';
import type { MemberReport } from '../../../machines/status-report.ts';
import { say } from '../../base/errors/say.ts';
import { memberReports, namesOf } from '../../cluster/membership/member-reports.ts';
import type { DriverEntry } from '../../cluster/shared/effects.ts';
import type { LogEvent } from '../../cluster/shared/log-events.ts';
import { isStuck } from './next-step.ts';

type Step = Pick<DriverEntry, 'atMs' | 'snapshot'>;

/** A restart of etcd or e2d is shorter than this, and is not reported. */
const reportAfterMs = 10_000;
/** A requested restart gets this long, plus the time to receive the leader's database. */
const plannedRestartMs = 60_000;

/**
 * The problems of another member where only one of etcd and e2d works. The key names the one that
 * is down. `stuck` means that etcd is down and needs an operator.
 */
const problemMessages = {
  etcd: {
    begins: (name: string) =>
      say`etcd on ${name} is unresponsive. Its e2d is running and handling this. ${runThere([name], 'status')} for details`,
    ends: (name: string) => `etcd on ${name} is responding again`,
  },
  stuck: {
    begins: (name: string) =>
      say`etcd on ${name} is unresponsive, and needs an operator. ${runThere([name], 'status')} for details`,
    ends: (name: string) => `etcd on ${name} is responding again`,
  },
  e2d: {
    begins: (name: string) =>
      say`etcd on ${name} is serving, but its e2d is unreachable, so nothing would restart it after a crash. ${{ action: 'revive-e2d' }}`,
    ends: (name: string) => `e2d on ${name} is reachable again`,
  },
} as const;

interface MemberProblem {
  readonly kind: keyof typeof problemMessages;
  readonly sinceMs: number;
  readonly isReported: boolean;
}

/**
 * Reports other members where only etcd or only e2d is missing, so that each node's log matches its
 * status. A node that is completely down is reported from gossip.
 */
export function memberEvents(): (step: Step) => readonly LogEvent[] {
  const known = new Map<MemberId, MemberProblem>();
  return ({ atMs, snapshot }) => {
    // Without quorum, every member may be unresponsive. That has its own event.
    if (!snapshot.matches({ active: { running: { quorum: 'held' } } })) return [];
    // A member may not answer while e2d has it hash its keys (S36).
    if (snapshot.context.probe?.isComparing) return [];
    return classifyOtherMembers(snapshot.context, atMs).flatMap(
      ({ member, kind: found }): readonly LogEvent[] => {
        const before = known.get(member.id);
        // A node that needs an operator retries occasionally, and briefly appears not to need one.
        const kind = before?.kind === 'stuck' && found === 'etcd' ? 'stuck' : found;
        const name = namesOf([member]);
        if (kind === 'none' || kind === 'gone') {
          known.delete(member.id);
          if (!before?.isReported || kind === 'gone') return [];
          return [
            {
              level: 'warn',
              news: 'member.whole',
              sentence: problemMessages[before.kind].ends(name),
            },
          ];
        }
        const problem = before?.kind === kind ? before : { kind, sinceMs: atMs, isReported: false };
        const current = found === 'etcd' ? found : kind;
        const delayMs = current === 'etcd' ? etcdDelayMs(name, snapshot.context) : reportAfterMs;
        const isDue = !problem.isReported && atMs - problem.sinceMs >= delayMs;
        known.set(member.id, isDue ? { ...problem, kind: current, isReported: true } : problem);
        if (!isDue) return [];
        return [
          { level: 'warn', news: 'member.half', sentence: problemMessages[current].begins(name) },
        ];
      },
    );
  };
}

function etcdDelayMs(name: string, context: NodeContext): number {
  if (!restartsUnderWay(context)?.left.includes(name)) return reportAfterMs;
  return plannedRestartMs + receivingMs(context.probe?.databaseBytes ?? 0);
}

interface ClassifiedMember {
  readonly member: MemberReport;
  /** `gone`: neither etcd nor e2d answers. */
  readonly kind: MemberProblem['kind'] | 'none' | 'gone';
}

function classifyOtherMembers(context: NodeContext, nowMs: number): readonly ClassifiedMember[] {
  const { peers, identity } = context;
  const members = memberReports(context, nowMs);
  const etcd = { memberId: identity.memberId, clientUrl: context.settings.clientUrl };
  const unsupervised = new Set(membersWithoutE2d({ members, peers, etcd }).map(({ id }) => id));
  const alive = peers.filter(({ liveness }) => liveness === 'alive');
  const kindOf = (member: MemberReport): ClassifiedMember['kind'] => {
    if (unsupervised.has(member.id)) return 'e2d';
    // A member without a name has never served.
    if (member.health !== 'unhealthy' || member.name === '') return 'none';
    const peersOfMember = alive.filter((peer) => isNodeOfReportedMember(peer, member));
    if (peersOfMember.length === 0) return 'gone';
    return peersOfMember.some(isStuck) ? 'stuck' : 'etcd';
  };
  return members
    .filter(({ id }) => id !== identity.memberId)
    .map((member) => ({ member, kind: kindOf(member) }));
}
