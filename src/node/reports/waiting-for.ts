import { option, setOptions, type Wording, words } from '../../../machines/advice/wording.ts';
import { isBackupDamage } from '../../../machines/backup/defects.ts';
import { liveDataFillsQuota, writesAreRefused } from '../../../machines/defrag/quota.ts';
import { adviceOnSource } from '../../../machines/lifecycle/restore-from.ts';
import { isBoundByRollback, rollbackPlanStep } from '../../../machines/lifecycle/rollback.ts';
import { clusterIsForeign } from '../../../machines/local-member/status.ts';
import { runsWithQuorum } from '../../../machines/quorum.ts';
import {
  type Advice,
  abandonBackup,
  adviceOf,
  advise,
  runCommand,
  takeAction,
} from '../../../machines/remedy.ts';
import { rollbackProposer } from '../../../machines/restore-requests/claims.ts';
import type { NodeSnapshot } from '../../../machines/runtime/snapshot.ts';
import type { WaitReport } from '../../../machines/status-report.ts';
import {
  namedPoint,
  quotedCommand,
  type SuggestedCommand,
} from '../../../machines/suggested-command.ts';
import { liveDataFullReport } from '../../cluster/defrag/database-log-events.ts';
import { lockedDatabaseWait } from './locked-database.ts';
import { quorumWait } from './lost-quorum.ts';
import { rivalWarning } from './rival-warning.ts';
import { splitWait } from './split.ts';

/** Returns what a node is waiting for, and the rule that requires it. Null if it is not waiting. */
export function waitingFor(snapshot: NodeSnapshot): WaitReport | null {
  return (
    waitBeforeQuorum(snapshot) ??
    quorumWait(snapshot) ??
    fullDatabaseWait(snapshot) ??
    etcdBackoffWait(snapshot) ??
    learnerWait(snapshot) ??
    pendingRollbackWait(snapshot) ??
    rollbackFailureWait(snapshot) ??
    rivalClusterWait(snapshot) ??
    stuck(snapshot)
  );
}

/** Tells whether `waitingFor` returns the wait for quorum. */
export function isWaitingForQuorum(snapshot: NodeSnapshot): boolean {
  return waitBeforeQuorum(snapshot) === null && quorumWait(snapshot) !== null;
}

/** Tells whether a restore keeps retrying a backup that is damaged or cannot be opened. */
export function retriesDamagedBackup(wait: WaitReport | null): boolean {
  if (wait?.command !== null) return false;
  return (wait.remedies ?? []).some(
    (remedy) => remedy.kind === 'action' && remedy.action === 'choose-backup',
  );
}

/** These waits take precedence over a loss of quorum. */
function waitBeforeQuorum(snapshot: NodeSnapshot): WaitReport | null {
  return (
    decisionWait(snapshot) ??
    bootstrapPlanWait(snapshot) ??
    failedUndoWait(snapshot) ??
    restoreWait(snapshot) ??
    refusedChangeWait(snapshot) ??
    failedChangeWait(snapshot) ??
    foreignEtcdWait(snapshot) ??
    splitWait(snapshot.context) ??
    lockedDatabaseWait(snapshot)
  );
}

function decisionWait({ context, hasTag }: NodeSnapshot): WaitReport | null {
  const { decision, fault } = context;
  if (!hasTag('deciding') || decision === null || decision.kind === 'act') return null;
  const { rule, reason: message } = decision;
  if (decision.kind === 'refuse') return { rule, sentence: message, command: null };
  const { command = null, remedies } = decision;
  // Between two attempts of a failed restore, the remedies must still name its restore points.
  const isRetrying = fault !== null && message.endsWith(fault.message);
  const ofRestore = isRetrying && isBackupDamage(fault.code) ? backupRemedies(context) : {};
  const wait = { rule, sentence: message, command, ...(remedies && { remedies }) };
  return { ...withChoice(wait, context), ...ofRestore };
}

/** S35: a remedy that names one of several histories must not hide the others. */
function withChoice(wait: WaitReport, { storePoint }: NodeSnapshot['context']): WaitReport {
  if (storePoint?.choice === undefined) return wait;
  const { name, choice } = storePoint;
  const { remedies = [] } = wait;
  const offerIndex = remedies.findIndex(
    (one) => one.kind === 'command' && one.args[0] === 'restore' && one.args[1] === name,
  );
  if (offerIndex < 0) return wait;
  const points = [...new Set([name, ...choice.names])].map(namedPoint);
  const commands = points.map((point) => quotedCommand('restore', point));
  const others = points
    .slice(1)
    .map((point) => runCommand(['restore', point], { when: 'To restore another history instead' }));
  return {
    ...wait,
    sentence: `${wait.sentence}. Before you restore, note that ${choice.why} You can run ${commands.join(' or ')}`,
    ...adviceOf(remedies.toSpliced(offerIndex + 1, 0, ...others)),
    // A command would alert an operator to a wait that can still end automatically.
    ...(wait.command === null && { command: null }),
  };
}

function bootstrapPlanWait({ context }: NodeSnapshot): WaitReport | null {
  const { planStep, launch, path } = context;
  if (planStep?.kind !== 'wait' || launch !== null || path !== 'bootstrap-new') return null;
  return { rule: 'S7', sentence: planStep.reason, ...lostCoordinatorAdvice(context) };
}

/** S28: a rebuild was refused, and this node cannot return to the data that it had before. */
function failedUndoWait(snapshot: NodeSnapshot): WaitReport | null {
  const { wayBackIsGone, identity, fault, lastExit } = snapshot.context;
  if (!wayBackIsGone || identity.plan?.plan.snapshot?.isRebuild !== true) return null;
  const isBlocked = snapshot.matches({ active: { running: { etcd: 'obstructed' } } }) && !lastExit;
  const isRefused =
    snapshot.matches({ active: { restoringFromSnapshot: 'faltering' } }) &&
    fault?.code === 'E2D_DATA_AT_STAKE';
  if (!isBlocked && !isRefused) return null;
  const cause = isBlocked && fault !== null ? `: ${fault.message}` : '. The log has the cause';
  return {
    rule: 'S15',
    sentence: `the rebuild was refused because the cluster had quorum again, and reversing it failed${cause}`,
    ...advise(
      takeAction(
        'fix-cause',
        words`Fix the cause, and ${{ action: 'restart' }}. It then reverses the rebuild.`,
      ),
      takeAction(
        'move-data-aside',
        words`Or, if the other nodes have quorum, ${{ action: 'stop' }}, move the directory "member" out of the data directory, and ${{ action: 'start-again' }}. This node then rejoins them.`,
      ),
    ),
  };
}

/** Explains why a restore is not progressing: it waits for another node, or a step has failed. */
function restoreWait(snapshot: NodeSnapshot): WaitReport | null {
  const { planStep, fault, order, identity, failedRestores } = snapshot.context;
  const ruleOfFault = fault?.code === 'E2D_SNAPSHOT_UNENCRYPTED' ? 'S34' : null;
  if (snapshot.matches({ active: { restoringFromSnapshot: 'faltering' } })) {
    const isDropped = order?.kind === 'goBack' && identity.plan === null;
    const next = isDropped ? 'the request is cancelled' : 'will be retried';
    const isQuestion = !isDropped && Object.hasOwn(choicesByCode, fault?.code ?? '');
    const state = isQuestion
      ? 'an operator must choose the restore point'
      : `a step of the restore failed, and ${next}`;
    const message = `${state}: ${fault?.message ?? 'unknown cause'}`;
    // Other requests are dropped after a failure, so their cause does not keep the node waiting.
    const isRetried = order === null || order.kind === 'approve';
    const free = takeAction(
      'repair-disk',
      words`Free disk space, or ${{ action: 'enlarge-disk' }}. The restore continues automatically.`,
    );
    const isFull = isRetried && fault?.code === 'E2D_DISK_FULL';
    const advice = isFull ? advise(free) : backupRemedies(snapshot.context);
    return { rule: ruleOfFault ?? 'S4', sentence: message, command: null, ...advice };
  }
  const isFetching = (['choosing', 'fetchingAhead'] as const).some((step) =>
    snapshot.matches({ active: { restoringFromSnapshot: step } }),
  );
  const isRetry = failedRestores > 0 && isBackupDamage(fault?.code ?? '');
  // With many segments to list, a node that waits for a missing one spends much of its time here.
  if (isFetching && fault !== null && (isRetry || fault.code.startsWith('E2D_CHAIN_'))) {
    return {
      rule: ruleOfFault ?? 'S1',
      sentence: `checking the backup store again: ${fault.message}`,
      command: null,
      ...backupRemedies(snapshot.context),
    };
  }
  const isAgreeing = snapshot.matches({ active: { restoringFromSnapshot: 'agreeing' } });
  if (!isAgreeing || planStep?.kind !== 'wait') return null;
  return { rule: 'S4', sentence: planStep.reason, ...lostCoordinatorAdvice(snapshot.context) };
}

const replaceFiles = 'If files are missing or damaged, put them back into the backup store.';

/** S24: these errors show no missing or unreadable file. */
const repairsByCode: Readonly<Record<string, Wording>> = {
  E2D_SNAPSHOT_DIGEST: words`You can export the data unverified with "e2d snapshot get --skip-verification". If files in the backup store were changed, put the originals back, and ${{ action: 'restart' }}.`,
  E2D_SNAPSHOT_KEY: words`${setOptions(['the missing key in ', option('snapshot-decryption-key-file')])}.`,
  E2D_SNAPSHOT_NEWER: 'Use the etcd version that wrote the snapshot, or a newer one.',
};

/** S35: nothing is missing after these errors. Each restore point that they name is a choice. */
const choicesByCode: Readonly<Record<string, readonly [first: string, other?: string]>> = {
  E2D_SNAPSHOT_UNENCRYPTED: ['To restore the newest encrypted backup'],
  E2D_CHAIN_FORKED: [
    'To restore one history and give up all other writes',
    'For the other history',
  ],
  E2D_CHAIN_UNVERIFIED: [
    'To restore the last verified point and give up the later writes',
    'If the cluster was not reverted, and you want the unverified writes too',
  ],
};

/** S28: retrying does not help if the backup is damaged or incomplete. */
function backupRemedies({
  fault,
  order,
}: NodeSnapshot['context']): Partial<Pick<WaitReport, 'remedies' | 'command'>> {
  if (fault?.code === 'E2D_RESTORE_SOURCE') return adviceOnSource(fault.restorePoints?.[0]);
  if (fault === null || !isBackupDamage(fault.code) || order?.kind === 'goBack') return {};
  const restoring = (name: string): SuggestedCommand =>
    order?.kind === 'rebuild'
      ? ['recover', '--source', namedPoint(name)]
      : ['restore', namedPoint(name)];
  const { restorePoints = [] } = fault;
  const [point] = restorePoints;
  const choices = choicesByCode[fault.code];
  if (choices !== undefined && point !== undefined) {
    const remedies = restorePoints.map((name) =>
      runCommand(restoring(name), { when: choices[name === point ? 0 : 1] ?? choices[0] }),
    );
    // No retry answers this question. A wait with a command alerts an operator.
    return adviceOf(remedies);
  }
  const when =
    fault.code === 'E2D_SNAPSHOT_UNKNOWN'
      ? 'To choose a lineage or another snapshot'
      : 'If that is not possible';
  return {
    remedies: [
      takeAction('repair-backup-store', repairsByCode[fault.code] ?? replaceFiles),
      ...(point === undefined ? [] : [runCommand(restoring(point), { when })]),
      takeAction(
        'choose-backup',
        `${point === undefined ? when : 'For an earlier state'}, run ${quotedCommand(...restoring('ID'))} with a point from "e2d snapshot list --ranges".`,
      ),
      abandonBackup(),
    ],
  };
}

/** Returns the advice that frees a node from a plan whose coordinator is unreachable. */
function lostCoordinatorAdvice({
  identity,
  peers,
}: NodeSnapshot['context']): Advice | { readonly command: null } {
  const { plan } = identity;
  const coordinator = plan?.stage === 'acknowledged' ? plan.plan.coordinator : identity.nodeId;
  const isReachable =
    coordinator === identity.nodeId ||
    peers.some(({ nodeId, liveness }) => nodeId === coordinator && liveness === 'alive');
  if (isReachable) return { command: null };
  return advise(
    takeAction('start-members', 'Start the node that coordinates the plan.'),
    runCommand(['restore', '--call-off'], { when: 'If it is permanently lost' }),
  );
}

/**
 * Explains a refused change, but only while that change is still wanted. An old refusal explains
 * nothing (S24).
 */
function refusedChangeWait(snapshot: NodeSnapshot): WaitReport | null {
  const { lastChange } = snapshot.context;
  if (lastChange?.kind !== 'refused') return null;
  const isCapped = snapshot.matches({ active: { running: { membership: 'capped' } } });
  if (!isCapped && !snapshot.hasTag('seeksAdmission')) return null;
  return { command: null, ...lastChange.refusal };
}

function failedChangeWait({
  context: { lastChange, decision },
  hasTag,
}: NodeSnapshot): WaitReport | null {
  if (lastChange?.kind !== 'failed' || decision === null) return null;
  if (!hasTag('seeksAdmission')) return null;
  const message = `${decision.reason}; the last attempt failed: ${lastChange.fault.message}`;
  return { rule: decision.rule, sentence: message, command: null };
}

function foreignEtcdWait({ context }: NodeSnapshot): WaitReport | null {
  if (!clusterIsForeign(context) || context.fault === null) return null;
  const advice = advise(
    takeAction('stop-node', 'Stop that etcd.'),
    takeAction('change-flags', 'Or start e2d with the data and state directories of that etcd.'),
  );
  return { rule: 'S22', sentence: context.fault.message, ...advice };
}

/** Explains a full database that e2d cannot shrink, for lack of disk space or of old data. */
function fullDatabaseWait(snapshot: NodeSnapshot): WaitReport | null {
  const { space } = snapshot.context;
  const lowDisk = space?.kind === 'refused' && space.refusal.rule === 'S27' ? space.refusal : null;
  if (lowDisk !== null && writesAreRefused(snapshot.context)) {
    const message = `etcd refuses writes until its full database is defragmented, but there is ${lowDisk.sentence}`;
    return { command: null, ...lowDisk, sentence: message };
  }
  return space?.kind === 'full' && liveDataFillsQuota(snapshot)
    ? { rule: 'S14', ...liveDataFullReport(space) }
    : null;
}

function etcdBackoffWait(snapshot: NodeSnapshot): WaitReport | null {
  const { lastExit, failedStarts } = snapshot.context;
  const isDown = snapshot.matches({ active: { running: { etcd: 'backingOff' } } });
  if (!isDown || lastExit === null) return null;
  const message =
    `etcd is down, and will be restarted after a delay (failed starts: ${failedStarts}; last ` +
    `exit: ${lastExit.sentence})`;
  return { rule: 'S9', sentence: message, command: null };
}

function learnerWait(snapshot: NodeSnapshot): WaitReport | null {
  const isLearner = (['learning', 'waitingToPromote'] as const).some((role) =>
    snapshot.matches({ active: { running: { standing: role } } }),
  );
  if (!isLearner) return null;
  const { learnerLagMaxEntries } = snapshot.context.settings.policy;
  const message =
    `this learner is promoted to a voter once it stays within ${learnerLagMaxEntries} entries ` +
    'of the leader';
  const wait = { rule: 'S13', sentence: message, command: null } as const;
  // A learner cannot list the members itself, and finds a voter to ask only through gossip.
  if (snapshot.context.peers.some(runsWithQuorum)) return wait;
  const start = takeAction(
    'start-members',
    'Start e2d on the voting members, or fix the gossip connection to them. This learner is not promoted until it hears from one.',
  );
  return { ...wait, remedies: [start] };
}

/** Explains why a requested rollback has not happened yet. The cluster keeps serving meanwhile. */
function pendingRollbackWait(snapshot: NodeSnapshot): WaitReport | null {
  const { identity } = snapshot.context;
  if (!snapshot.matches({ active: 'running' }) || !isBoundByRollback(identity)) return null;
  const step = rollbackPlanStep(snapshot.context, snapshot.context.settings.platform);
  if (step.kind !== 'wait') return null;
  return {
    rule: 'S4',
    sentence: `this node agreed to a rollback, and keeps serving until it starts: ${step.reason}`,
    ...lostCoordinatorAdvice(snapshot.context),
  };
}

/** Explains why this node delays a rollback that was requested on another node. */
function rollbackFailureWait(snapshot: NodeSnapshot): WaitReport | null {
  const { failedRestores, fault } = snapshot.context;
  const requester = rollbackProposer(snapshot.context);
  if (!snapshot.matches({ active: 'running' }) || failedRestores === 0 || !requester) return null;
  return {
    rule: 'S4',
    sentence:
      `a rollback was requested on ${requester.name}, but this node could not prepare the ` +
      `snapshot. It keeps serving and will retry: ${fault?.message ?? 'unknown cause'}`,
    command: null,
  };
}

/**
 * Explains what an operator must do about a rival cluster. Both clusters keep serving meanwhile.
 */
function rivalClusterWait(snapshot: NodeSnapshot): WaitReport | null {
  const isContested = snapshot.matches({ active: { running: { succession: 'contested' } } });
  const message = isContested ? rivalWarning(snapshot.context) : null;
  const choose = takeAction(
    'choose-cluster',
    words`Choose the cluster to keep. ${{ action: 'stop', on: 'every node of the other one', withEtcd: true }}, and move the directory "member" out of their data directories. Then ${{ action: 'start-again', on: 'each' }}.`,
  );
  return message === null ? null : { rule: 'S15', sentence: message, ...advise(choose) };
}

/** Explains what an operator must fix before this node or its etcd can continue. */
export function stuck(snapshot: NodeSnapshot): WaitReport | null {
  const { lastExit, fault } = snapshot.context;
  if (snapshot.matches('awaitingDisk')) {
    const repair = takeAction(
      'repair-disk',
      words`${{ action: 'make-writable' }}. e2d retries automatically.`,
    );
    return { rule: null, sentence: fault?.message ?? 'a disk cannot be used', ...advise(repair) };
  }
  if (!snapshot.matches({ active: { running: { etcd: 'obstructed' } } })) return null;
  return {
    rule: null,
    sentence: lastExit?.sentence ?? 'etcd cannot start',
    ...advise(
      lastExit?.kind === 'bad-flags'
        ? takeAction(
            'change-flags',
            words`Correct ${option('etcd-extra-args')}, and ${{ action: 'apply-options' }}.`,
          )
        : takeAction('fix-cause', 'Fix this problem. e2d starts etcd again automatically.'),
    ),
  };
}
