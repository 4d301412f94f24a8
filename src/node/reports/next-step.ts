import { machine, runThere } from '../../../machines/advice/wording.ts';
import { writesAreRefused } from '../../../machines/defrag/quota.ts';
import type { Peer } from '../../../machines/facts.ts';
import { takeoverOf } from '../../../machines/lifecycle/clean-shutdown.ts';
import { observedPause } from '../../../machines/local-member/status.ts';
import { isNodeOfReportedMember } from '../../../machines/membership/members-without-e2d.ts';
import { desiredSizeOf, hasDataOfDepartedMember } from '../../../machines/membership/size.ts';
import { restartsUnderWay } from '../../../machines/rolling-restart/progress.ts';
import type { NodeSnapshot } from '../../../machines/runtime/snapshot.ts';
import { statePath } from '../../../machines/state-path.ts';
import type { MemberReport, StatusReport } from '../../../machines/status-report.ts';
import { say } from '../../base/errors/say.ts';
import { describeRestoreSteps } from '../../cluster/backup/reports/restore-steps.ts';
import { formatWholeSeconds } from '../../cluster/backup/reports/snapshot-status.ts';
import { namesOf } from '../../cluster/membership/member-reports.ts';
import type { PendingTimer } from '../driver/driver.ts';
import { credentialsWarning } from './causes.ts';
import {
  checkWarning,
  failsHandshake,
  type HealthInputs,
  nothingToDo,
  verdictOf,
} from './health.ts';
import { unremovedMemberWarning } from './unremoved-member-warning.ts';

/** The rest of the report, which the next step must not contradict. */
export interface NextStepInputs
  extends HealthInputs,
    Required<Pick<StatusReport, 'snapshots' | 'warnings' | 'warningKinds'>> {
  /** The members whose etcd serves, but whose e2d is unreachable. */
  readonly withoutE2d: readonly MemberReport[];
  /** The latest step of an etcd installation in progress, or null. */
  readonly installing: string | null;
  readonly timers: readonly PendingTimer[];
}

type NextStep = Required<Pick<StatusReport, 'next' | 'nextAction'>>;

const noStep: NextStep = { next: nothingToDo, nextAction: null };

function becauseOfWarning(action: string, warning: string): NextStep {
  return { next: `${action}: ${warning}`, nextAction: action };
}

/**
 * Returns what happens next, and who does it, for the most serious problem that this node knows of
 * in the cluster. It says that all is well only if there is no problem.
 */
export function describeNextStep(snapshot: NodeSnapshot, reported: NextStepInputs): NextStep {
  const step = findNextStep(snapshot, reported);
  return typeof step === 'string' ? { next: step, nextAction: step } : step;
}

function findNextStep(snapshot: NodeSnapshot, reported: NextStepInputs): NextStep | string {
  return (
    shutdownStep(snapshot) ??
    waitStep(reported) ??
    credentialsStep(snapshot) ??
    startupStep(snapshot, reported) ??
    fullDatabaseStep(snapshot) ??
    pauseStep(snapshot) ??
    handshakeStep(reported) ??
    membershipStep(snapshot, reported) ??
    stuckPeersStep(snapshot) ??
    missingE2dStep(reported) ??
    unreachableMembersStep(snapshot, reported) ??
    missingMembersStep(snapshot, reported) ??
    pendingRestartsStep(snapshot) ??
    warningStep(reported) ??
    firstProbeStep(snapshot) ??
    (verdictOf(reported) === 'well' ? noStep : unconfirmedStep(reported))
  );
}

/** Covers every remaining reason why `healthOf` does not call the cluster healthy. */
function unconfirmedStep({ members }: NextStepInputs): string {
  const awaited = members.filter(({ health, learner }) => learner || health !== 'healthy');
  return awaited.length === 0
    ? 'check the members again: the last check did not confirm that the cluster is healthy'
    : `wait for ${namesOf(awaited)} to be confirmed as healthy and voting`;
}

/** Reports a shutdown in progress first, so that no operator waits for an etcd that is stopping. */
function shutdownStep(snapshot: NodeSnapshot): string | null {
  if (snapshot.matches({ active: 'yielding' })) {
    if (takeoverOf(snapshot.context) !== null) {
      return say`stop etcd on this node, because new ${machine}s took over its cluster (rule S29)`;
    }
    return snapshot.context.successor === null
      ? say`stop etcd on this node, because two ${machine}s have the same member's data (rule S22)`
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

function waitStep({ waitingFor }: NextStepInputs): string | null {
  if (waitingFor === null) return null;
  const { rule, sentence } = waitingFor;
  return `wait: ${sentence}${rule === null ? '' : ` (rule ${rule})`}`;
}

/** Without credentials, whatever else e2d sees or plans is unreliable. */
function credentialsStep({ context }: NodeSnapshot): NextStep | null {
  const warning = credentialsWarning(context);
  return warning === null ? null : becauseOfWarning('an operator must act', warning);
}

function startupStep(snapshot: NodeSnapshot, { installing }: NextStepInputs): string | null {
  if (snapshot.hasTag('serving')) return null;
  const restoring = restoreStep(snapshot);
  if (restoring !== null) return restoring;
  return installing === null
    ? 'bring etcd into service'
    : `install etcd, and start it (${installing})`;
}

/** Describes the progress of a restore that this node takes part in. */
function restoreStep(snapshot: NodeSnapshot): string | null {
  if (!snapshot.matches({ active: 'restoringFromSnapshot' })) return null;
  const state = statePath(snapshot.value).replace(/^active\./, '');
  const [step = 'Waiting for the nodes to agree.'] = describeRestoreSteps([state]);
  const { choice, identity } = snapshot.context;
  const id = choice?.id ?? identity.plan?.plan.snapshot?.id;
  return `continue the restore${id === undefined ? '' : ` of ${id}`}: ${step.replace(/\.$/, '')}`;
}

/**
 * Describes what happens about a full database. A peer that needs an operator may be the one that
 * tried to free space and found nothing to free.
 */
function fullDatabaseStep(snapshot: NodeSnapshot): string | null {
  const { space } = snapshot.context;
  if (!writesAreRefused(snapshot.context)) return null;
  const postponed =
    space?.kind === 'refused' ? `. The last attempt was postponed: ${space.refusal.sentence}` : '';
  const stuck = snapshot.context.peers.filter(isStuck);
  return stuck.length > 0
    ? say`the database is full, so etcd rejects writes. An operator is needed on ${namesOf(stuck)}. ${runThere(
        stuck.map(({ name }) => name),
        'status',
      )} for details`
    : `free space in the database. etcd rejects writes until then${postponed}`;
}

/** S14: while the cluster is paused, e2d leaves all member problems to the operator. */
function pauseStep({ context }: NodeSnapshot): string | null {
  return observedPause(context)
    ? 'nothing while the cluster is paused. Run "e2d cluster resume" to end the pause'
    : null;
}

function handshakeStep({ members }: NextStepInputs): string | null {
  const rejected = members.filter(failsHandshake);
  return rejected.length === 0
    ? null
    : `an operator must check the certificates and the CA file on ${namesOf(rejected)} and on this node`;
}

/** Describes what happens to a suspected member. A missing member takes priority over a learner. */
function membershipStep({ context }: NodeSnapshot, { members }: NextStepInputs): string | null {
  const { suspicions, settings } = context;
  const suspicion = suspicions.find(({ ground }) => ground === 'gone') ?? suspicions[0];
  if (suspicion === undefined) return null;
  const warning = unremovedMemberWarning(context);
  if (warning !== null) return `no automatic action: ${warning} (rule S11)`;
  const { memberId, ground, sinceMs, lastMs, extraMs = 0 } = suspicion;
  const { healthCheckTimeoutMs, learnerTimeoutMs } = settings.policy;
  const name = namesOf(members.filter(({ id }) => id === memberId));
  const timeLeft = (timeoutMs: number) =>
    formatWholeSeconds(Math.max(0, timeoutMs - (lastMs - sinceMs)));
  return ground === 'gone'
    ? say`wait for ${name} to return. ${{ action: 'await-replacement', after: timeLeft(healthCheckTimeoutMs) }} (rule S11)`
    : `wait for the learner ${name} to catch up, then promote it. The attempt times out in ` +
        `${timeLeft(learnerTimeoutMs + extraMs)} (rule S13)`;
}

function stuckPeersStep({ context }: NodeSnapshot): string | null {
  const stuck = context.peers.filter(isStuck);
  if (stuck.length === 0) return null;
  return say`an operator is needed on ${namesOf(stuck)}. ${runThere(
    stuck.map(({ name }) => name),
    'status',
  )} for details`;
}

export function isStuck({ liveness, needsOperator }: Peer): boolean {
  return liveness === 'alive' && needsOperator === true;
}

function missingE2dStep({ withoutE2d }: NextStepInputs): string | null {
  return withoutE2d.length === 0
    ? null
    : say`an operator must ${{ action: 'revive-e2d', on: namesOf(withoutE2d) }}`;
}

function unreachableMembersStep(
  { context }: NodeSnapshot,
  { members, etcd }: NextStepInputs,
): string | null {
  const unreachable = members.filter(
    ({ id, health }) => id !== etcd.memberId && health !== 'healthy' && health !== 'degraded',
  );
  if (unreachable.length === 0) return null;
  const alive = context.peers.filter(({ liveness }) => liveness === 'alive');
  const supervised = unreachable.filter((member) =>
    alive.some((peer) => isNodeOfReportedMember(peer, member)),
  );
  return supervised.length === 0
    ? say`wait for ${namesOf(unreachable)}, where etcd and e2d are both unreachable. ${{ action: 'start-missing', nodes: 'e2d there' }}`
    : `wait for etcd on ${namesOf(supervised)} to respond. If it crashed or hangs, e2d restarts it`;
}

/** Describes how the cluster reaches its desired size. Any eligible node joins automatically. */
function missingMembersStep({ context }: NodeSnapshot, { members }: NextStepInputs): string | null {
  const desiredSize = desiredSizeOf(context.identity);
  if (context.identity.wantedSize !== undefined && members.length > desiredSize) {
    return (
      `remove ${members.length - desiredSize} of the ${members.length} members, one at a time, to ` +
      `reach the desired size of ${desiredSize} (rule S25)`
    );
  }
  if (members.length === 0 || members.length >= desiredSize) return null;
  const sizeText = `the cluster has ${members.length} of its ${desiredSize} members`;
  const others = context.peers.filter(
    (peer) =>
      peer.liveness === 'alive' && !members.some((one) => isNodeOfReportedMember(peer, one)),
  );
  const removed = others.filter((peer) => hasDataOfDepartedMember(peer, context.identity));
  const standbys = others.filter((peer) => !removed.includes(peer));
  if (standbys.length > 0) return `wait for ${namesOf(standbys)} to join: ${sizeText}`;
  const [first] = removed;
  return first === undefined
    ? say`${sizeText}. ${{ action: 'fill-seat' }}`
    : say`${sizeText}, and ${namesOf(removed)} ${removed.length === 1 ? 'was' : 'were'} removed by request. ${{ action: 'start-missing', nodes: 'e2d on another machine' }}, or ${{ action: 'run', args: ['node', 'return', first.name] }}`;
}

/** Describes the pending restarts for cluster-wide settings that an operator requested. */
function pendingRestartsStep({ context }: NodeSnapshot): string | null {
  const { left = [], refusedBy = [], obstacle: blocker } = restartsUnderWay(context) ?? {};
  if (refusedBy.length > 0) {
    return (
      `etcd on ${refusedBy.join(', ')} does not start with the desired ` +
      `settings${blocker === undefined ? '' : ` (${blocker.replace(/\.$/, '')})`}. Repeat or ` +
      'withdraw the request, as the warning below describes'
    );
  }
  return left.length === 0
    ? null
    : `restart etcd on ${left.join(', ')}, one at a time, as requested (rule ` +
        `S14)${blocker === undefined ? '' : `. Currently blocked: ${blocker}`}`;
}

/** An e2d that has just adopted a running etcd knows nothing about the other members yet. */
function firstProbeStep({ context }: NodeSnapshot): string | null {
  return context.observation === null
    ? 'wait a few seconds for the first health check of the members'
    : null;
}

function warningStep(reported: NextStepInputs): NextStep | null {
  const { warnings, warningKinds, snapshots, timers } = reported;
  const [mostSerious] = warnings;
  if (mostSerious === undefined) return null;
  if (warningKinds[0] !== 'backup' || (snapshots?.failures ?? 0) === 0) {
    return { ...becauseOfWarning(checkWarning, mostSerious), nextAction: null };
  }
  const retry = timers.find(({ id }) => id === 'snapshotRetry');
  const due = retry === undefined ? '' : ` in ${formatWholeSeconds(retry.leftMs)}`;
  return becauseOfWarning(`retry the snapshot${due}`, mostSerious);
}
