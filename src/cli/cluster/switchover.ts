import type { Member } from '../../../machines/facts.ts';
import {
  decideSwitchover,
  type SwitchoverRefusal,
} from '../../../machines/membership/switchover.ts';
import { memberName } from '../../../machines/quorum.ts';
import { systemClock } from '../../base/clock/clock.ts';
import { E2dError } from '../../base/errors/e2d-error.ts';
import { sanitize } from '../../base/errors/sanitize.ts';
import {
  type EtcdCluster,
  handOver,
  type LeadershipTransferResult,
  probeCluster,
} from '../../cluster/membership/transfer-leadership.ts';
import type { Invocation } from '../command.ts';
import { refuseChangeInObserveMode, withOwnCluster } from '../etcd/own-cluster.ts';
import { commandFlag, isOn } from '../own-flags.ts';
import { inSession } from '../session.ts';

/** What `--json` prints. Members are identified by name. */
interface SwitchoverReport {
  /** The leader before the switchover. */
  readonly from: string;
  /** The intended leader. Equals `from` if that member already leads. */
  readonly to: string;
  /** The current leader. */
  readonly leader: string;
  /** An upper bound on the time without a leader. Null if nothing was done. */
  readonly leaderlessMs: number | null;
}

export async function run(invocation: Invocation): Promise<number> {
  return inSession(invocation, (session) => {
    refuseChangeInObserveMode(invocation, session);
    return withOwnCluster(invocation, session, async (cluster) => {
      await switchOver(cluster, invocation, session.signal);
      return 0;
    });
  });
}

async function switchOver(
  cluster: EtcdCluster,
  invocation: Invocation,
  signal: AbortSignal,
): Promise<void> {
  const { terminal } = invocation;
  const isJson = isOn('json', invocation);
  const print = (message: string, report?: SwitchoverReport) => {
    if (!isJson) terminal.out(`${sanitize(message)}\n`);
    else if (report !== undefined) terminal.out(`${JSON.stringify(report, null, 2)}\n`);
  };
  const target = commandFlag('to', invocation) as string | undefined;
  const seen = await probeCluster(cluster, signal);
  const decision = decideSwitchover(seen, target ?? null);
  if (decision.kind === 'refused') throw refusedError(decision);
  const from = memberName(decision.leader);
  if (decision.kind === 'leadsAlready') {
    print(`${from} is already the leader.`, { from, to: from, leader: from, leaderlessMs: null });
    return;
  }
  const to = memberName(decision.to);
  if (isOn('dry-run', invocation)) {
    const report = { from, to, leader: from, leaderlessMs: null };
    print(`Would transfer leadership from ${from} to ${to}.`, report);
    return;
  }
  print(`Transferring leadership from ${from} to ${to}.`);
  const request = { seen, from: decision.leader.id, to: decision.to.id };
  const outcome = await handOver(request, { ...cluster, clock: systemClock, signal });
  const leader = seen.members.find(({ id }) => id === outcome.leaderId);
  // Without --to, any new leader counts as success.
  const isDone = target === undefined ? request.from !== leader?.id : request.to === leader?.id;
  if (leader === undefined || !isDone) throw failedError({ from, to, leader, outcome });
  const { leaderlessMs } = outcome;
  const name = memberName(leader);
  print(
    `Done: ${name} is the leader. Observed time without a leader: at most ${leaderlessMs} ms.`,
    {
      from,
      to,
      leader: name,
      leaderlessMs,
    },
  );
}

function refusedError({ obstacle, sentence, remedy }: SwitchoverRefusal): E2dError {
  return obstacle === 'unknownMember'
    ? new E2dError(sentence, { code: 'E2D_UNKNOWN_MEMBER', remedy })
    : new E2dError(sentence, { code: 'E2D_SWITCHOVER_REFUSED', remedy });
}

interface Failure {
  readonly from: string;
  readonly to: string;
  readonly leader: Member | undefined;
  readonly outcome: LeadershipTransferResult;
}

function failedError({ from, to, leader, outcome: { fault } }: Failure): E2dError {
  const why = fault === null ? '' : ` (${fault.message})`;
  const message =
    leader === undefined
      ? `No leader has been elected yet after the transfer from ${from} to ${to}${why}.`
      : `The transfer to ${to} failed${why}. The leader is ${memberName(leader)}.`;
  return new E2dError(message, {
    code: 'E2D_SWITCHOVER_FAILED',
    remedy: 'Check "e2d status", and run this command again when all members are healthy.',
  });
}
