import { writesAreRefused } from '../../../machines/defrag/quota.ts';
import type { Peer } from '../../../machines/facts.ts';
import { takeoverOf } from '../../../machines/lifecycle/clean-shutdown.ts';
import { pauseSeen } from '../../../machines/member/status.ts';
import { hasDataOfDepartedMember, seatsOf } from '../../../machines/membership/size.ts';
import { isNodeOfReportedMember } from '../../../machines/membership/untended.ts';
import { restartsUnderWay } from '../../../machines/rolling-restart/progress.ts';
import type { NodeSnapshot } from '../../../machines/runtime/snapshot.ts';
import { statePath } from '../../../machines/state-path.ts';
import type { MemberReport, StatusReport } from '../../../machines/status-report.ts';
import { stepsIn } from '../../backup/reports/restore-steps.ts';
import { snapshotWarnings, wholeSeconds } from '../../backup/reports/snapshot-status.ts';
import { namesOf } from '../../membership/member-reports.ts';
import type { PendingTimer } from '../../runtime/driver.ts';
import { credentialsWarning } from './causes.ts';
import { checkWarning, type Judged, nothingToDo, verdictOf } from './health.ts';
import { keptWarning } from './kept-warning.ts';

/** The rest of the report, which the outlook must not contradict. */
export interface Reported extends Judged, Pick<StatusReport, 'snapshots' | 'warnings'> {
  readonly untended: readonly MemberReport[];
  /** The latest step of an etcd installation in progress, or null. */
  readonly installing: string | null;
  readonly timers: readonly PendingTimer[];
}

/**
 * Returns what happens next, and who does it, for the most serious problem that this node knows of
 * in the cluster. It says that all is well only if there is no problem.
 */
export function outlookOf(snapshot: NodeSnapshot, reported: Reported): string {
  return (
    shutdownOutlook(snapshot) ??
    ownWait(reported) ??
    missingCredentials(snapshot) ??
    ownStart(snapshot, reported) ??
    fullDatabaseOutlook(snapshot) ??
    endOfPause(snapshot) ??
    changeOfMembers(snapshot, reported) ??
    stuckPeersOutlook(snapshot) ??
    missingE2d(reported) ??
    silentMembers(snapshot, reported) ??
    missingMembersOutlook(snapshot, reported) ??
    pendingRestartsOutlook(snapshot) ??
    warned(reported) ??
    firstProbeOutlook(snapshot) ??
    (verdictOf(reported) === 'well' ? nothingToDo : unsettled(reported))
  );
}

/** Covers every remaining reason why `healthOf` does not call the cluster healthy. */
function unsettled({ members }: Reported): string {
  const awaited = members.filter(({ health, learner }) => learner || health !== 'healthy');
  return awaited.length === 0
    ? 'check the members again: the last check did not confirm that the cluster is healthy'
    : `wait for ${namesOf(awaited)} to be confirmed as healthy and voting`;
}

/** Reports a shutdown in progress first, so that no operator waits for an etcd that is stopping. */
function shutdownOutlook(snapshot: NodeSnapshot): string | null {
  if (snapshot.matches({ active: 'yielding' })) {
    if (takeoverOf(snapshot.context) !== null) {
      return 'stop etcd on this node, because new machines took over its cluster (rule S29)';
    }
    return snapshot.context.successor === null
      ? "stop etcd on this node, because two machines have the same member's data (rule S22)"
      : 'stop etcd on this node, because its cluster was replaced, and check the new cluster ' +
          '(rule S15)';
  }
  if (!snapshot.matches('stopping')) return null;
  if (snapshot.matches({ stopping: 'backingUp' })) {
    return 'take a final snapshot, then stop etcd and e2d as requested (rule S16)';
  }
  if (snapshot.matches({ stopping: 'storingChanges' })) {
    return 'back up the latest changes, then stop etcd and e2d as requested (rule S16)';
  }
  if (snapshot.matches({ stopping: 'recordingShutdown' })) {
    return 'store the last writes and the shutdown record, and then exit (rule S29)';
  }
  return snapshot.context.settings.keepEtcdOnExit
    ? 'stop e2d as requested, and leave etcd running (rule S16)'
    : 'stop etcd and then e2d, as requested (rule S16)';
}

function ownWait({ waitingFor }: Reported): string | null {
  if (waitingFor === null) return null;
  const { rule, sentence } = waitingFor;
  return `wait: ${sentence}${rule === null ? '' : ` (rule ${rule})`}`;
}

/** Without credentials, whatever else e2d sees or plans is unreliable. */
function missingCredentials({ context }: NodeSnapshot): string | null {
  const warning = credentialsWarning(context);
  return warning === null ? null : `an operator must act: ${warning}`;
}

function ownStart(snapshot: NodeSnapshot, { installing }: Reported): string | null {
  if (snapshot.hasTag('serving')) return null;
  const restoring = stepOfRestore(snapshot);
  if (restoring !== null) return restoring;
  return installing === null
    ? 'bring etcd into service'
    : `install etcd, and start it (${installing})`;
}

/** Describes the progress of a restore that this node takes part in. */
function stepOfRestore(snapshot: NodeSnapshot): string | null {
  if (!snapshot.matches({ active: 'restoringFromSnapshot' })) return null;
  const state = statePath(snapshot.value).replace(/^active\./, '');
  const [step = 'Waiting for the nodes to agree.'] = stepsIn([state]);
  const { choice, identity } = snapshot.context;
  const id = choice?.id ?? identity.plan?.plan.snapshot?.id;
  return `continue the restore${id === undefined ? '' : ` of ${id}`}: ${step.replace(/\.$/, '')}`;
}

/**
 * Describes what happens about a full database. A peer that needs an operator may be the one that
 * tried to free space and found nothing to free.
 */
function fullDatabaseOutlook(snapshot: NodeSnapshot): string | null {
  const { space } = snapshot.context;
  if (!writesAreRefused(snapshot.context)) return null;
  const held =
    space?.kind === 'refused' ? `. The last attempt was postponed: ${space.refusal.sentence}` : '';
  const stuck = snapshot.context.peers.filter(isStuck);
  return stuck.length > 0
    ? 'the database is full, so etcd rejects writes. An operator is needed on ' +
        `${namesOf(stuck)}. Run "e2d status" there for details`
    : `free space in the database. etcd rejects writes until then${held}`;
}

/** S14: while the cluster is paused, e2d leaves all member problems to the operator. */
function endOfPause({ context }: NodeSnapshot): string | null {
  return pauseSeen(context)
    ? 'nothing while the cluster is paused. Run "e2d cluster resume" to end the pause'
    : null;
}

/** Describes what happens to a suspected member. A missing member takes priority over a learner. */
function changeOfMembers({ context }: NodeSnapshot, { members }: Reported): string | null {
  const { suspicions, settings } = context;
  const suspicion = suspicions.find(({ ground }) => ground === 'gone') ?? suspicions[0];
  if (suspicion === undefined) return null;
  const kept = keptWarning(context);
  if (kept !== null) return `no automatic action: ${kept} (rule S11)`;
  const { memberId, ground, sinceMs, lastMs } = suspicion;
  const { healthCheckTimeoutMs, learnerTimeoutMs } = settings.policy;
  const name = namesOf(members.filter(({ id }) => id === memberId));
  const left = (timeoutMs: number) => wholeSeconds(Math.max(0, timeoutMs - (lastMs - sinceMs)));
  return ground === 'gone'
    ? `start ${name} again. If it is still down in ${left(healthCheckTimeoutMs)}, a new node ` +
        'can replace it (rule S11)'
    : `wait for the learner ${name} to catch up, then promote it. It has ` +
        `${left(learnerTimeoutMs)} left (rule S13)`;
}

function stuckPeersOutlook({ context }: NodeSnapshot): string | null {
  const stuck = context.peers.filter(isStuck);
  if (stuck.length === 0) return null;
  return `an operator is needed on ${namesOf(stuck)}. Run "e2d status" there for details`;
}

export function isStuck({ liveness, needsOperator }: Peer): boolean {
  return liveness === 'alive' && needsOperator === true;
}

function missingE2d({ untended }: Reported): string | null {
  return untended.length === 0
    ? null
    : `an operator must start e2d on ${namesOf(untended)}, or give it this node's gossip key`;
}

function silentMembers({ context }: NodeSnapshot, { members, etcd }: Reported): string | null {
  const silent = members.filter(({ id, health }) => id !== etcd.memberId && health !== 'healthy');
  if (silent.length === 0) return null;
  const alive = context.peers.filter(({ liveness }) => liveness === 'alive');
  const tended = silent.filter((member) =>
    alive.some((peer) => isNodeOfReportedMember(peer, member)),
  );
  return tended.length === 0
    ? `wait for ${namesOf(silent)}, where etcd and e2d are both unreachable. Start e2d there`
    : `wait for etcd on ${namesOf(tended)} to respond. e2d there restarts it if needed`;
}

/** Describes how the cluster reaches its desired size. Any eligible node joins automatically. */
function missingMembersOutlook({ context }: NodeSnapshot, { members }: Reported): string | null {
  const wanted = seatsOf(context.identity);
  if (context.identity.wantedSize !== undefined && members.length > wanted) {
    return (
      `remove ${members.length - wanted} of the ${members.length} members, one at a time, to ` +
      `reach the desired size of ${wanted} (rule S25)`
    );
  }
  if (members.length === 0 || members.length >= wanted) return null;
  const seats = `the cluster has ${members.length} of its ${wanted} members`;
  const others = context.peers.filter(
    (peer) =>
      peer.liveness === 'alive' && !members.some((one) => isNodeOfReportedMember(peer, one)),
  );
  const sentAway = others.filter((peer) => hasDataOfDepartedMember(peer, context.identity));
  const spare = others.filter((peer) => !sentAway.includes(peer));
  if (spare.length > 0) return `wait for ${namesOf(spare)} to join: ${seats}`;
  const [first] = sentAway;
  return first === undefined
    ? `${seats}. Start e2d on another machine, and it joins automatically`
    : `${seats}, and ${namesOf(sentAway)} ${sentAway.length === 1 ? 'was' : 'were'} removed by ` +
        `request. Start e2d on another machine, or run "e2d node return ${first.name}"`;
}

/** Describes the pending restarts for cluster-wide settings that an operator requested. */
function pendingRestartsOutlook({ context }: NodeSnapshot): string | null {
  const { left = [], refusedBy = [], obstacle } = restartsUnderWay(context) ?? {};
  if (refusedBy.length > 0) {
    return (
      `etcd on ${refusedBy.join(', ')} does not start with the desired ` +
      `settings${obstacle === undefined ? '' : ` (${obstacle.replace(/\.$/, '')})`}. Repeat or ` +
      'withdraw the request, as the warning below describes'
    );
  }
  return left.length === 0
    ? null
    : `restart etcd on ${left.join(', ')}, one at a time, as requested (rule ` +
        `S14)${obstacle === undefined ? '' : `. Currently blocked: ${obstacle}`}`;
}

/** An e2d that has just adopted a running etcd knows nothing about the other members yet. */
function firstProbeOutlook({ context }: NodeSnapshot): string | null {
  return context.observation === null
    ? 'wait a few seconds for the first health check of the members'
    : null;
}

function warned({ warnings, snapshots, timers }: Reported): string | null {
  const [gravest] = warnings;
  if (gravest === undefined) return null;
  const isOfSnapshots = gravest === snapshotWarnings(snapshots)[0];
  if (!isOfSnapshots || snapshots?.failures === 0) return `${checkWarning}: ${gravest}`;
  const retry = timers.find(({ id }) => id === 'snapshotRetry');
  const due = retry === undefined ? '' : ` in ${wholeSeconds(retry.leftMs)}`;
  return `retry the snapshot${due}: ${gravest}`;
}
