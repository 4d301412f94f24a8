import type { NodeSettings } from '../../../machines/node/settings.ts';
import type { StatusReport } from '../../../machines/status-report.ts';
import { warningsOfKind } from '../../../machines/status-warning.ts';
import { minorOf } from '../../../machines/versions/version-conflicts.ts';
import type { EtcdBinaries } from '../../adapters/etcd/binaries/etcd-binaries.ts';
import type { ConnectionOptions, EndpointTls } from '../../adapters/etcd/client/connection.ts';
import { createPinnedEndpoint } from '../../adapters/etcd/client/pinned-endpoint.ts';
import { identityPath } from '../../adapters/etcd/data-dir/identity-file.ts';
import { whyNoStatus } from '../../adapters/etcd/probes/failed-check.ts';
import { directRouteWarnings } from '../../adapters/object-stores/direct-routes.ts';
import { systemClock as clock } from '../../base/clock/clock.ts';
import { e2dCommit } from '../../base/config/e2d-version.ts';
import type { Endpoint, SnapshotConfig } from '../../base/config/node-config.ts';
import { eventLogDirOf } from '../../base/config/paths.ts';
import { redactedSnapshots } from '../../base/config/redact.ts';
import { storeReportOf } from '../../base/config/store-report.ts';
import { E2dError } from '../../base/errors/e2d-error.ts';
import { isKnownToExist } from '../../base/files/exists.ts';
import { mountSourcesOf } from '../../base/files/mounts.ts';
import type { Log } from '../../base/log/create-log.ts';
import { backupOnlyActors } from '../../cluster/backup-only/actors.ts';
import { versionReaderIn } from '../../cluster/backup-only/data-loss/read-versions.ts';
import { readLineageGap } from '../../cluster/backup-only/lineage-gap.ts';
import { resumePointIn } from '../../cluster/backup-only/resume-point.ts';
import { storeRecordIn } from '../../cluster/backup-only/store-record-file.ts';
import { removeStaleScratch } from '../../cluster/restore/offline/scratch-directory.ts';
import { clearRestoreTestDir } from '../../cluster/restore/restore-test-dir.ts';
import { toErrorInfo } from '../../cluster/shared/to-error-data.ts';
import type { ControlMethods } from '../admin-api/requests.ts';
import { ownChartHash } from '../chart-hash.ts';
import { checkOwnStore, readOwnStore } from '../check-store-method.ts';
import { closeBackup } from '../close-backup.ts';
import type { NodeControl } from '../control.ts';
import { Driver } from '../driver/driver.ts';
import { ResourceStack } from '../driver/resource-stack.ts';
import { openJournal } from '../event-log/journal.ts';
import { failureOf } from '../failure.ts';
import { realBackupHost } from '../real-backup-host.ts';
import { Inspection } from '../reports/inspect.ts';
import { logSteps } from '../reports/log-lines.ts';
import type { StopSignals } from '../run.ts';
import { eventLogWarnings, randomStartValues, startHeartbeat, whenAborted } from '../run-deps.ts';
import { ClientCertificateWatch } from './client-certificate.ts';
import { backupOnlySettings, composeBackupOnly } from './compose.ts';
import { watchReplacedCredentials } from './replaced-credentials.ts';
import { saveMethod } from './save-method.ts';
import { markBackupStateDir, stateDirError, watchStateDir } from './state-dir.ts';
import { backupOnlyStatus } from './status.ts';

export interface BackupOnlyConfig {
  /** The client URLs of the cluster. */
  readonly endpoints: readonly string[];
  /** The options with which a command on this machine reaches the cluster. */
  readonly etcdOptions: Readonly<Record<string, string | undefined>>;
  readonly clientCertFile: string | null;
  /** The files of the credentials, if Kubernetes starts this process again when it exits. */
  readonly podFiles: readonly string[];
  readonly stateDir: string;
  readonly http: Endpoint | null;
  readonly snapshots: SnapshotConfig;
}

export interface BackupOnlyDeps {
  readonly log: Log;
  readonly stop: StopSignals;
  readonly control: NodeControl;
  /** Called for every connection, because certificates may have been renewed. */
  readonly credentials: () => Promise<ConnectionOptions & { readonly tls: EndpointTls }>;
  /** Finds or installs an etcd for restore tests. `minor` is that of the cluster, such as `3.6`. */
  readonly locateEtcd: (minor: string | undefined, signal: AbortSignal) => Promise<EtcdBinaries>;
}

/** Backs up a cluster that e2d does not manage, until it is asked to stop. */
export async function runBackupOnly(config: BackupOnlyConfig, deps: BackupOnlyDeps): Promise<void> {
  const { stateDir } = config;
  if (await isKnownToExist(identityPath(stateDir))) {
    throw new E2dError(`${stateDir} is the state directory of an e2d node.`, {
      code: 'E2D_BAD_CONFIG',
      remedy: 'Give e2d backup its own --state-dir.',
    });
  }
  try {
    await deps.control.lockStateDir(stateDir);
    await markBackupStateDir(stateDir);
    await clearRestoreTestDir(stateDir);
    await removeStaleScratch(stateDir);
  } catch (error) {
    throw stateDirError(stateDir, error);
  }
  const owned = new ResourceStack();
  await runChart(config, deps, owned).finally(() => owned.release());
}

async function runChart(config: BackupOnlyConfig, deps: BackupOnlyDeps, owned: ResourceStack) {
  const { log, stop, control } = deps;
  const { stateDir, http } = config;
  let lastThrown: unknown = null;
  const settings = backupOnlySettings(config, randomStartValues());
  const journal = owned.add(openEventLog(config, settings, log), (one) => one.close());
  const { backup, source } = openBackup(config, deps, owned);
  const certificate = await watchCertificate(config, deps, owned);
  const inspection = new Inspection(clock);
  const logStep = logSteps(log, ({ snapshot }) => backup.noteStep(snapshot));
  const driver = new Driver({
    ...backupOnlyActors(source, backup, clock),
    settings,
    clock,
    toErrorInfo: (thrown) => {
      lastThrown = thrown;
      return toErrorInfo(thrown);
    },
    record: (entry) => {
      journal.record(entry);
      inspection.note(entry);
      logStep(entry);
      control.noteStep(entry);
    },
    settled: () => undefined,
  });
  const disk = watchStateDir(stateDir, { clock, log, context: () => driver.snapshot.context });
  owned.add(disk, (one) => one.stop());
  const status = (): StatusReport =>
    backupOnlyStatus(driver.snapshot, {
      ...inspection.since.ages(),
      ...backup.statusInputs(driver.snapshot.context),
      awaited: source.awaited,
      dataLoss: source.dataLoss,
      processId: process.pid,
      clock,
      clientUrl: source.current?.endpoint.url ?? settings.clientUrl,
      certificates: certificate?.report() ?? [],
      certificateProblem: certificate?.problem() ?? null,
      warnings: [
        ...warningsOfKind('configuration', source.warnings),
        ...backup.warnings(),
        ...warningsOfKind('disk', disk.warnings()),
        ...warningsOfKind('certificates', certificate?.warnings()),
        ...warningsOfKind('heartbeat', heartbeat?.warnings()),
        ...warningsOfKind('cloud', directRouteWarnings()),
        ...warningsOfKind('event-log', eventLogWarnings(journal)),
      ],
    });
  const heartbeat = owned.add(startHeartbeat(config, status, log), (one) => one.stop());
  const inspected = () => ({ timers: driver.timers(), recording: journal.report() });
  const methods = {
    status,
    ...commandMethods(config, { backup, source }, stop.graceful),
    inspect: ({ since }) => inspection.report({ ...inspected(), status: status(), since }),
  } satisfies ControlMethods;
  const access = { dataDir: stateDir, stateDir, http, tls: null, observes: false };
  owned.add(control, (one) => one.hangUp());
  await control.serveLocally(access, methods, {
    checkCondition: async () => source.current?.endpoint.lost.aborted === false,
  });
  whenAborted(stop.graceful, () => driver.send({ type: 'operator.stop.requested' }));
  whenAborted(stop.force, () => driver.send({ type: 'operator.hurry.requested' }));
  driver.start();
  backup.startWatching();
  restartAfterRenewal(config, { driver, backup, certificate, log }, owned);
  const last = await driver.ended;
  if (last.matches('failed') || stop.force.aborted) warnOfUnstored(status(), log);
  if (last.matches('failed')) throw failureOf(last, lastThrown);
}

/** S30: says which writes an incomplete stop may have left out. */
function warnOfUnstored({ snapshots }: StatusReport, log: Log): void {
  const revision = snapshots?.health?.restorableRevision;
  const writes = revision ? `Writes after revision ${revision}` : 'The last writes';
  log.warn({ rule: 'S30' }, `${writes} may be missing from the backup store.`);
}

interface RunningParts extends Pick<ReturnType<typeof openBackup>, 'backup'> {
  readonly driver: Driver;
  readonly certificate: ClientCertificateWatch | null;
  readonly log: Log;
}

function restartAfterRenewal(
  { podFiles }: BackupOnlyConfig,
  { driver, backup, certificate, log }: RunningParts,
  owned: ResourceStack,
): void {
  if (podFiles.length === 0) return;
  const watch = watchReplacedCredentials({
    clock,
    log,
    mountSources: () => mountSourcesOf(podFiles).join(),
    credentials: () => {
      if (whyNoStatus(driver.snapshot.context)?.cause === 'tls') return 'rejected';
      return certificate?.warnings().length ? 'expiring' : 'good';
    },
    hasQueuedChanges: () => backup.hasQueuedChanges,
    exit: () => driver.send({ type: 'operator.stop.requested' }),
  });
  owned.add(watch, (one) => one.stop());
}

function commandMethods(
  config: BackupOnlyConfig,
  { backup, source }: ReturnType<typeof openBackup>,
  stopped: AbortSignal,
): ControlMethods {
  return {
    members: () => {
      throw new E2dError('only a node compares the members, and this is e2d backup', {
        code: 'E2D_CONTROL_REFUSED',
        remedy: 'Use "etcdctl endpoint status --cluster".',
      });
    },
    saveSnapshot: saveMethod({
      save: (signal) => source.save(signal),
      open: () => backup.open(),
      stopped,
      clock,
    }),
    readStore: () => readOwnStore(backup, stopped),
    checkStore: (parameters) => checkOwnStore(backup, parameters, stopped),
    store: (_, caller) => ({
      ...storeReportOf(config.snapshots, process.env, caller.kind),
      ...(caller.kind === 'local' && { etcdOptions: config.etcdOptions }),
    }),
  };
}

async function watchCertificate(
  { clientCertFile: path }: BackupOnlyConfig,
  { credentials }: BackupOnlyDeps,
  owned: ResourceStack,
) {
  if (path === null) return null;
  const read = async () => (await credentials()).tls.certificate;
  const watch = owned.add(new ClientCertificateWatch(path, read, clock), (one) => one.stop());
  await watch.refresh();
  return watch;
}

function openBackup(config: BackupOnlyConfig, deps: BackupOnlyDeps, owned: ResourceStack) {
  const { stateDir } = config;
  const binaries = (signal: AbortSignal): Promise<EtcdBinaries> => {
    const version = source.current?.status.version;
    return deps.locateEtcd(version && minorOf(version), signal);
  };
  const host = realBackupHost({ clock, stateDir, node: { dataDir: stateDir, env: {} }, binaries });
  const { backup, source } = composeBackupOnly(config, {
    host: { ...host, readLineageGap, record: { ...host.record, ...storeRecordIn(stateDir) } },
    dial: async (url) => createPinnedEndpoint(url, await deps.credentials()),
    log: deps.log,
    resumePoint: resumePointIn(stateDir),
    readVersions: versionReaderIn(stateDir),
  });
  owned.add(source, (one) => one.close());
  owned.add(backup, closeBackup);
  return { backup, source };
}

function openEventLog(config: BackupOnlyConfig, settings: NodeSettings, log: Log) {
  return openJournal({
    directory: eventLogDirOf(config.stateDir),
    settings,
    config: { ...config, snapshots: redactedSnapshots(config.snapshots) },
    node: 'backup',
    charts: { node: ownChartHash() },
    commit: e2dCommit,
    clock,
    onProblem: (message) => log.error(message),
    onRecovered: (message) => log.info(message),
  });
}
