import { runThere } from '../../../machines/advice/wording.ts';
import { etcdHasOutdatedCas } from '../../../machines/certificates/decisions.ts';
import type { NodeContext } from '../../../machines/context.ts';
import { writesAreRefused } from '../../../machines/defrag/quota.ts';
import type { ErrorInfo, MemberId, PeerLog } from '../../../machines/facts.ts';
import { isIdleSpare } from '../../../machines/lifecycle/idle-spare.ts';
import { describeOlderCopy } from '../../../machines/lifecycle/older-copy.ts';
import { logFor } from '../../../machines/local-member/local-raft-log.ts';
import {
  etcdIsNotRunning,
  isAccessDenied,
  ownStatus,
  quorumIsHeld,
} from '../../../machines/local-member/status.ts';
import { membersWithoutE2d } from '../../../machines/membership/members-without-e2d.ts';
import { safeToStopOneOf } from '../../../machines/membership/safe-to-stop.ts';
import { needsOperator } from '../../../machines/node/announcement.ts';
import { identityOfPlan } from '../../../machines/node/identities.ts';
import { joinWithAnd } from '../../../machines/phrases.ts';
import { healthyVoters, leaderStatus, votersOf } from '../../../machines/quorum.ts';
import { successorKnown } from '../../../machines/recovery/successor.ts';
import { checkOf } from '../../../machines/recovery/survivor.ts';
import { renderAdvice } from '../../../machines/remedy.ts';
import { recoversFromOwnData } from '../../../machines/restore-requests/refuse-request.ts';
import { restartsUnderWay, versionToCopyFor } from '../../../machines/rolling-restart/progress.ts';
import type { NodeSnapshot } from '../../../machines/runtime/snapshot.ts';
import { replaceCertificates } from '../../../machines/schemes.ts';
import { statePath } from '../../../machines/state-path.ts';
import type {
  CrashReport,
  LogReport,
  MemberMetricsReport,
  MemberReport,
  PeerReport,
  QuotaUsageReport,
  SecurityReport,
  StatusReport,
  StoreAges,
} from '../../../machines/status-report.ts';
import {
  reportedWarnings,
  type StatusWarning,
  warningsOfKind,
} from '../../../machines/status-warning.ts';
import { isUnknown, type Verdicts } from '../../../machines/verdict.ts';
import { failedCheckOf } from '../../adapters/etcd/probes/failed-check.ts';
import type { Clock } from '../../base/clock/clock.ts';
import type { EtcdLogin } from '../../base/config/node-config.ts';
import { platformOf, say } from '../../base/errors/say.ts';
import type { GroupStatus } from '../../cluster/auto-scaling/report.ts';
import {
  type BackupInputs,
  formatWholeSeconds,
  olderPeersWarning,
  snapshotReport,
  snapshotWarnings,
} from '../../cluster/backup/reports/snapshot-status.ts';
import { restoreFromWarning, storeWarning } from '../../cluster/backup/reports/store-warning.ts';
import type { UnusableCertificate } from '../../cluster/certificates/usability.ts';
import { controlWarning } from '../../cluster/control-files/control-log-events.ts';
import { almostFullWarning, highUsageWarning } from '../../cluster/defrag/database-log-events.ts';
import {
  diskSpaceReport,
  lowDiskWarnings,
  skippedDefragmentations,
} from '../../cluster/defrag/disk-space.ts';
import { fragmentedWarning } from '../../cluster/defrag/report.ts';
import {
  corruptWarning,
  writesBlockedWarning,
} from '../../cluster/local-member/corrupt-warning.ts';
import { fallbackWarnings } from '../../cluster/local-member/fallback-warnings.ts';
import {
  memberReports,
  namesOf,
  refusedDepartureWarning,
} from '../../cluster/membership/member-reports.ts';
import type { GossipSearch } from '../../cluster/shared/gossip.ts';
import type { UnmanagedSuccessor } from '../../cluster/shared/resources.ts';
import { tlsMigrationBlocker, tlsProgress } from '../../cluster/tls-migration/report.ts';
import type { PendingTimer } from '../driver/driver.ts';
import {
  causeWarnings,
  crashReport,
  isStatusDenied,
  ownCrashWarnings,
  slowDiskWait,
} from './causes.ts';
import { currentDecisionOf } from './current-decision.ts';
import { degradedMemberWarnings, otherPeerUrlWarning } from './degraded-members.ts';
import { foreignNodesWarning } from './foreign-nodes-warning.ts';
import { failsHandshake } from './health.ts';
import { describeNextStep, isStuck, type NextStepInputs } from './next-step.ts';
import { pauseReport } from './pause.ts';
import { rivalWarning, unmanagedSuccessorWait } from './rival-warning.ts';
import { sharedHostWarning } from './shared-host-warning.ts';
import { splitReport } from './split.ts';
import { failedStartWait, type PreviousFailure, waitWithoutEvidence } from './unknown-waits.ts';
import {
  certificateWait,
  describeUnusable,
  unusableCertificatesOf,
} from './unusable-certificates.ts';
import { ownQuorumVerdict, type VerdictInputs, verdictsOf } from './verdicts.ts';
import { isWaitingForQuorum, retriesDamagedBackup, waitingFor } from './waiting-for.ts';
import { plausiblePeersWithQuorum } from './witnesses.ts';

/** The inputs of a status report besides the chart itself. */
export interface StatusInputs extends BackupInputs, VerdictInputs {
  readonly processId: number;
  /** The time since the last failure that the chart remembers. */
  readonly lastErrorAgeMs: number;
  readonly warnings: readonly StatusWarning[];
  readonly gossipLabel?: string | null;
  readonly login?: Pick<EtcdLogin, 'user' | 'isInitial'> | undefined;
  readonly security?: SecurityReport;
  readonly unusableCertificate?: UnusableCertificate | null | undefined;
  /** The state of gossip's search for peers. Null if the node has no gossip. */
  readonly search: GossipSearch | null;
  /** The database's size and quota. Null while etcd does not report them. */
  readonly room: QuotaUsageReport | null;
  readonly diskFreeBytes?: number | null;
  /** The latest step of an etcd installation in progress. */
  readonly installing?: string | null;
  /** The error that the previous e2d process of this node exited with. */
  readonly previousFailure?: PreviousFailure | null;
  /** The crashes of earlier e2d processes in this container. */
  readonly ownCrashes?: CrashReport | null;
  readonly loopDelayMs?: number;
  readonly forbidsLearners?: boolean | undefined;
  readonly memberMetrics?: readonly MemberMetricsReport[];
  readonly memberFaults?: Readonly<Record<MemberId, ErrorInfo>>;
  readonly unmanagedSuccessors?: readonly UnmanagedSuccessor[] | undefined;
  readonly storeAges?: StoreAges;
  readonly group?: GroupStatus | undefined;
  /** The chart's pending timers. */
  readonly timers?: readonly PendingTimer[];
  /** The clock that ages are measured by. */
  readonly clock: Pick<Clock, 'nowMs' | 'wallTime'>;
}

/** Returns the cluster changes that were requested but are not complete. */
function pendingChanges(
  context: NodeContext,
): Pick<StatusReport['cluster'], 'wantedSize' | 'restarts'> {
  const { wantedSize } = context.identity;
  const restarts = restartsUnderWay(context);
  return {
    ...(wantedSize === undefined ? {} : { wantedSize }),
    ...(restarts === null ? {} : { restarts }),
  };
}

function nodeReport(snapshot: NodeSnapshot, inputs: StatusInputs): StatusReport['node'] {
  const { context } = snapshot;
  const { identity } = context;
  return {
    name: identity.name,
    nodeId: identity.nodeId,
    ...(inputs.search !== null && { address: inputs.search.own }),
    peerUrl: context.settings.peerUrl,
    ...(inputs.gossipLabel && { gossipLabel: inputs.gossipLabel }),
    state: statePath(snapshot.value),
    path: context.path,
    ...(recoversFromOwnData(context) && { fromOwnData: true as const }),
    sinceMs: inputs.stateSinceMs,
    pid: inputs.processId,
    version: context.settings.e2dVersion,
    loopDelayMs: inputs.loopDelayMs ?? 0,
    ...(inputs.forbidsLearners && { forbidsLearners: true as const }),
    ...(inputs.ownCrashes && { crashes: inputs.ownCrashes }),
  };
}

/** Builds a node's status report from its chart. */
export function statusReport(snapshot: NodeSnapshot, inputs: StatusInputs): StatusReport {
  const { context } = snapshot;
  const { identity } = context;
  const decision = currentDecisionOf(snapshot);
  const status = ownStatus(context);
  const backup = snapshotReport(snapshot, inputs.clock, inputs);
  const snapshots = backup && { ...backup, ...inputs.storeAges };
  const peers = peerReports(snapshot);
  const verdicts = verdictsOf(snapshot, inputs, backup);
  const etcd = etcdReport(snapshot, inputs);
  const quorum = ownQuorumVerdict(snapshot, inputs).state;
  const planned = identityOfPlan(context);
  const reports = memberReports(context, inputs.clock.nowMs());
  const members = cannotCheckMembers(context, verdicts)
    ? reports.map((member) => ({ ...member, health: 'unknown' as const, silentMs: null }))
    : withOwnHealth(withFailedChecks(reports, inputs), { ...etcd, quorum });
  const withoutE2d = membersWithoutE2d({ members, peers, etcd });
  const waiting = waitReport(snapshot, inputs, verdicts);
  const warnings = allWarnings(snapshot, inputs, { snapshots, withoutE2d, members });
  const unusable = unusableCertificatesOf(context, inputs.unusableCertificate);
  const report = {
    node: nodeReport(snapshot, inputs),
    verdicts,
    decision: decision && { rule: decision.rule, reason: decision.reason },
    waitingFor: waiting && renderAdvice(waiting, platformOf(process.env)),
    ...(isIdleSpare(context) && { isIdleSpare: true as const }),
    ...splitReport(context),
    needsOperator: needsOperator(snapshot) || asksForOperator(waiting),
    etcd,
    diskSpace: diskSpaceReport(context, inputs.diskFreeBytes ?? null),
    quorum: {
      state: quorum,
      sinceMs: inputs.quorumSinceMs,
      witnesses: plausiblePeersWithQuorum(context).map(({ name }) => name),
    },
    cluster: {
      id: status?.clusterId ?? planned.clusterId,
      lineage: planned.lineage,
      // Until the state dir has been read, only the flag is known.
      requiredSize: identity.requiredSize || context.settings.requiredSize,
      ...pendingChanges(context),
      successor: successorKnown(context),
    },
    ...pauseReport(context, inputs.clock.nowMs()),
    leader: leaderName(context),
    members,
    memberMetrics: inputs.memberMetrics ?? [],
    membersAgeMs: ageOf(context.observedAtMs, inputs.clock),
    peers,
    snapshots,
    certificates: inputs.certificates,
    ...(unusable && { unusableCertificates: unusable }),
    ...(inputs.security && { security: inputs.security }),
    ...(inputs.group && { autoScaling: inputs.group.report }),
    safeToStopOne: safeToStopOne(snapshot, verdicts, unusable, { members, snapshots }),
    ...reportedWarnings(warnings),
  };
  const { installing = null, timers = [] } = inputs;
  return {
    ...report,
    ...describeNextStep(snapshot, { ...report, withoutE2d, installing, timers }),
  };
}

/** Returns the warnings, most serious first, because the first is the fallback for `next`. */
function allWarnings(
  snapshot: NodeSnapshot,
  inputs: StatusInputs,
  { snapshots, withoutE2d, members }: Pick<NextStepInputs, 'snapshots' | 'withoutE2d' | 'members'>,
): readonly StatusWarning[] {
  const { context } = snapshot;
  return [
    ...warningsOfKind('fallback', fallbackWarnings(context)),
    ...urgentWarnings(snapshot, inputs),
    ...warningsOfKind('e2d-crashes', ownCrashWarnings(inputs.ownCrashes ?? null)),
    ...warningsOfKind('auto-scaling', inputs.group?.warnings),
    ...causeWarnings(context, inputs.memberMetrics ?? [], inputs.clock.nowMs()),
    ...warningsOfKind('certificates', members.filter(failsHandshake).map(handshakeWarning)),
    ...warningsOfKind('gossip', searchWarnings(snapshot, inputs)),
    ...warningsOfKind('member-without-e2d', withoutE2d.map(missingE2dWarning)),
    ...restartAndCertificateWarnings(snapshot),
    ...warningsOfKind('backup', snapshotWarnings(snapshots)),
    ...warningsOfKind('peer', peerWarnings(context)),
    ...warningsOfKind('etcd-version', [context.installedRefusal]),
    ...inputs.warnings,
    ...minorWarnings(context, inputs),
  ];
}

/** Returns what fails clients although all members agree, for `e2d status --cluster`. */
export function clientProblems(context: NodeContext): readonly string[] {
  const own = context.certificates.reading?.isUnusable && { blocksClients: false };
  const unusable = unusableCertificatesOf(context, own);
  return [
    corruptWarning(context),
    writesAreRefused(context) ? fullDatabaseWarning : null,
    writesBlockedWarning(context),
    unusable && describeUnusable(unusable),
  ].filter((problem) => problem !== null);
}

const fullDatabaseWarning =
  'the database is full, so etcd rejects all writes (etcd alarm: nospace)';

function missingE2dWarning(member: MemberReport): string {
  return (
    `etcd on ${namesOf([member])} is serving, but its e2d is down or has another gossip ` +
    'key, so nothing would restart it after a crash'
  );
}

/** e2d uses the same credentials for every member, so their silence would show nothing. */
function cannotCheckMembers(context: NodeContext, { etcd, quorum }: Verdicts): boolean {
  const isRejected = isUnknown(etcd) && etcd.cause === 'tls' && quorum.state !== 'held';
  return isRejected || isStatusDenied(context);
}

function withFailedChecks(
  members: readonly MemberReport[],
  { memberFaults = {} }: StatusInputs,
): readonly MemberReport[] {
  return members.map((member) => {
    const fault = member.health === 'unhealthy' ? memberFaults[member.id] : undefined;
    return fault === undefined ? member : { ...member, failedCheck: failedCheckOf(fault) };
  });
}

function handshakeWarning(member: MemberReport): string {
  return `${namesOf([member])} may be serving, but e2d cannot check it, because ${member.failedCheck?.error}`;
}

/**
 * The local etcd is probed continuously, but the member list only occasionally. If that list
 * predates a local loss of quorum, the local member must not be shown as healthy.
 */
function withOwnHealth(
  members: readonly MemberReport[],
  {
    memberId,
    state,
    quorum,
  }: Pick<StatusReport['etcd'], 'memberId' | 'state'> & {
    readonly quorum: StatusReport['quorum']['state'];
  },
): readonly MemberReport[] {
  return members.map((member) => {
    if (member.id !== memberId || member.health === 'unhealthy') return member;
    if (state === 'unhealthy') return { ...member, health: 'unhealthy' };
    if (quorum === 'held' || member.health === 'leaderless') return member;
    return { ...member, health: quorum === 'lost' ? 'leaderless' : 'unknown' };
  });
}

/** Warns of possibly wrong gossip addresses while this node is waiting for peers. */
function searchWarnings(
  { context, hasTag }: NodeSnapshot,
  { search }: StatusInputs,
): readonly string[] {
  const hasPeerContact =
    context.answer.kind !== 'silent' || plausiblePeersWithQuorum(context).length > 0;
  if (search === null || hasTag('serving') || hasPeerContact) return [];
  const { own: address, silent: unreachable, hasNoOtherSeeds } = search;
  if (unreachable.length > 0) {
    return [
      `no peer responds at ${joinWithAnd(unreachable)}. This node's gossip address is ${address}`,
    ];
  }
  return hasNoOtherSeeds && context.peers.length === 0 && context.identity.requiredSize > 1
    ? [`no peers are configured or discovered, only this node (${address})`]
    : [];
}

/**
 * Returns warnings of problems that other nodes announce. "e2d status" on those nodes says more.
 */
function peerWarnings({ peers }: NodeContext): readonly string[] {
  const alive = peers.filter(({ liveness }) => liveness === 'alive');
  return [
    ...alive
      .filter(({ snapshotsFail }) => snapshotsFail)
      .map(
        ({ name }) =>
          say`snapshots on ${name} are failing. ${runThere([name], 'status')} for the cause`,
      ),
    ...alive
      .filter(({ certificatesFail }) => certificatesFail)
      .map(
        ({ name }) =>
          say`${describeUnusable({ nodes: [name] })}. ${runThere([name], 'status')} for details`,
      ),
    ...alive
      .filter(({ certificatesEnd, certificatesFail }) => certificatesEnd && !certificatesFail)
      .map(
        ({ name }) =>
          say`certificates on ${name} are expiring. ${runThere([name], 'status')} for details`,
      ),
    ...alive
      .filter(({ forbidsLearners }) => forbidsLearners)
      .map(
        ({ name }) => `${name} has etcd's --max-learners=0, which blocks joins. Remove it there`,
      ),
    ...alive
      .filter(isStuck)
      .map(({ name }) => say`${name} needs an operator. ${runThere([name], 'status')} for details`),
  ];
}

/** Returns why etcd still trusts outdated CAs, and the last restart and certificate errors. */
function restartAndCertificateWarnings({ context }: NodeSnapshot): readonly StatusWarning[] {
  const { lastTurn: lockResult, fault } = context.restart;
  const fileStoreError = context.certificates.fault;
  const isRequested =
    context.identity.wantedSettings !== undefined || versionToCopyFor(context) !== null;
  const caWarning =
    etcdHasOutdatedCas(context) && lockResult?.kind === 'refused'
      ? `etcd needs a restart to load the changed CAs, but ${lockResult.refusal.sentence}`
      : null;
  const restartWarning =
    fault === null || (fault.work === 'order' && !isRequested)
      ? null
      : fault.work === 'order'
        ? `this node cannot apply the desired settings or version: ${fault.message}`
        : `a restart of etcd did not complete: ${fault.message}`;
  const fileWarning = fileStoreError
    ? `cannot update the certificates: ${fileStoreError.message}`
    : null;
  return [
    ...warningsOfKind('certificates', [caWarning]),
    ...warningsOfKind('restart', [restartWarning]),
    ...warningsOfKind('certificates', [fileWarning]),
  ];
}

function asksForOperator(wait: StatusReport['waitingFor']): boolean {
  return wait !== null && (wait.command !== null || retriesDamagedBackup(wait));
}

/** S28: a member with a retired CA never catches up, so its wait needs a remedy. */
function waitReport(
  snapshot: NodeSnapshot,
  inputs: StatusInputs,
  verdicts: Verdicts,
): StatusReport['waitingFor'] {
  const { memberMetrics = [], distrusted = [] } = inputs;
  const secondCluster = unmanagedSuccessorWait(inputs.unmanagedSuccessors);
  if (secondCluster !== null && verdicts.quorum.state === 'held') return secondCluster;
  const plain = inputs.group?.wait ?? failedStartWait(snapshot, inputs) ?? waitingFor(snapshot);
  // Without working certificates, no remedy for a lost quorum helps.
  if (inputs.unusableCertificate && (plain === null || isWaitingForQuorum(snapshot))) {
    return certificateWait(inputs.unusableCertificate);
  }
  const wait =
    plain !== null && isWaitingForQuorum(snapshot)
      ? (slowDiskWait(plain, snapshot.context, memberMetrics) ??
        waitWithoutEvidence(plain, snapshot, verdicts))
      : plain;
  if (wait === null || wait.remedies !== undefined || distrusted.length === 0) return wait;
  return { ...wait, remedies: [replaceCertificates(snapshot.context.identity.name, distrusted)] };
}

/** etcd does not list its members if it starts without quorum, but its data does. */
function membersInData(context: NodeContext): Pick<StatusReport['etcd'], 'membersInData'> {
  const { data, observation } = context;
  const isCurrent = observation === null && logFor(context).log !== undefined;
  if (!isCurrent || data.kind !== 'readable' || data.members === undefined) return {};
  return {
    membersInData: data.members.map(({ id, name, peerUrls: [peerUrl = ''] }) => ({
      id,
      name,
      peerUrl,
    })),
  };
}

function etcdReport(snapshot: NodeSnapshot, inputs: StatusInputs): StatusReport['etcd'] {
  const { context } = snapshot;
  const status = ownStatus(context);
  const check = checkOf(context.data);
  return {
    state: etcdState(snapshot),
    version: status?.version ?? (context.etcdVersion || null),
    pid: context.pid,
    memberId: status?.memberId ?? context.identity.memberId,
    clientUrl: context.settings.clientUrl,
    data: context.data.kind,
    ...(check && { check }),
    ...membersInData(context),
    log: logReport(logFor(context)),
    alarms: status === null ? null : [...new Set(context.probe?.alarms)],
    room: currentDatabaseSize(context, inputs),
    crashes: crashReport(context, inputs.clock.nowMs()),
    accessDenied: isAccessDenied(context),
    ...(inputs.login && { user: inputs.login.user }),
    ...(awaitsInitialAuth(context, inputs) && { awaitsAuth: true as const }),
  };
}

/**
 * A node enables authentication before it records its new cluster. An adopted cluster has no plan,
 * and an etcd that denies access has authentication on.
 */
function awaitsInitialAuth(context: NodeContext, { login }: StatusInputs): boolean {
  const { plan, clusterId, awaitsAuth = false } = context.identity;
  const isNewCluster = awaitsAuth || (plan !== null && clusterId === null);
  return login?.isInitial === true && isNewCluster && isAccessDenied(context) !== true;
}

function etcdState(snapshot: NodeSnapshot): string {
  for (const state of ['launching', 'restarting', 'backingOff', 'obstructed'] as const) {
    if (snapshot.matches({ active: { running: { etcd: state } } })) return state;
  }
  for (const state of ['starting', 'healthy', 'unhealthy'] as const) {
    if (snapshot.matches({ active: { running: { etcd: { up: state } } } })) return state;
  }
  // etcd keeps running in other states too, such as while a rollback is prepared.
  if (etcdIsNotRunning(snapshot.context)) return 'stopped';
  return snapshot.context.hasServed ? 'unhealthy' : 'starting';
}

function ageOf(atMs: number | null, clock: Pick<Clock, 'nowMs'>): number | null {
  return atMs === null ? null : Math.max(0, clock.nowMs() - atMs);
}

/**
 * Returns the leader's name according to the local etcd, or to the others if it does not answer.
 */
function leaderName(context: NodeContext): string | null {
  const status = ownStatus(context);
  const { members = [], statuses = {} } = context.observation ?? {};
  const leaderId = status === null ? leaderStatus(statuses)?.memberId : status.leaderId;
  return members.find(({ id }) => id === leaderId)?.name ?? null;
}

function peerReports({ context }: NodeSnapshot): readonly PeerReport[] {
  return context.peers.map((peer): PeerReport => {
    const { name, nodeId, liveness, status, data, peerUrl, clientUrl, clusterId } = peer;
    return {
      name,
      nodeId,
      liveness,
      status,
      data: data === 'lost' ? 'none' : data,
      peerUrl,
      clientUrl,
      clusterId,
      log: logReport(peer),
      e2dVersion: peer.e2dVersion,
      ...(peer.salvage && { salvage: peer.salvage }),
      ...(peer.hasNothingReadable && { hasNothingReadable: true }),
      ...(peer.diskFreeBytes === undefined ? {} : { diskFreeBytes: peer.diskFreeBytes }),
      ...(peer.forbidsLearners && { forbidsLearners: true }),
      ...(peer.isDamaged && { isDamaged: true }),
      ...(peer.isLockedOut && { isLockedOut: true }),
      ...(peer.unreachable.length > 0 && { unreachable: peer.unreachable }),
      ...(isStuck(peer) && { needsOperator: true }),
    };
  });
}

function logReport({ log }: { readonly log?: PeerLog | undefined }): LogReport | null {
  if (log === undefined) return null;
  const { term, index, isOlder, revision = null } = log;
  return { term, index, revision, isOlder };
}

function safeToStopOne(
  { context }: NodeSnapshot,
  { quorum }: Verdicts,
  unusable: StatusReport['unusableCertificates'] | null,
  { members, snapshots }: Pick<StatusReport, 'members' | 'snapshots'>,
): StatusReport['safeToStopOne'] {
  const { observation } = context;
  // A member that stops could not connect again.
  if (unusable) return { safe: false, reason: describeUnusable(unusable) };
  if (isStatusDenied(context)) {
    return { safe: false, reason: 'e2d cannot check the members without credentials' };
  }
  if (observation === null || !quorumIsHeld(context) || isUnknown(quorum)) {
    const peerWithQuorum = plausiblePeersWithQuorum(context)[0];
    const reason =
      peerWithQuorum === undefined
        ? quorum.state === 'held'
          ? 'the members have not been checked yet'
          : `quorum is ${quorum.state}`
        : `etcd on this node is not serving, so check on ${peerWithQuorum.name}`;
    return { safe: false, reason };
  }
  const voters = votersOf(observation.members);
  if (voters.length === 1) return { safe: false, reason: `${voters[0]?.name} is the only voter` };
  return safeToStopOneOf({
    members,
    voters: voters.length,
    healthy: healthyVoters(observation.members, observation.statuses).length,
    isDisputed: snapshots?.health?.isDisputed,
    damagedNames: snapshots?.health?.damagedMembers,
    hasDifferingData: corruptWarning(context) !== null,
  });
}

/** The time after which a failure is left out of the status; the log still has it. */
const failureShownForMs = 600_000;

/** Returns warnings that need no immediate action. */
function minorWarnings(
  context: NodeContext,
  { lastErrorAgeMs }: StatusInputs,
): readonly StatusWarning[] {
  const fault =
    context.fault === null || lastErrorAgeMs > failureShownForMs
      ? []
      : [`last failure, ${formatWholeSeconds(lastErrorAgeMs)} ago: ${context.fault.message}`];
  return [
    ...warningsOfKind('tls-migration', [tlsProgress(context)]),
    ...warningsOfKind('backup', [olderPeersWarning(context)]),
    ...warningsOfKind('configuration', [restoreFromWarning(context), sharedHostWarning(context)]),
    ...warningsOfKind('gossip', foreignNodesWarning(context)),
    ...warningsOfKind('last-failure', fault),
  ];
}

function urgentWarnings({ context }: NodeSnapshot, inputs: StatusInputs): readonly StatusWarning[] {
  const usage = databaseSizeWarnings(context, currentDatabaseSize(context, inputs));
  const hang =
    context.hangExcuse === null
      ? []
      : [`etcd is unresponsive. e2d is not restarting it, because ${context.hangExcuse}`];
  const claims = context.refusedClaims
    .slice(-1)
    .map(
      ({ name, problem }) =>
        `ignoring an unconfirmed rollback request that ${name} sent by gossip (rule S2): ` +
        `${problem}`,
    );
  return [
    ...warningsOfKind('database', [corruptWarning(context)]),
    ...warningsOfKind('etcd-version', [writesBlockedWarning(context)]),
    ...warningsOfKind('split-brain', [rivalWarning(context)]),
    ...warningsOfKind('membership', [
      ...degradedMemberWarnings(context),
      otherPeerUrlWarning(context),
    ]),
    ...warningsOfKind('disk', [olderCopyWarning(context)]),
    ...warningsOfKind('backup-store', [storeWarning(context)]),
    ...warningsOfKind('tls-migration', [tlsMigrationBlocker(context)]),
    ...warningsOfKind('backup-store', [controlWarning(context)]),
    ...warningsOfKind('membership', [refusedDepartureWarning(context)]),
    ...warningsOfKind('database', usage),
    ...warningsOfKind('disk', skippedDefragmentations(context)),
    ...warningsOfKind('disk', lowDiskWarnings(context, inputs.diskFreeBytes ?? null)),
    ...warningsOfKind('membership', duplicateNodeWarnings(context)),
    ...warningsOfKind('etcd', hang),
    ...warningsOfKind('restore', claims),
  ];
}

/**
 * Returns the latest database size with its quota. Every status from etcd has the size, but the
 * quota is read only occasionally.
 */
function currentDatabaseSize(
  context: NodeContext,
  { room: usage }: StatusInputs,
): QuotaUsageReport | null {
  const status = ownStatus(context);
  if (usage === null || status === null) return null;
  const { dbSizeBytes: sizeBytes, dbSizeInUseBytes: inUseBytes = usage.inUseBytes } = status;
  return { sizeBytes, inUseBytes, quotaBytes: usage.quotaBytes };
}

function databaseSizeWarnings(
  context: NodeContext,
  usage: QuotaUsageReport | null,
): readonly string[] {
  if (writesAreRefused(context)) return [fullDatabaseWarning];
  const warnings = [
    almostFullWarning(usage, context) ?? highUsageWarning(usage),
    fragmentedWarning(context),
  ];
  return warnings.filter((one) => one !== null);
}

/** S2: warns that the cluster serves, but writes that it has acknowledged may be missing. */
function olderCopyWarning({ data, pid }: NodeContext): string | null {
  const olderCopyText = pid === null ? null : describeOlderCopy(data);
  return olderCopyText === null
    ? null
    : `this node started although ${olderCopyText}. Run "e2d snapshot list" to look for later writes`;
}

/** S22: warns of nodes with the same node id: they are copies of one machine. */
function duplicateNodeWarnings({ identity, peers }: NodeSnapshot['context']): readonly string[] {
  const alive = [identity, ...peers.filter(({ liveness }) => liveness === 'alive')];
  const copies = alive.filter((one) =>
    alive.some((two) => one !== two && one.nodeId === two.nodeId),
  );
  const [first] = copies;
  if (first === undefined) return [];
  const named = copies.map(({ name, peerUrl }) => `${name} at ${peerUrl}`).join(' and ');
  return [
    say`${named} are clones of the same node (${first.nodeId}). ${{ action: 'discard-clones' }}`,
  ];
}
