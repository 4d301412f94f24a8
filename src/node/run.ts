import { asyncScheduler } from 'rxjs';
import type { LogPosition } from '../../machines/backup/snapshot-order.ts';
import type { NodeContext } from '../../machines/context.ts';
import type { Identity, OperatorRestoreRequest } from '../../machines/facts.ts';
import {
  mayBeTooEarly,
  refuseRestoreRequest,
} from '../../machines/restore-requests/refuse-request.ts';
import type { StatusReport } from '../../machines/status-report.ts';
import { warningsOfKind } from '../../machines/status-warning.ts';
import { findOwnMachine, type OwnMachine } from '../adapters/discovery/own-machine.ts';
import type { EtcdEndpoint } from '../adapters/etcd/client/endpoint.ts';
import { ensureDataDir } from '../adapters/etcd/data-dir/ensure-data-dir.ts';
import { inspectDataDir } from '../adapters/etcd/data-dir/inspect-data-dir.ts';
import { clusterRecordKey } from '../adapters/etcd/e2d-keys/keys.ts';
import { holdsKubernetes } from '../adapters/kubernetes/holds-kubernetes.ts';
import { directRouteWarnings } from '../adapters/object-stores/direct-routes.ts';
import { systemClock } from '../base/clock/clock.ts';
import { deadline } from '../base/clock/deadline.ts';
import type { NodeConfig } from '../base/config/node-config.ts';
import { storeReportOf } from '../base/config/store-report.ts';
import { E2dError, textOf } from '../base/errors/e2d-error.ts';
import type { Log } from '../base/log/create-log.ts';
import { checkTls } from '../cluster/certificates/check-tls.ts';
import { type DatabaseUsageWatch, watchDatabaseUsage } from '../cluster/defrag/database-usage.ts';
import { markerLocationOf } from '../cluster/disk/machine-marker.ts';
import { type MissingDisk, waitForDisk } from '../cluster/disk/missing-disk.ts';
import { repairWarnings } from '../cluster/local-member/flag-problems.ts';
import { publishedChecksum } from '../cluster/local-member/release-source.ts';
import { compareMembers } from '../cluster/membership/compare-members.ts';
import type { GossipKeysReport } from '../cluster/peers/gossip-keys.ts';
import type { PeerGossip } from '../cluster/peers/peer-gossip.ts';
import type { RealPeersOptions } from '../cluster/peers/real-peers.ts';
import { prepareWhileGossiping, type WaitOptions } from '../cluster/peers/wait-in-gossip.ts';
import { removeStaleScratch } from '../cluster/restore/offline/scratch-directory.ts';
import { readRestoreDisk } from '../cluster/restore/restore-disk.ts';
import { peerProbeOf } from '../cluster/restore/restore-peers.ts';
import { clearRestoreTestDir } from '../cluster/restore/restore-test-dir.ts';
import type { DriverEntry } from '../cluster/shared/effects.ts';
import { knownClientUrls } from '../cluster/shared/probe-intervals.ts';
import { type NodeResources, peersOf } from '../cluster/shared/resources.ts';
import { toErrorInfo } from '../cluster/shared/to-error-data.ts';
import { checkMigrationStep } from '../cluster/tls-migration/check-migration-step.ts';
import { isAuthenticationOn } from '../cluster/users/ask-authentication.ts';
import { activeNodeActors } from './actors.ts';
import type { ControlMethods, ControlParameters } from './admin-api/requests.ts';
import type { BackupDeps } from './backup-service.ts';
import { checkOwnStore, readOwnStore } from './check-store-method.ts';
import { closeBackup } from './close-backup.ts';
import { type ComposedNode, composeNode } from './compose.ts';
import { type Connections, openConnections } from './connections.ts';
import { ownCrashes } from './container-supervisor.ts';
import type { NodeControl } from './control.ts';
import type { Driver } from './driver/driver.ts';
import { ResourceStack } from './driver/resource-stack.ts';
import { checkCondition } from './etcd-condition.ts';
import { failureOf } from './failure.ts';
import type { Host } from './host.ts';
import type { HttpNode } from './http-server.ts';
import { MetricsWatch } from './metrics-watch.ts';
import { settingsOf } from './node-settings.ts';
import { preflightMethod } from './preflight-method.ts';
import { ProgressSignal } from './progress-signal.ts';
import { createRealHost, type RealHost, type RealHostDeps } from './real-host.ts';
import { Inspection } from './reports/inspect.ts';
import { logSteps } from './reports/log-lines.ts';
import { securityReport } from './reports/security.ts';
import { clientProblems, statusReport } from './reports/status.ts';
import {
  eventLogWarnings,
  openEventLog,
  openGossipKeys,
  randomStartValues,
  startHeartbeat,
  whenAborted,
} from './run-deps.ts';
import { checkOriginal } from './running-original-method.ts';
import { stopLeftoverEtcd } from './stop-leftover-etcd.ts';

/** The signals that stop the process: first cleanly, then immediately. */
export interface StopSignals {
  readonly graceful: AbortSignal;
  readonly force: AbortSignal;
}

/** The dependencies of `runNode`. */
export interface RunDeps extends Pick<WaitOptions, 'reload'> {
  readonly stop: StopSignals;
  /** It may already have served requests while the node waited for its configuration. */
  readonly control: NodeControl;
}

/**
 * Runs a node until it is asked to stop (resolves to 0) or cannot continue (throws an `E2dError`).
 * It releases its lock, sockets and timers. What happens to etcd depends on `--on-exit`.
 */
export async function runNode(
  initialConfig: NodeConfig,
  log: Log,
  { stop, reload, control }: RunDeps,
): Promise<number> {
  const { graceful: signal } = stop;
  whenAborted(signal, () => log.info(`Shutting down: ${shutdownMessages[initialConfig.onExit]}`));
  const prepareNode = async (config: NodeConfig) => {
    const onMissing = ({ problem, remedy }: MissingDisk) =>
      control.waitFor({ sentence: `a disk is missing: ${problem}.`, remedy }, config);
    const location = markerLocationOf(config);
    if (!(await waitForDisk(config.stateDir, location, { log, signal, onMissing }))) return null;
    await prepare(config, { log, control });
    return config;
  };
  const openKeys = (config: NodeConfig) => openGossipKeys(config, log);
  const onProblem = ({ message, remedy }: E2dError, config: NodeConfig) =>
    control.waitFor({ sentence: message, remedy }, config);
  try {
    const waitOptions = { log, signal, openKeys, reload, onProblem };
    const config = await prepareWhileGossiping(initialConfig, prepareNode, waitOptions);
    if (config === null) {
      await stopLeftoverEtcd(initialConfig);
      return 0;
    }
    // After a hand-over, the charts start again and stay out of service, as after any restart.
    let stopped: NodeContext | null = null;
    do {
      const owned = new ResourceStack();
      const context: RunContext = { log, stop, owned, control, stopped };
      stopped = await runChart(config, context).finally(() => owned.release());
    } while (stopped.servicePhase === 'stopping' && !signal.aborted);
    await control.recordExit(null);
    return 0;
  } catch (thrown) {
    await control.recordExit(thrown);
    throw thrown;
  } finally {
    await control.close();
  }
}

/** Locks the state dir, and checks the node's prerequisites. */
async function prepare(
  config: NodeConfig,
  { log, control }: Pick<RunContext, 'log' | 'control'>,
): Promise<void> {
  // Check the outer directory first. Fixing only the inner one would lead to another error.
  await ensureDataDir(config.dataDir);
  await control.lockStateDir(config.stateDir);
  // Clean up first, because the later steps may need the disk space.
  await clearRestoreTestDir(config.stateDir).catch((problem: unknown) =>
    log.warn({ rule: 'S19' }, `Cannot remove the files of a restore test: ${textOf(problem)}`),
  );
  await removeStaleScratch(config.stateDir).catch((problem: unknown) =>
    log.warn({ rule: 'S27' }, `Cannot remove the files of a preflight: ${textOf(problem)}`),
  );
  await checkTls(config, { log, now: systemClock.wallTime() });
  await checkMigrationStep(config);
}

interface RunContext {
  readonly log: Log;
  readonly stop: StopSignals;
  /** The resources to release when the run ends. */
  readonly owned: ResourceStack;
  readonly control: NodeControl;
  /** The previous run, which stopped because the instance leaves its Auto Scaling group. */
  readonly stopped: NodeContext | null;
}

/** Runs the charts until they end, and returns their last facts. */
async function runChart(config: NodeConfig, run: RunContext): Promise<NodeContext> {
  const { log, stop, owned, control } = run;
  let lastThrown: unknown = null;
  const { machine, hooks, settings } = await findStartSettings(config, run);
  const journal = owned.add(openEventLog(config, settings, log), (one) => one.close());
  const inspection = new Inspection(systemClock);
  const progress = new ProgressSignal(systemClock);
  const logStep = logSteps(log, ({ snapshot }) => host.snapshots?.noteStep(snapshot) ?? []);
  const record = (entry: DriverEntry) => {
    journal.record(entry);
    inspection.note(entry);
    logStep(entry);
    control.noteStep(entry);
    progress.note(entry);
    metrics.note(entry.snapshot.context);
  };
  const snapshot = () => node.driver.snapshot;
  const reach = owned.add(await openConnections(config, { log, snapshot }), (one) => one.stop());
  const peers = () => peersOf(node.resources);
  const host = await openHost(config, { clock: systemClock, log, peers, ...reach }, owned);
  const metrics = owned.add(new MetricsWatch({ ...reach, clock: systemClock, log }), stopWatch);
  const gossipKeys = await openGossipKeys(config, log);
  const node: ComposedNode = composeNode({
    config,
    settings,
    clock: systemClock,
    scheduler: asyncScheduler,
    actors: activeNodeActors,
    host,
    gossipKeys,
    endpoints: reach.endpoints,
    onHashing: (notice) => log.info({ rule: 'S36' }, notice),
    probePeer: peerProbeOf(config),
    registerLogin: reach.login?.keepRegistered.bind(reach.login),
    meetPeers: (identity) => meetPeers(config, identity, { keyring: gossipKeys?.keyring, log }),
    ...cloudOperations(log, machine),
    toErrorInfo: (thrown) => {
      lastThrown = thrown;
      return toErrorInfo(thrown);
    },
    record,
  });
  const { driver, resources } = owned.add(node, (one) => one.release());
  hooks?.attach(node);
  const usage = watchDatabaseUsage(resources.own, { clock: systemClock, log, driver });
  owned.add(usage, stopWatch);
  const sources = { node, host, reach, journal, inspection, metrics, control, quotaUsage: usage };
  const status = (): StatusReport =>
    statusOf(config, { ...sources, hooks }, { gossipKeys, machine, heartbeat });
  const heartbeat = owned.add(startHeartbeat(config, status, log), stopWatch);
  if (host.readiness) owned.add(host.readiness, (one) => one.stop()).follow(status, snapshot);
  const methods = {
    status,
    ...clusterMethods(resources, driver, config),
    progress: (parameters: ControlParameters) => progress.wait(parameters),
    preflight: preflightMethod(host, stop.graceful),
    publishedChecksum: ({ etcdVersion = '' }: ControlParameters) =>
      publishedChecksum(etcdVersion, config, stop.graceful),
    gossipKeys: () => gossipKeys?.report() ?? noGossipKeys,
    ...restoreMethods(driver, host, config),
    ...backupMethods({ driver, host, resources }, stop.graceful),
    inspect: inspectMethod(sources, status),
  };
  owned.add(control, (one) => one.hangUp());
  await control.serve(config, methods, httpCallbacks({ config, driver, host, resources, log }));
  return runToEnd(driver, stop, () => lastThrown);
}

/** Returns the input of the charts, and the cloud features that contribute to it. */
async function findStartSettings(config: NodeConfig, run: RunContext) {
  const machine = run.owned.add(await identifyCloudMachine(config, run), stopWatch);
  const hooks = await loadLifecycleHooks(config, run);
  const perStart = { ...randomStartValues(), ...machine?.place, ...hooks?.start };
  return { machine, hooks, settings: settingsOf(config, perStart) };
}

interface StatusSources {
  readonly node: ComposedNode;
  readonly host: RealHost;
  /** The connections to etcd, and the certificates that they use. */
  readonly reach: Connections;
  readonly journal: ReturnType<typeof openEventLog>;
  readonly inspection: Inspection;
  readonly metrics: MetricsWatch;
  readonly control: NodeControl;
  readonly quotaUsage: DatabaseUsageWatch;
  readonly hooks: Awaited<ReturnType<typeof loadLifecycleHooks>>;
}

type WarningSource = { warnings(): readonly string[] } | null;

function statusOf(
  config: NodeConfig,
  { node, host, reach, journal, inspection, metrics, control, quotaUsage, hooks }: StatusSources,
  { gossipKeys, machine, heartbeat }: Record<'gossipKeys' | 'machine' | 'heartbeat', WarningSource>,
) {
  const { driver, resources } = node;
  const { watch, certificates, distrust } = reach;
  const { settings } = driver.snapshot.context.identity;
  const warnings = [
    ...warningsOfKind('certificates', [watch, certificates, distrust].flatMap(warningsOf)),
    ...warningsOfKind('authentication', warningsOf(reach.login)),
    ...(host.snapshots?.warnings() ?? []),
    ...host.warnings(),
    ...host.droppedStore,
    ...warningsOfKind('readiness', warningsOf(host.readiness)),
    ...warningsOfKind('gossip', warningsOf(gossipKeys)),
    ...warningsOfKind('cloud', warningsOf(machine)),
    ...warningsOfKind('heartbeat', warningsOf(heartbeat)),
    ...warningsOfKind('gossip', warningsOf(resources.gossip)),
    ...warningsOfKind('gossip', resources.gossipWarnings),
    ...warningsOfKind('configuration', repairWarnings(config, settings)),
    ...warningsOfKind('cloud', directRouteWarnings()),
    ...warningsOfKind('event-log', eventLogWarnings(journal)),
    ...warningsOfKind('configuration', config.warnings),
  ];
  return statusReport(driver.snapshot, {
    processId: process.pid,
    clock: systemClock,
    ...inspection.since.ages(),
    warnings,
    gossipLabel: config.gossipLabel,
    login: config.login,
    security: securityReport(config, driver.snapshot.context),
    certificates: watch?.report() ?? [],
    certificateProblem: watch?.problem() ?? null,
    unusableCertificate: watch?.unusable(certificates?.inEtcd),
    previousFailure: control.previousFailure(),
    ownCrashes: ownCrashes(process.env, process.uptime()),
    distrusted: distrust?.peers() ?? [],
    installing: host.installing(),
    ...host.snapshots?.statusInputs(driver.snapshot.context),
    diskFreeBytes: host.disk.freeBytes(),
    memberMetrics: metrics.reports(),
    memberFaults: resources.memberFaults ?? {},
    unmanagedSuccessors: resources.unmanagedSuccessors,
    search: resources.gossip?.search() ?? null,
    room: quotaUsage.quotaUsage(),
    timers: driver.timers(),
    loopDelayMs: resources.loopDelayMs,
    forbidsLearners: resources.forbidsLearners,
    group: hooks?.status(driver.snapshot.context),
  });
}

function inspectMethod(
  { inspection, node, journal, host }: Omit<StatusSources, 'hooks'>,
  status: () => StatusReport,
) {
  return ({ since }: ControlParameters) =>
    inspection.report({
      status: status(),
      timers: node.driver.timers(),
      recording: journal.report(),
      restoreProgress: host.restoreProgress(),
      since,
    });
}

async function runToEnd(driver: Driver, stop: StopSignals, lastThrown: () => unknown) {
  whenAborted(stop.graceful, () => driver.send({ type: 'operator.stop.requested' }));
  whenAborted(stop.force, () => driver.send({ type: 'operator.hurry.requested' }));
  driver.start();
  const last = await driver.ended;
  if (last.matches('failed')) throw failureOf(last, lastThrown());
  return last.context;
}

function stopWatch(watch: { readonly stop: () => void }): void {
  watch.stop();
}

const shutdownMessages = {
  'stop-etcd': 'stopping etcd. If it is the leader, it transfers leadership first.',
  leave: 'this member leaves the cluster, and etcd stops.',
  'keep-etcd': 'leaving etcd running, for the next e2d to adopt.',
};

async function openHost(config: NodeConfig, deps: RealHostDeps, owned: ResourceStack) {
  const host = await createRealHost(config, deps);
  owned.add(host.snapshots, closeBackup);
  owned.add(host.disk.start(deps.clock, deps.log), (watch) => watch.stop());
  return host;
}

/** Returns the cluster's current revision, raft term and raft index, after a linearizable read. */
async function readLogPosition(localEtcd: EtcdEndpoint): Promise<LogPosition> {
  await localEtcd.get(clusterRecordKey);
  const { revision, raftTerm, raftAppliedIndex: raftIndex } = await localEtcd.status();
  return { revision, raftTerm, raftIndex };
}

/** Returns the current warnings of a component, or none if the node does not have it. */
function warningsOf(component: WarningSource): readonly string[] {
  return component?.warnings() ?? [];
}

function clusterMethods(
  { endpoints, own: etcd }: NodeResources<Host>,
  driver: Driver,
  config: NodeConfig,
): ControlMethods {
  return {
    standing: () => readLogPosition(etcd),
    authentication: async () =>
      isAuthenticationOn(config, driver.snapshot.context.identity.clusterId),
    holdsKubernetes: async () => holdsKubernetes(etcd),
    async members({ isBrief = false }) {
      const found = await compareMembers(endpoints, knownClientUrls(driver.snapshot), { isBrief });
      // S36: status hashes nothing, but reports what a check for corruption has found.
      const problems = isBrief ? [] : clientProblems(driver.snapshot.context);
      return { ...found, differences: [...found.differences, ...problems] };
    },
  };
}

interface HttpDeps {
  readonly config: NodeConfig;
  readonly driver: Driver;
  readonly host: RealHost;
  readonly resources: Pick<NodeResources, 'own'>;
  readonly log: Log;
}

function httpCallbacks(deps: HttpDeps): Pick<HttpNode, 'checkCondition' | 'backups'> {
  const { own: localEtcd } = deps.resources;
  return {
    checkCondition: (condition) => checkCondition(localEtcd, condition),
    backups: () => backupsOf(deps),
  };
}

/** Returns null if there is no backup store, or if operator certificates use a different CA. */
function backupsOf({ config, driver, host, resources, log }: HttpDeps): BackupDeps | null {
  const { remoteControl, tls } = config;
  const { snapshots } = host;
  const usesOtherCa = remoteControl !== null && remoteControl.caCertFile !== tls?.caCertFile;
  if (snapshots === null || usesOtherCa) return null;
  return {
    open: () => snapshots.open(),
    take: (signal) => {
      const { lineage, requiredSize } = driver.snapshot.context.identity;
      const request = { lineage: lineage ?? '', requiredSize, endpoint: resources.own };
      return snapshots.take({ ...request, trigger: 'request' }, signal);
    },
    onRequested: (by) => log.info(`${by} requested a snapshot over HTTP.`),
  };
}

const flushTimeoutMs = 45_000;

/** S30: stores all writes before `e2d release` kills this e2d. Null without a backup store. */
async function flushBackup(
  { driver, host, resources }: Pick<HttpDeps, 'driver' | 'host' | 'resources'>,
  signal: AbortSignal,
): Promise<{ readonly revision: number } | null> {
  const { lineage, requiredSize } = driver.snapshot.context.identity;
  if (host.snapshots === null || lineage === null) return null;
  const request = { lineage, requiredSize, endpoint: resources.own, trigger: 'request' } as const;
  return { revision: await host.snapshots.flush(request, deadline(flushTimeoutMs, signal)) };
}

function backupMethods(
  deps: Pick<HttpDeps, 'host'> & Pick<ComposedNode, 'driver' | 'resources'>,
  stopped: AbortSignal,
): ControlMethods {
  return {
    runningOriginal: async ({ order }) =>
      checkOriginal(order?.snapshotId ?? '', { ...deps, snapshots: deps.host.snapshots }, stopped),
    flushBackup: () => flushBackup(deps, stopped),
    readStore: () => readOwnStore(deps.host.snapshots, stopped),
    checkStore: async (parameters) => checkOwnStore(deps.host.snapshots, parameters, stopped),
  };
}

function restoreMethods(
  driver: Driver,
  { receipts }: Pick<RealHost, 'receipts'>,
  { dataDir, snapshots }: NodeConfig,
): ControlMethods {
  return {
    restoreDisk: async () => readRestoreDisk(dataDir),
    store: (_, caller) => snapshots && storeReportOf(snapshots, process.env, caller.kind),
    obstacle: ({ order }) => ({
      sentence: restoreBlocker(driver, order),
      mayPass: order !== undefined && mayBeTooEarly(driver.snapshot.context, order),
    }),
    restore: ({ order, leftBehind }) => {
      const accepted = acceptRestoreRequest(driver, order);
      receipts.expect(leftBehind ?? null);
      return accepted;
    },
    receipt: () => receipts.read(driver.snapshot.context.identity.lineage),
  };
}

/**
 * Returns why a restore request would be refused now, or null. The CLI checks this before it asks
 * the operator for confirmation.
 */
function restoreBlocker(driver: Driver, order: OperatorRestoreRequest | undefined): string | null {
  return order === undefined
    ? 'the restore request is missing'
    : refuseRestoreRequest(driver.snapshot.context, order);
}

/** Passes an operator's request to the chart, or throws `E2D_RESTORE_REFUSED` with the reason. */
function acceptRestoreRequest(
  driver: Driver,
  order: OperatorRestoreRequest | undefined,
): { readonly accepted: true } {
  const blocker = restoreBlocker(driver, order);
  if (order === undefined || blocker !== null) {
    throw new E2dError(`${blocker}`, { code: 'E2D_RESTORE_REFUSED', remedy: refusedRemedy });
  }
  driver.send({ type: 'operator.restore.requested', order });
  return { accepted: true };
}

const refusedRemedy = 'Nothing was changed. Run "e2d status" to see what this node is doing.';

/** Loaded lazily, because a single-node cluster without a label needs no gossip. */
async function meetPeers(
  config: NodeConfig,
  identity: Identity,
  options: RealPeersOptions,
): Promise<PeerGossip> {
  const { joinRealGossip } = await import('../cluster/peers/real-peers.ts');
  return joinRealGossip(config, identity, options);
}

type CloudOperations = Pick<
  NodeResources<Host>,
  'publishEndpoints' | 'awaitMachinesGone' | 'isTerminated' | 'ownPlace'
>;

/** Loaded lazily, because these need the YAML parser or the AWS SDK. */
function cloudOperations(log: Log, machine: OwnMachine | null): CloudOperations {
  return {
    ownPlace: () => machine?.place,
    publishEndpoints: async (request, signal) => {
      const { keepService } = await import('../cluster/k8s-endpoints/kubernetes-service.ts');
      return keepService(request, { place: { env: process.env }, clock: systemClock }, signal);
    },
    awaitMachinesGone: async (machines, signal) => {
      const { awaitMachinesGone } = await import('../adapters/discovery/machines-gone.ts');
      return awaitMachinesGone(machines, { clock: systemClock, log }, signal);
    },
    isTerminated: async (machine, signal) => {
      const { areTerminated } = await import('../adapters/discovery/aws.ts');
      return areTerminated([machine], signal);
    },
  };
}

/** Null unless discovery is configured. A node with data does not wait for the answer. */
async function identifyCloudMachine(
  config: NodeConfig,
  { log, stop, control }: Pick<RunContext, 'log' | 'stop' | 'control'>,
): Promise<OwnMachine | null> {
  const { methods } = config.discovery;
  if (methods.length === 0) return null;
  const isAwaited = (await inspectDataDir(config.dataDir)).data.kind === 'none';
  if (isAwaited) {
    await control.waitFor({ sentence: 'it is looking up this machine in the cloud API.' }, config);
  }
  const waitOptions = { isAwaited, signal: stop.graceful };
  return findOwnMachine(methods, { ...waitOptions, clock: systemClock, log });
}

/** Loaded lazily, and with it the AWS SDK. Null without `--aws-lifecycle-hooks`. */
async function loadLifecycleHooks(config: NodeConfig, { log, stopped }: RunContext) {
  if (!config.answersLifecycleHooks) return null;
  const { openLifecycleHooks } = await import('./lifecycle-hooks.ts');
  return openLifecycleHooks(config, { log, stopped });
}

const noGossipKeys: GossipKeysReport = { source: null, ids: [], problem: null };
