import type { AnyEventObject } from 'xstate';
import type {
  ClusterAnswer,
  ErrorInfo,
  MembersObservation,
  Peer,
} from '../../../machines/facts.ts';
import type { NodeEvent } from '../../../machines/node/events.ts';
import type { OwnProbe } from '../../../machines/probe-facts.ts';
import { leaderStatus } from '../../../machines/quorum.ts';
import { timerNameOf } from '../../../machines/runtime/timers.ts';

/**
 * Describes an event in one line. It omits routine differences between probes (revisions, indexes),
 * so that events with equal summaries mean the same.
 */
export function summaryOf(event: AnyEventObject): string {
  const timer = timerNameOf(event.type);
  if (timer !== null) return `timer ${timer} expired`;
  const [, family, subject = ''] = xstateEventPattern.exec(event.type) ?? [];
  switch (family) {
    case 'init':
      return 'node started';
    case 'done.actor':
      return `${subject} finished${outcomeOf(event['output'])}`;
    case 'error.actor':
      return `${subject} failed: ${errorMessageOf(event['error'])}`;
    case 'snapshot':
      return `${subject} is still running`;
    default:
      return factSummary(event as NodeEvent);
  }
}

const xstateEventPattern = /^xstate\.(init|done\.actor|error\.actor|snapshot)\.?(.*)$/;

function factSummary(event: NodeEvent): string {
  switch (event.type) {
    case 'gossip.changed':
      return [gossipSummary(event.peers), ...(event.undiscovered ?? [])].join('; ');
    case 'cluster.surveyed':
      return clusterProbeSummary(event.answer);
    case 'etcd.probed':
      return probeSummary(event.probe);
    case 'members.observed':
      return membersSummary(event.observation);
    case 'members.unlisted':
      return (
        `cannot list the members (${event.fault.code}); known members that respond: ` +
        `${Object.keys(event.statuses).length}`
      );
    case 'etcd.exited':
      return event.reason.sentence;
    case 'loop.delayed':
      return `the event loop stalled for ${event.delayMs} ms`;
    case 'operator.stop.requested':
      return 'graceful shutdown requested';
    case 'operator.hurry.requested':
      return 'immediate shutdown requested';
    default:
      return event.type;
  }
}

function gossipSummary(peers: readonly Peer[]): string {
  if (peers.length === 0) return 'gossip shows no peers';
  const peerStates = peers.map(
    ({ name, liveness, status }) => `${name} ${liveness === 'alive' ? status : liveness}`,
  );
  return `gossip shows ${peerStates.join(', ')}`;
}

function clusterProbeSummary(answer: ClusterAnswer): string {
  if (answer.kind === 'silent') {
    return answer.candidate === undefined
      ? "no peer's etcd responds"
      : `cluster ${answer.candidate} responds, but another cluster that may be this node's ` +
          'does not';
  }
  if (answer.kind === 'several') {
    const ids = answer.clusters.map(({ clusterId }) => clusterId);
    return (
      `several clusters respond (${ids.join(', ')}), and this node cannot tell which is ` +
      'its own'
    );
  }
  const { clusterId, members, answering } = answer;
  return `cluster ${clusterId} responds: ${answering.length} of ${members.length} members`;
}

function probeSummary({ status, linearizable, serializable, alarms }: OwnProbe): string {
  const alarmText = alarms.length === 0 ? '' : `; alarms: ${alarms.join(', ')}`;
  if (!('memberId' in status)) return `etcd is unresponsive (${status.code})${alarmText}`;
  const role = status.learner ? ' as a learner' : '';
  if (serializable !== 'ok') return `etcd is not serving reads (${serializable.code})${alarmText}`;
  return linearizable === 'ok'
    ? `etcd is serving${role} and has quorum${alarmText}`
    : `etcd is serving${role}, but linearizable reads fail (${linearizable.code})${alarmText}`;
}

function membersSummary({ members, statuses }: MembersObservation): string {
  const unreachable = members.filter(({ id }) => statuses[id] === undefined);
  const leader = leaderStatus(statuses);
  const leaderName = members.find(({ id }) => id === leader?.memberId)?.name;
  const unreachableText =
    unreachable.length === 0 ? '' : ` (unreachable: ${unreachable.map(nameOrId).join(', ')})`;
  const learners = members.filter(({ learner }) => learner).map(nameOrId);
  return [
    `${members.length - unreachable.length} of ${members.length} members respond${unreachableText}`,
    leaderName === undefined ? 'no leader' : `${leaderName} is the leader`,
    ...(learners.length === 0 ? [] : [`learners: ${learners.join(', ')}`]),
  ].join('; ');
}

function nameOrId({ name, id }: { readonly name: string; readonly id: string }): string {
  return name === '' ? id : name;
}

/**
 * Describes the output of an effect if it is the result of a membership change. Other outputs show
 * in what the chart does.
 */
function outcomeOf(output: unknown): string {
  if (typeof output !== 'object' || output === null || !('kind' in output)) return '';
  if (output.kind === 'done') return ': done';
  if (output.kind === 'busy' && 'holder' in output)
    return `: busy, ${String(output.holder)} holds the lock`;
  if (output.kind === 'failed' && 'fault' in output) return `: ${errorMessageOf(output.fault)}`;
  if (output.kind !== 'refused' || !('refusal' in output)) return '';
  const { refusal } = output;
  if (typeof refusal !== 'object' || refusal === null) return ': refused';
  const message = 'sentence' in refusal ? ` (${String(refusal.sentence)})` : '';
  return `: refused by ${'rule' in refusal ? String(refusal.rule) : 'a rule'}${message}`;
}

function errorMessageOf(error: unknown): string {
  const hasMessage = typeof error === 'object' && error !== null && 'message' in error;
  return hasMessage ? String((error as ErrorInfo).message) : 'unknown cause';
}
