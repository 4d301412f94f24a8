import type { LeavingMember } from '../../../machines/desired-state.ts';
import { quotedCommand } from '../../../machines/suggested-command.ts';
import { systemClock } from '../../base/clock/clock.ts';
import { sanitize } from '../../base/errors/sanitize.ts';
import { enforcePreflight } from '../../base/preflight/enforce.ts';
import {
  type CheckedDeparture,
  checkDeparturePlan,
  type DeparturePlan,
  followDeparture,
  planDeparture,
  type ReachedCluster,
  readShortfall,
  requestDeparture,
  type Shortfall,
} from '../../cluster/membership/departure.ts';
import { callerOf } from '../cluster/caller.ts';
import { type ClusterCall, inCluster } from '../cluster/cluster-session.ts';
import { withRefusedRemoval } from '../cluster/refused-removal.ts';
import { unmanagedMember, waitForCluster } from '../cluster/wait.ts';
import type { Invocation } from '../command.ts';
import { countOf } from '../output/amounts.ts';
import { confirmUnlessYes } from '../output/confirm.ts';
import { isOn } from '../own-flags.ts';

export function run(invocation: Invocation): Promise<number> {
  return runDeparture(invocation);
}

/** Asks a member to leave. With `mayReturn`, its node may rejoin as a new member. */
export async function runDeparture(
  invocation: Invocation,
  after: Pick<LeavingMember, 'mayReturn'> = {},
): Promise<number> {
  const print = (line: string) => invocation.terminal.out(`${sanitize(line)}\n`);
  return inCluster(invocation, async (call) => {
    const { environment, signal } = call.session;
    const cluster = reachedCluster(call);
    const planned = await planDeparture(invocation.args[0], after, cluster);
    print(describeDeparture(planned, after));
    const isDespiteMajority = isOn('despite-majority', invocation);
    const plan = await checkDeparturePlan(
      planned,
      { isDespiteMajority, onHashing: print },
      cluster,
    );
    const { name } = plan.leaving;
    const disarms = plan.disarmsThrough !== null;
    if (disarms) {
      print(
        `This disarms etcd's corrupt alarm, so the cluster accepts writes again. Until ${name} has ` +
          'left, reads from it may return wrong data.',
      );
    }
    enforcePreflight(plan.findings, invocation.terminal.err);
    if (isOn('dry-run', invocation)) return 0;
    if (!plan.isAlreadyRequested || disarms) {
      const message = `${name} will ${after.mayReturn ? 'be replaced' : 'leave permanently'}.`;
      await confirmUnlessYes({ sentence: message, word: name }, invocation, signal);
      await requestDeparture(
        plan,
        { by: callerOf(environment), at: systemClock.wallTime() },
        cluster,
      );
    }
    // Always wait during an alarm: it may return before the member leaves, and block the removal.
    const isAwaited = isOn('wait', invocation) || disarms;
    if (isAwaited) await waitForRemoval(plan, call);
    const done = isAwaited ? 'has left the cluster' : 'was asked to leave';
    const nextStep = after.mayReturn
      ? 'its node or a standby node will join as a new member'
      : `to reverse this, run ${quotedCommand('node', 'return', name)}`;
    print(`${name} ${done}; ${nextStep}.`);
    const shortfall = isAwaited && (await readShortfall(plan, cluster));
    if (shortfall) print(describeShortfall(shortfall));
    return 0;
  });
}

function reachedCluster({ etcd, bounds, known }: ClusterCall): ReachedCluster {
  const { endpoints, everywhere, report } = known;
  return { etcd, endpoints, everywhere, report, bounds };
}

function describeDeparture(
  { leaving, remaining, margin, standbys }: DeparturePlan,
  { mayReturn }: Pick<LeavingMember, 'mayReturn'>,
): string {
  const after =
    `Without ${leaving.name}, the cluster has ${countOf(remaining, 'member')} and tolerates ` +
    countOf(margin, 'failure');
  if (standbys.length > 0) return `${after}, until the standby node ${standbys[0]} replaces it.`;
  return mayReturn
    ? `${after}, until its node has rejoined.`
    : `${after}. No standby node is available to replace it.`;
}

function describeShortfall({ missing, margin }: Shortfall): string {
  return (
    `The cluster is ${missing === 1 ? 'one member' : `${missing} members`} short, and tolerates ` +
    `${countOf(margin, 'failure')} until a new member has joined. Run "e2d status" to follow that.`
  );
}

function waitForRemoval(plan: CheckedDeparture, call: ClusterCall): Promise<void> {
  const { name } = plan.leaving;
  const disarms = plan.disarmsThrough !== null;
  return waitForCluster(call, {
    intervalMs: 500,
    async readProgress() {
      if (await followDeparture(plan, reachedCluster(call))) return { isDone: true };
      // During a corruption alarm, the removal depends on this command, so it must keep running.
      const report = disarms ? null : await call.known.askAgain();
      const own = { isDone: false, report, missing: unmanagedMember(report, name) };
      const progress = await withRefusedRemoval(own, call.known.everywhere, call.bounds);
      return disarms ? { ...progress, missing: null } : progress;
    },
    interrupted: disarms
      ? {
          message:
            `${name} has not left yet. etcd may raise the corrupt alarm again, which blocks the ` +
            'removal.',
          remedy: 'Run the command again, and wait until it reports that the member has left.',
        }
      : {
          message: `Stopped waiting. The removal of ${name} continues in the background.`,
          remedy: `To cancel it, run ${quotedCommand('node', 'return', name)}.`,
        },
  });
}
