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
import { type Judged, verdictOf } from './health.ts';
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
    (verdictOf(reported) === 'well' ? 'nothing: all is as it should be' : unsettled(reported))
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
      ? 'end the etcd of this node: the data of one member is on two machines (rule S22)'
      : 'end the etcd of this node, whose cluster another one has replaced, and look at that one (rule S15)';
  }
  if (!snapshot.matches('stopping')) return null;
  if (snapshot.matches({ stopping: 'backingUp' })) {
    return 'take a last snapshot, and then end etcd and e2d, as it was asked to (rule S16)';
  }
  if (snapshot.matches({ stopping: 'storingChanges' })) {
    return 'store the last changes, and then end etcd and e2d, as it was asked to (rule S16)';
  }
  if (snapshot.matches({ stopping: 'recordingShutdown' })) {
    return 'store the last writes and the shutdown record, and then exit (rule S29)';
  }
  return snapshot.context.settings.keepEtcdOnExit
    ? 'end e2d, as it was asked to; an etcd that runs here goes on (rule S16)'
    : 'end etcd, and then e2d, as it was asked to (rule S16)';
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
  return installing === null ? 'get etcd to serve' : `install etcd, and start it (${installing})`;
}

/** Describes the progress of a restore that this node takes part in. */
function stepOfRestore(snapshot: NodeSnapshot): string | null {
  if (!snapshot.matches({ active: 'restoringFromSnapshot' })) return null;
  const state = statePath(snapshot.value).replace(/^active\./, '');
  const [step = 'The nodes agree on it.'] = stepsIn([state]);
  const { choice, identity } = snapshot.context;
  const id = choice?.id ?? identity.plan?.plan.snapshot?.id;
  return `go on with the restore${id === undefined ? '' : ` of ${id}`}: ${step.replace(/\.$/, '')}`;
}

/**
 * Describes what happens about a full database. A peer that needs an operator may be the one that
 * tried to free space and found nothing to free.
 */
function fullDatabaseOutlook(snapshot: NodeSnapshot): string | null {
  const { space } = snapshot.context;
  if (!writesAreRefused(snapshot.context)) return null;
  const held =
    space?.kind === 'refused' ? `; the last attempt had to wait: ${space.refusal.sentence}` : '';
  const stuck = snapshot.context.peers.filter(isStuck);
  return stuck.length > 0
    ? `nothing by itself: etcd refuses writes for lack of room, and a person is needed at ${namesOf(stuck)}: "e2d status" there says what for`
    : `e2d makes room in the database, and etcd refuses writes until then${held}`;
}

/** S14: while the cluster is paused, e2d leaves all member problems to the operator. */
function endOfPause({ context }: NodeSnapshot): string | null {
  return pauseSeen(context)
    ? 'nothing by itself while the cluster is paused; "e2d cluster resume" ends that'
    : null;
}

/** Describes what happens to a suspected member. A missing member takes priority over a learner. */
function changeOfMembers({ context }: NodeSnapshot, { members }: Reported): string | null {
  const { suspicions, settings } = context;
  const suspicion = suspicions.find(({ ground }) => ground === 'gone') ?? suspicions[0];
  if (suspicion === undefined) return null;
  const kept = keptWarning(context);
  if (kept !== null) return `nothing by itself: ${kept} (rule S11)`;
  const { memberId, ground, sinceMs, lastMs } = suspicion;
  const { healthCheckTimeoutMs, learnerTimeoutMs } = settings.policy;
  const name = namesOf(members.filter(({ id }) => id === memberId));
  const left = (timeoutMs: number) => wholeSeconds(Math.max(0, timeoutMs - (lastMs - sinceMs)));
  return ground === 'gone'
    ? `wait for ${name}: start it, or e2d on a new machine, which takes its place in ${left(healthCheckTimeoutMs)} (rule S11)`
    : `wait for ${name}, which is new and gets its vote once it has caught up: it has ${left(learnerTimeoutMs)} left (rule S13)`;
}

function stuckPeersOutlook({ context }: NodeSnapshot): string | null {
  const stuck = context.peers.filter(isStuck);
  if (stuck.length === 0) return null;
  return `nothing by itself: a person is needed at ${namesOf(stuck)}: "e2d status" there says what for`;
}

export function isStuck({ liveness, needsOperator }: Peer): boolean {
  return liveness === 'alive' && needsOperator === true;
}

function missingE2d({ untended }: Reported): string | null {
  return untended.length === 0
    ? null
    : `nothing by itself: start e2d beside ${namesOf(untended)}, or give it the gossip key of this node`;
}

function silentMembers({ context }: NodeSnapshot, { members, etcd }: Reported): string | null {
  const silent = members.filter(({ id, health }) => id !== etcd.memberId && health !== 'healthy');
  if (silent.length === 0) return null;
  const alive = context.peers.filter(({ liveness }) => liveness === 'alive');
  const tended = silent.filter((member) =>
    alive.some((peer) => isNodeOfReportedMember(peer, member)),
  );
  return tended.length === 0
    ? `wait for ${namesOf(silent)} to come back, where neither etcd nor e2d answers: start them again`
    : `wait for ${namesOf(tended)} to answer: the e2d on that machine sees to its etcd`;
}

/** Describes how the cluster reaches its desired size. Any eligible node joins automatically. */
function missingMembersOutlook({ context }: NodeSnapshot, { members }: Reported): string | null {
  const wanted = seatsOf(context.identity);
  if (context.identity.wantedSize !== undefined && members.length > wanted) {
    return `have ${members.length - wanted} of the ${members.length} members leave, one by one: an operator wants a cluster of ${wanted} (rule S25)`;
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
    ? `nothing by itself: ${seats}; start e2d on another machine, and it joins`
    : `nothing by itself: ${seats}, and ${namesOf(sentAway)} ${sentAway.length === 1 ? 'was' : 'were'} told to leave; start e2d on another machine, or run "e2d node return ${first.name}"`;
}

/** Describes the pending restarts for cluster-wide settings that an operator requested. */
function pendingRestartsOutlook({ context }: NodeSnapshot): string | null {
  const { left = [], refusedBy = [], obstacle } = restartsUnderWay(context) ?? {};
  if (refusedBy.length > 0) {
    return `nothing by itself: etcd does not start with what was ordered on ${refusedBy.join(', ')}${obstacle === undefined ? '' : ` (${obstacle.replace(/\.$/, '')})`}. Repeat or withdraw the request, as the warning below describes`;
  }
  return left.length === 0
    ? null
    : `restart etcd on ${left.join(', ')}, one at a time, by an operator's order (rule S14)${obstacle === undefined ? '' : `; for now ${obstacle}`}`;
}

/** An e2d that has just adopted a running etcd knows nothing about the other members yet. */
function firstProbeOutlook({ context }: NodeSnapshot): string | null {
  return context.observation === null
    ? 'look at the members of the cluster, which is not done yet: ask again in a moment'
    : null;
}

function warned({ warnings, snapshots, timers }: Reported): string | null {
  const [gravest] = warnings;
  if (gravest === undefined) return null;
  const isOfSnapshots = gravest === snapshotWarnings(snapshots)[0];
  if (!isOfSnapshots || snapshots?.failures === 0)
    return `nothing by itself, but look at this: ${gravest}`;
  const retry = timers.find(({ id }) => id === 'snapshotRetry');
  const due = retry === undefined ? '' : ` in ${wholeSeconds(retry.leftMs)}`;
  return `try the snapshot again${due}: ${gravest}`;
}
