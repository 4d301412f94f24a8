import type { LeavingMember } from '../../../machines/desired-state.ts';
import type { Member } from '../../../machines/facts.ts';
import { isToLeave } from '../../../machines/membership/size.ts';
import { checkDeparture } from '../../../machines/preflight/membership.ts';
import { healthyVoters, memberName, quorumMargin, votersOf } from '../../../machines/quorum.ts';
import { shellQuote } from '../../../machines/shell-quote.ts';
import { systemClock } from '../../clock/clock.ts';
import { E2dError } from '../../errors/e2d-error.ts';
import { sanitize } from '../../errors/sanitize.ts';
import {
  readClusterRequests,
  storeDepartureRequest,
} from '../../etcd/membership/cluster-requests.ts';
import {
  type ClusterObservation,
  probeCluster,
} from '../../etcd/membership/transfer-leadership.ts';
import { enforcePreflight } from '../../preflight/enforce.ts';
import { pauseUntilProgress } from '../client/await-progress.ts';
import { callerOf } from '../cluster/caller.ts';
import { type Bounds, type ClusterContext, inCluster } from '../cluster/cluster-session.ts';
import { LockWatch } from '../cluster/lock-watch.ts';
import { OperatorWatch, unmanagedMember } from '../cluster/operator-watch.ts';
import { selectMember } from '../cluster/select-member.ts';
import { standingBy } from '../cluster/standby-nodes.ts';
import type { Invocation } from '../command.ts';
import { countOf } from '../output/amounts.ts';
import { confirmUnlessYes } from '../output/confirm.ts';
import { isOn } from '../own-flags.ts';
import { checkCorruptAlarmForReplace, disarmCorruptAlarm } from './corrupt-alarm.ts';

export function run(invocation: Invocation): Promise<number> {
  return requestDeparture(invocation);
}

/** Asks a member to leave. With `mayReturn`, its node may rejoin as a new member. */
export async function requestDeparture(
  invocation: Invocation,
  after: Pick<LeavingMember, 'mayReturn'> = {},
): Promise<number> {
  const { terminal } = invocation;
  return inCluster(invocation, async ({ etcd, bounds, known, session }) => {
    const { endpoints } = known;
    const seen = await probeCluster({ own: etcd, endpoints }, bounds.signal);
    const member = selectMember(invocation.args[0], seen.members, known);
    const name = memberName(member);
    if (seen.members.length === 1) throw lastMemberError(name);
    const { record, orders } = await readClusterRequests(etcd, bounds);
    const standbys = standingBy(known.report, seen.members, record);
    // Other members may have been asked to leave and still be listed.
    const staying = seen.members.filter((one) => one === member || !isToLeave(one, record));
    terminal.out(
      `${sanitize(describeDeparture(member, { ...seen, members: staying }, standbys))}\n`,
    );
    const isDespiteMajority = isOn('despite-majority', invocation);
    const alarm = after.mayReturn
      ? await checkCorruptAlarmForReplace(
          member,
          { seen, reached: { etcd, bounds, known } },
          isDespiteMajority,
        )
      : null;
    if (alarm !== null) terminal.out(`${sanitize(alarm)}\n`);
    const [, other = etcd] = [...seen.found].find(([id]) => id !== member.id) ?? [];
    enforcePreflight(checkDeparture(member, seen), terminal.err);
    if (isOn('dry-run', invocation)) return 0;
    const before = record.leaving?.find(({ id }) => id === member.id);
    const isAlreadyRequested = before?.isEnding !== true && before?.mayReturn === after.mayReturn;
    if (before === undefined || !isAlreadyRequested || alarm !== null) {
      const message = `${name} will ${after.mayReturn ? 'be replaced' : 'leave permanently'}.`;
      await confirmUnlessYes({ sentence: message, word: name }, invocation, session.signal);
      if (alarm !== null) await disarmCorruptAlarm(other, bounds);
      const by = callerOf(session.environment);
      const request = { by, at: systemClock.wallTime(), seen: { record, orders } };
      const changeRequest = { ...request, member: { id: member.id, name, ...after } };
      await storeDepartureRequest(etcd, changeRequest, bounds).catch(async (problem: unknown) => {
        // The request failed and the data still differs, so raise the alarm again.
        if (alarm !== null) await etcd.raise({ memberId: member.id, kind: 'corrupt' }, bounds);
        throw problem;
      });
    }
    // Always wait during an alarm: it may return before the member leaves, and block the removal.
    const isAwaited = isOn('wait', invocation) || alarm !== null;
    if (isAwaited) {
      const clearBlocker =
        alarm === null ? async () => {} : () => disarmCorruptAlarm(other, bounds);
      const needsMe = alarm !== null;
      const lock = new LockWatch(invocation.terminal.err);
      await waitForRemoval(member, { known, clearBlocker, needsMe, lock }, bounds);
      // A check that was already running may raise the alarm once more.
      await clearBlocker().catch(() => undefined);
    }
    const done = isAwaited ? 'has left the cluster' : 'was asked to leave';
    const nextStep = after.mayReturn
      ? 'its node or a standby node will join as a new member'
      : `to undo this, run "e2d node return ${shellQuote(name)}"`;
    const message = `${name} ${done}; ${nextStep}.`;
    terminal.out(`${sanitize(message)}\n`);
    return 0;
  });
}

function lastMemberError(name: string): E2dError {
  return new E2dError(`${name} cannot leave, because it is the only member of the cluster.`, {
    code: 'E2D_LAST_MEMBER',
    remedy: 'Add members first: run "e2d cluster set --size 3".',
  });
}

function describeDeparture(
  member: Member,
  { members, statuses }: ClusterObservation,
  standbys: readonly string[],
): string {
  const remaining = members.filter((one) => one !== member);
  const healthy = healthyVoters(remaining, statuses).length;
  const margin = quorumMargin(healthy, votersOf(remaining).length);
  const name = memberName(member);
  const after =
    `Without ${name}, the cluster has ${countOf(remaining.length, 'member')} and tolerates ` +
    `${countOf(Math.max(0, margin), 'failure')}`;
  return standbys.length === 0
    ? `${after}. No standby node is available to replace it.`
    : `${after}, until the standby node ${standbys[0]} replaces it.`;
}

interface RemovalWatch {
  readonly known: ClusterContext;
  /** Called on every poll to clear whatever blocks the removal. */
  readonly clearBlocker: () => Promise<void>;
  /** True if only this command can clear that blocker. */
  readonly needsMe: boolean;
  readonly lock: LockWatch;
}

async function waitForRemoval(
  member: Member,
  { known: { everywhere: clients, askAgain, address }, clearBlocker, needsMe, lock }: RemovalWatch,
  bounds: Bounds,
): Promise<void> {
  const watch = new OperatorWatch();
  const pause = pauseUntilProgress(address, { longestMs: 500, signal: bounds.signal });
  for (;;) {
    // A failure here is retried at the next poll.
    await clearBlocker().catch(() => undefined);
    const requests = await Promise.any(
      clients.map((one) => readClusterRequests(one, bounds)),
    ).catch(() => null);
    const found = await Promise.any(clients.map((etcd) => etcd.memberList(bounds))).catch(
      () => null,
    );
    if (found !== null && !found.members.some(({ id }) => id === member.id)) return;
    // The record was read before the member list, so it must name a member that is still leaving.
    const { leaving = [] } = requests?.record ?? { leaving: [member] };
    if (!leaving.some(({ id }) => id === member.id)) throw cancelledError(member);
    // During a corruption alarm, the removal depends on this command, so it must keep running.
    const report = needsMe ? null : await askAgain();
    watch.check(report, unmanagedMember(report, memberName(member)));
    await lock.check(clients, bounds);
    await pause().catch(() => {
      const name = memberName(member);
      throw needsMe
        ? new E2dError(
            `${name} has not left yet. etcd may raise the corrupt alarm again, which blocks the ` +
              'removal.',
            {
              code: 'E2D_INTERRUPTED',
              remedy: 'Run the command again, and wait until it reports that the member has left.',
            },
          )
        : new E2dError(`Stopped waiting. The removal of ${name} continues in the background.`, {
            code: 'E2D_INTERRUPTED',
            remedy: `To cancel it, run "e2d node return ${shellQuote(name)}".`,
          });
    });
  }
}

function cancelledError(member: Member): E2dError {
  return new E2dError(
    `${memberName(member)} stays in the cluster, because the request was cancelled.`,
    {
      code: 'E2D_SUPERSEDED',
      remedy: 'Run "e2d cluster history" to see who cancelled it.',
    },
  );
}
