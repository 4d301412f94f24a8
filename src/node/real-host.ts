import { randomBytes } from 'node:crypto';
import type { Peer } from '../../machines/facts.ts';
import { warningsOfKind } from '../../machines/status-warning.ts';
import type { EndpointPool } from '../adapters/etcd/client/endpoint-pool.ts';
import { discardedEnds } from '../adapters/etcd/e2d-keys/discarded-ends.ts';
import { nodeProcesses } from '../adapters/etcd/process/node-processes.ts';
import type { RunningEtcd } from '../adapters/etcd/process/running-etcd.ts';
import type { Clock } from '../base/clock/clock.ts';
import type { NodeConfig } from '../base/config/node-config.ts';
import type { Log } from '../base/log/create-log.ts';
import { throttledLogger } from '../base/log/throttled-logger.ts';
import { AdoptionLegacy } from '../cluster/adoption/adoption-legacy.ts';
import type { StoreManager } from '../cluster/backup/manager.ts';
import { droppedStoreWarnings } from '../cluster/backup/reports/dropped-store.ts';
import type { FileCertificateManager } from '../cluster/certificates/manager.ts';
import { diskInspector } from '../cluster/disk/disk-inspector.ts';
import { HiddenDataWatch } from '../cluster/disk/hidden-data.ts';
import { LogPositionRecorder } from '../cluster/disk/log-position-recorder.ts';
import { markerLocationOf } from '../cluster/disk/machine-marker.ts';
import { realDiskHost } from '../cluster/disk/real-disk-host.ts';
import { WalPlacement } from '../cluster/disk/wal-placement.ts';
import { CatchUpAdvice } from '../cluster/local-member/catch-up-advice.ts';
import { EtcdSelector } from '../cluster/local-member/etcd-selector.ts';
import type { LaunchPlan } from '../cluster/local-member/host.ts';
import { realEtcdHost, requestedChecksum } from '../cluster/local-member/real-etcd-host.ts';
import { ungossipedEtcdFile } from '../cluster/peers/peerless-etcds-file.ts';
import { splitChoiceFile } from '../cluster/peers/split-choice-file.ts';
import { realRestoreHost } from '../cluster/restore/real-restore-host.ts';
import { ReceiptManager } from '../cluster/restore/receipt-manager.ts';
import { RestoreStaging } from '../cluster/restore/staging.ts';
import { checkPlan } from '../cluster/rolling-restart/preflight/node-preflight.ts';
import { readTlsListing, writeTlsListing } from '../cluster/tls-migration/listing-file.ts';
import { resetOomScore } from './container-supervisor.ts';
import type { Host } from './host.ts';
import { ReadinessFile } from './readiness/readiness-file.ts';

export interface RealHostDeps {
  readonly clock: Clock;
  readonly log: Log;
  readonly endpoints: EndpointPool;
  readonly peers: () => readonly Peer[];
  /** Null without TLS. */
  readonly certificates: FileCertificateManager | null;
}

export type RealHost = Awaited<ReturnType<typeof createRealHost>>;

/** Assembles the host with real files and a real etcd. The simulation has its own. */
export async function createRealHost(config: NodeConfig, deps: RealHostDeps) {
  const { clock, log, endpoints, certificates } = deps;
  const { dataDir, stateDir } = config;
  const diskParts = diskPartsOf(config, deps);
  const { markerLocation, memory: logPosition, wal, inspectDisk, hiddenData } = diskParts;
  const selector = new EtcdSelector(config, log);
  const binaries = (signal: AbortSignal, version?: string) => selector.get(signal, version);
  const warn = (message: string) => log.warn(message);
  const own = () => endpoints.at(config.urls.clientAdvertise);
  const disk = realDiskHost(config, { ...deps, ...diskParts, chosen: selector });
  const onProgress = (message: string) => log.info(message);
  const etcdArgs = config.etcd.extraArgs;
  const staging = new RestoreStaging({ dataDir, clock, binaries, etcdArgs, onProgress });
  const backup = config.snapshots && (await import('./backup-code.ts'));
  const runs = backup && new backup.LocalRuns(config.urls.clientAdvertise, newRunId);
  const snapshots: StoreManager | null =
    config.snapshots &&
    backup &&
    new backup.StoreManager({
      config: config.snapshots,
      ...backup.realBackupHost({ clock, stateDir, node: markerLocation, binaries }),
      openSnapshots: backup.openerForNode(config, deps.peers),
      ...(runs && { runOf: runs.runOf }),
      otherMembers: backup.pooledMembers(endpoints),
      lineage: async () => (await disk.readIdentity())?.lineage ?? null,
      revision: () => backup.revisionOf(own()),
      onProblem: throttledLogger((message) => log.warn({ rule: 'S19' }, message), clock),
      onOtherCluster: (warning) => log.warn({ rule: 'S33' }, `An operator is needed: ${warning}.`),
    });
  const receipts = receiptManagerOf(config, deps, snapshots, backup);
  const source = await copySourceOf(config, selector);
  const onRunning = ({ record }: RunningEtcd) => {
    certificates?.noteStarted(record.authorities ?? null);
    snapshots?.startWatching();
    void hiddenData.noteInUse();
    resetOomScore(record.pid, log);
  };
  const readiness = await openReadiness(config, deps);
  const hooks = { onRunning, beforeLaunch: readiness?.beforeLaunch };
  const legacy = new AdoptionLegacy({ ...deps, config });
  const catchUp = new CatchUpAdvice({ clock, log, own });
  const shared = { ...deps, legacy, catchUp, config, chosen: selector, disk, staging, wal };
  const etcdVersion = () => selector.last();
  const host = {
    ...disk,
    ...realEtcdHost({ ...shared, ...hooks, inspectDisk, warnOnce: throttledLogger(warn, clock) }),
    preflight: preflightOf(config, endpoints, selector),
    ...realRestoreHost({ ...shared, receipts, snapshots, source }),
    ...(source && { readRestoreSource: source.read.bind(source) }),
    snapshots,
    runs,
    certificates,
    shutdown: snapshots
      ? backup?.realShutdownHost({ ...config, clock, etcdVersion, open: () => snapshots.open() })
      : undefined,
    processes: nodeProcesses(config.urls.peerAdvertise),
    ...stateFilesOf(stateDir, warn),
    newNodeId: () => randomBytes(6).toString('hex'),
  } satisfies Host;
  return {
    ...host,
    receipts,
    readiness,
    warnings: () =>
      warningsOf(selector, [hiddenData, logPosition, wal, disk.disk], [legacy, catchUp]),
    droppedStore: await droppedStoreWarnings(config, markerLocation),
    installing: () => selector.installing,
    restoreProgress: () => staging.progress,
  };
}

function diskPartsOf(config: NodeConfig, { clock, log }: RealHostDeps) {
  const markerLocation = markerLocationOf(config);
  const wal = new WalPlacement(config, markerLocation, clock);
  return {
    markerLocation,
    wal,
    memory: new LogPositionRecorder(config, { place: markerLocation, log }),
    inspectDisk: diskInspector(config, markerLocation, wal),
    hiddenData: new HiddenDataWatch(markerLocation, log),
  };
}

const newRunId = () => randomBytes(4).toString('hex');

interface WarningSource {
  warnings(): readonly string[];
}

function warningsOf(
  etcd: EtcdSelector,
  disk: readonly WarningSource[],
  configuration: readonly WarningSource[],
) {
  return [
    ...warningsOfKind('etcd-version', etcd.warnings()),
    ...disk.flatMap((part) => warningsOfKind('disk', part.warnings())),
    ...configuration.flatMap((part) => warningsOfKind('configuration', part.warnings())),
  ];
}

function preflightOf(config: NodeConfig, endpoints: EndpointPool, etcd: EtcdSelector) {
  const checksumOf = requestedChecksum.bind(null, { config, endpoints });
  return (plan: LaunchPlan, signal: AbortSignal) =>
    checkPlan(plan, { config, etcd, requestedChecksum: checksumOf }, signal);
}

function stateFilesOf(stateDir: string, warn: (message: string) => void) {
  return {
    ungossipedEtcds: ungossipedEtcdFile(stateDir),
    splitChoice: splitChoiceFile(stateDir, warn),
    readTlsListing: () => readTlsListing(stateDir),
    writeTlsListing: (listing) => writeTlsListing(stateDir, listing),
  } satisfies Partial<Host>;
}

/** Null unless the pod's manifest uses the probe `e2d-ready`. */
async function openReadiness(config: NodeConfig, deps: RealHostDeps) {
  if (!process.env['POD_REVISION']) return null;
  return ReadinessFile.open(config, { ...deps, env: process.env });
}

async function copySourceOf({ restoreFrom }: NodeConfig, selector: EtcdSelector) {
  if (restoreFrom === undefined) return undefined;
  const { CopySource } = await import('../cluster/restore/copy-source.ts');
  return new CopySource(restoreFrom, {
    etcdVersion: async (signal) => (await selector.get(signal)).version,
  });
}

function receiptManagerOf(
  config: NodeConfig,
  { clock, log, endpoints }: RealHostDeps,
  snapshots: StoreManager | null,
  backup: typeof import('./backup-code.ts') | null,
): ReceiptManager {
  return new ReceiptManager({
    stateDir: config.stateDir,
    clock,
    onProblem: (message) => log.warn(message),
    ends: discardedEnds(() => endpoints.at(config.urls.clientAdvertise)),
    ...(snapshots &&
      backup && {
        backedUpTo: (lineage) => backup.restorableUpTo(() => snapshots.open(), lineage),
        isUndone: (name) => backup.isUndonePoint(() => snapshots.open(), name),
      }),
  });
}
