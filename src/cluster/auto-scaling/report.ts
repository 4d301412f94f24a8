import { option, words } from '../../../machines/advice/wording.ts';
import { groupIsAwaited, instanceIsRetained } from '../../../machines/auto-scaling/decisions.ts';
import type { AutoScalingReport } from '../../../machines/auto-scaling/facts.ts';
import type { NodeContext } from '../../../machines/context.ts';
import { observedPause, quorumIsHeld } from '../../../machines/local-member/status.ts';
import { problemOf } from '../../../machines/member-health.ts';
import { servingVoters } from '../../../machines/membership/liveness.ts';
import { desiredSizeOf } from '../../../machines/membership/size.ts';
import { joinWithAnd } from '../../../machines/phrases.ts';
import { memberName } from '../../../machines/quorum.ts';
import { advise, takeAction } from '../../../machines/remedy.ts';
import { shellWords } from '../../../machines/shell-quote.ts';
import type { WaitReport } from '../../../machines/status-report.ts';
import { say } from '../../base/errors/say.ts';

/** What the lifecycle hooks add to a node's status. */
export interface GroupStatus {
  readonly report: AutoScalingReport;
  /** Why the node has not started. */
  readonly wait: WaitReport | null;
  readonly warnings: readonly string[];
}

export function groupStatus(context: NodeContext): GroupStatus {
  const { instance, servicePhase: phase, hookFault } = context;
  const found = [...(instance?.problems ?? []), ...(hookFault ? [hookFault.message] : [])];
  const kind = instance?.hook?.kind ?? null;
  const problems = [...new Set(found), ...(kind === 'retained' ? [retainedMessage(context)] : [])];
  const pendingHook = kind === 'retained' ? null : kind;
  const held = phase === 'handing-over' ? [handOverWarning(context)] : [];
  return {
    report: { phase, state: instance?.state ?? null, pendingHook, problems },
    wait: groupIsAwaited(context) ? groupWait(context) : null,
    warnings: [...held, ...problems.map((one) => `lifecycle hooks: ${one.replace(/\.$/, '')}`)],
  };
}

function retainedMessage({ instance, isExpendable }: NodeContext): string {
  const retained = 'AWS has retained this instance after its termination hook timed out';
  if (!isExpendable) return `${retained}. Do not terminate it yet: its disk may still be needed.`;
  const command = shellWords([
    ...['aws', 'autoscaling', 'terminate-instance-in-auto-scaling-group'],
    ...['--instance-id', instance?.hook?.instance ?? '', '--no-should-decrement-desired-capacity'],
  ]);
  return (
    `${retained}. Its disk is no longer needed. With your own AWS credentials, and AWS_REGION ` +
    `set to the region of this instance, run "${command}".`
  );
}

function groupWait(context: NodeContext): WaitReport {
  const { instance, hookFault } = context;
  const wait = (sentence: string) => ({ rule: null, sentence, command: null });
  if (instanceIsRetained(context)) {
    return wait('this node has stopped, and AWS has retained its instance. See the warning');
  }
  switch (instance?.destination) {
    case 'warm-pool':
      return wait('this instance is in the warm pool, and joins when AWS puts it into service');
    case 'termination':
      return hookFault === null
        ? wait('this node has stopped, and AWS may terminate its instance')
        : wait('this node has stopped, but cannot release its instance yet. See the warning');
    case null:
      return {
        rule: 'S1',
        sentence: 'cannot tell whether this instance is in service or in a warm pool',
        ...advise(
          takeAction('fix-cause', 'Fix the problem in the warning. e2d retries automatically.'),
          takeAction(
            'change-flags',
            words`Outside an Auto Scaling group, drop ${option('aws-lifecycle-hooks')}.`,
          ),
        ),
      };
    default:
      return wait('reading the lifecycle state of this instance');
  }
}

function handOverWarning(context: NodeContext): string {
  const blocker = handOverBlocker(context);
  const leaving = 'AWS is taking this instance out of service';
  return blocker === null
    ? `${leaving}, and its member is about to leave the cluster`
    : `${leaving}, but its member cannot leave yet: ${blocker}`;
}

/** S28: each blocker names a way out. */
function handOverBlocker(context: NodeContext): string | null {
  const { observation, peers, identity, instance } = context;
  if (observation === null || !quorumIsHeld(context)) {
    return 'this node sees no quorum, so its data may be needed. Restore quorum first';
  }
  if (observedPause(context)) return 'the cluster is paused. Run "e2d cluster resume"';
  const { members } = observation;
  const serving = servingVoters({ ...observation, peers }).filter(
    (one) => problemOf(one, observation.statuses) === null,
  );
  const missing = members.filter((one) => one.id !== identity.memberId && !serving.includes(one));
  if (missing.length > 0) {
    return `waiting for ${joinWithAnd(missing.map(memberName))} to serve, or to be replaced`;
  }
  const size = desiredSizeOf(identity);
  if (members.length === 1 && size === 1) {
    return say`it is the only member, and has no backup store. Run "${{ action: 'resize-command', size: 3 }}"`;
  }
  if (members.length >= size) return null;
  const capacity = instance?.capacity ?? size;
  const count = `the cluster has only ${members.length} of its ${size} members`;
  return capacity < size
    ? `${count}. Raise the group's desired capacity to ${size}, or set it to 0 to shut down`
    : `${count}. Waiting for a new instance to join`;
}
