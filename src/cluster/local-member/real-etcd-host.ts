import type { HostCheck } from '../../../machines/disk-facts.ts';
import type { BootstrapPlan, EtcdLaunch } from '../../../machines/facts.ts';
import { findingText } from '../../../machines/preflight/finding.ts';
import { requestedVersions } from '../../../machines/rolling-restart/next-settings.ts';
import { storedChecksum } from '../../adapters/etcd/binaries/expected-checksum.ts';
import { builtInChecksum, releaseArchOf } from '../../adapters/etcd/binaries/releases.ts';
import type { EndpointPool } from '../../adapters/etcd/client/endpoint-pool.ts';
import { localDialOverrides } from '../../adapters/etcd/client/local-dial-overrides.ts';
import { consumeTrustedData } from '../../adapters/etcd/data-dir/trusted-data.ts';
import { readLastV2Entry, readSnapshotIndex } from '../../adapters/etcd/data-dir/v2-content.ts';
import { readClusterRecord } from '../../adapters/etcd/e2d-keys/cluster-record.ts';
import {
  overriddenOptionWarnings,
  withClusterSettings,
} from '../../adapters/etcd/flags/cluster-settings.ts';
import { runsCompactionCheck } from '../../adapters/etcd/flags/compaction-check.ts';
import { configuredFlags } from '../../adapters/etcd/flags/configured-flags.ts';
import { withoutInitialCheck } from '../../adapters/etcd/flags/etcd-arguments.ts';
import { etcdEnvironment } from '../../adapters/etcd/flags/etcd-environment.ts';
import { adoptEtcd } from '../../adapters/etcd/process/adopt.ts';
import { lockedDatabaseOf } from '../../adapters/etcd/process/database-lock.ts';
import type { EtcdProcess } from '../../adapters/etcd/process/etcd-process.ts';
import { type EtcdCommand, launchEtcd } from '../../adapters/etcd/process/launch.ts';
import { conditionOf, respondsTo } from '../../adapters/etcd/process/process-condition.ts';
import type { RunningEtcd } from '../../adapters/etcd/process/running-etcd.ts';
import { startedFlags } from '../../adapters/etcd/process/started-flags.ts';
import { missingAddressFinder, withoutLostAddresses } from '../../base/config/missing-address.ts';
import type { NodeConfig } from '../../base/config/node-config.ts';
import { E2dError } from '../../base/errors/e2d-error.ts';
import type { Log } from '../../base/log/create-log.ts';
import { withoutUnsafeGateway } from '../certificates/gateway/gateway-certificate.ts';
import { readTrustedCas } from '../certificates/trusted-cas.ts';
import type { DiskHost } from '../disk/host.ts';
import type { WalPlacement } from '../disk/wal-placement.ts';
import { isFounding, readInitialPassword } from '../users/initial-auth.ts';
import { type CatchUpAdvice, endOfLargeDatabase } from './catch-up-advice.ts';
import type { EtcdSelector } from './etcd-selector.ts';
import { flagProblems } from './flag-problems.ts';
import type { EtcdHost, HostLaunch, Legacy } from './host.ts';
import { launchArguments, type MemberLaunch } from './launch-arguments.ts';
import { withRedactedExit, wrapAdoptedEtcd } from './redacted-exit.ts';
import { publishedChecksum } from './release-source.ts';

const probeTimeoutMs = 3_000;

interface EtcdHostDeps {
  readonly config: NodeConfig;
  readonly log: Log;
  readonly endpoints: EndpointPool;
  readonly chosen: EtcdSelector;
  readonly disk: Pick<DiskHost, 'readIdentity' | 'readOwner' | 'rememberMember'>;
  readonly staging: { discard(keep: BootstrapPlan | null): Promise<void> };
  readonly wal: Pick<WalPlacement, 'prepareLaunch' | 'warnings'>;
  readonly inspectDisk: () => Promise<HostCheck>;
  readonly legacy: Legacy;
  readonly catchUp: Pick<CatchUpAdvice, 'watch'>;
  readonly warnOnce: (message: string) => void;
  /** Called for a launched and for an adopted etcd. */
  readonly onRunning: (etcd: RunningEtcd) => void;
  /** Called right before each launch. It returns the command to run. */
  readonly beforeLaunch?: ((command: EtcdCommand) => Promise<EtcdCommand>) | undefined;
}

/** The part of the host that finds, launches and adopts etcd. */
export function realEtcdHost(deps: EtcdHostDeps) {
  const { config, chosen: selector, disk } = deps;
  const findMissingAddress = missingAddressFinder(config.urls);
  return {
    findEtcd: async (signal) => selector.find(signal, requestedVersions(await disk.readIdentity())),
    installedVersion: (signal) => selector.installedVersion(signal),
    async fetchEtcd(version, signal) {
      await selector.fetch(version, signal, await requestedChecksum(deps, version, signal));
    },
    releases: {
      cacheDir: config.etcd.cacheDir,
      publishedChecksum: (version, signal) => publishedChecksum(version, config, signal),
    },
    raftLog: {
      lastV2Entry: (signal) => readLastV2Entry(config.dataDir, signal),
      snapshotIndex: () => readSnapshotIndex(config.dataDir),
    },
    fitEtcd: (cluster, signal) => selector.fit(cluster, signal),
    hasUnknownEtcd: () => selector.isUnknownDownload,
    runningFlags: () => deps.legacy.runningFlags,
    adoptEtcd: (name) => adopt(deps, name),
    launchEtcd: (launch, name, signal) => start(deps, launch, name, signal),
    lockedDatabase: lockedDatabaseOf,
    async processActivity(pid) {
      const [condition, responds, serves, missing] = await Promise.all([
        conditionOf(pid),
        respondsTo('peer', pid, probeTimeoutMs),
        respondsTo('client', pid, probeTimeoutMs),
        findMissingAddress(),
      ]);
      // An etcd that listens on all addresses responds locally even if its advertised one is gone.
      return { condition, responds: missing === null ? responds : false, serves };
    },
  } satisfies EtcdHost;
}

/** Reads the cluster record, because the identity file gets a request only after the charts do. */
export async function requestedChecksum(
  { config, endpoints }: Pick<EtcdHostDeps, 'config' | 'endpoints'>,
  version: string,
  signal: AbortSignal,
) {
  if (builtInChecksum(version, releaseArchOf()) !== undefined) return undefined;
  const record = await readClusterRecord(endpoints.at(config.urls.clientAdvertise), {
    signal,
    timeoutMs: probeTimeoutMs,
    linearizable: false,
  });
  return storedChecksum(record?.etcdChecksums, version);
}

async function adopt(deps: EtcdHostDeps, name: string): Promise<EtcdProcess | null> {
  const { config, log } = deps;
  const { stateDir, dataDir, urls } = config;
  const { peerAdvertise: peerUrl, clientAdvertise: clientUrl } = urls;
  const dialUrl = localDialOverrides(urls).get(clientUrl);
  const adoption = await adoptEtcd({ stateDir, dataDir, name, peerUrl, clientUrl, dialUrl });
  switch (adoption.kind) {
    case 'adopted':
      return register(deps, adoption.etcd, wrapAdoptedEtcd(adoption, config));
    case 'not-running':
      log.debug({ reason: adoption.reason }, 'No etcd was adopted.');
      return null;
    case 'conflict':
      throw new E2dError(`Another etcd is already using ${dataDir}: ${adoption.reason}.`, {
        code: 'E2D_FOREIGN_ETCD',
        remedy:
          `Stop process ${adoption.pid}, or start e2d with its previous flags. If e2d did not ` +
          'start that etcd, run "e2d adopt" to take it over.',
      });
  }
}

async function start(
  deps: EtcdHostDeps,
  launch: HostLaunch,
  name: string,
  signal: AbortSignal,
): Promise<EtcdProcess> {
  const { config, chosen: selector, disk, staging, inspectDisk, warnOnce } = deps;
  const identity = await disk.readIdentity();
  // Without a usable password, this etcd would let every client in indefinitely.
  if (config.login?.isInitial && isFounding(identity)) {
    // A copy's source may already have the user, with a password that is too long for a new one.
    const mayExist = identity?.plan?.plan.snapshot !== undefined;
    await readInitialPassword(config.login, { mayExist });
  }
  // Files staged for a restore that did not take place would only use disk space.
  const { stage, plan = null } = identity?.plan ?? {};
  await staging.discard(stage === 'launched' ? null : plan);
  const hostCheck = async () => ({ ...(await inspectDisk()), plan });
  const binaries = await selector.forLaunch(launch, hostCheck, signal);
  // This comes first, because moving the WAL changes the files.
  const mayTrust = (await consumeTrustedData(config, binaries.version)) && !launch.isInDoubt;
  const walDir = await deps.wal.prepareLaunch();
  for (const message of deps.wal.warnings()) warnOnce(`${message}.`);
  const { urls, dataDir, stateDir, tls } = config;
  const extra = withClusterSettings(config.etcd, launch.settings?.flags);
  for (const message of overriddenOptionWarnings(config.etcd, launch.settings)) warnOnce(message);
  const flags = configuredFlags(config.etcd, launch.settings?.flags);
  for (const problem of flagProblems(flags, config)) warnOnce(findingText(problem));
  const { version } = binaries;
  const member = { name, version, launch, walDir, clusterFlags: launch.settings?.flags };
  const { args, isTrusted, check } = await chooseArguments(deps, member, mayTrust);
  const caCertificates = tls && (await readTrustedCas(tls));
  const passed = etcdEnvironment(process.env, extra.passEnv);
  const plain = { args, environment: launch.isDisputed ? withoutInitialCheck(passed) : passed };
  const command = (await deps.beforeLaunch?.(plain)) ?? plain;
  // Both options can combine the gateway with authentication without "e2d etcd auth enable".
  const mayBeUnsafe = tls?.clientCertAuth && (config.etcd.grpcGateway || config.login?.isInitial);
  const fromIndex = await endOfLargeDatabase(dataDir);
  const launched = await launchEtcd({
    exe: binaries.etcd,
    version,
    ...(mayBeUnsafe ? await withoutUnsafeGateway(command, version) : command),
    name,
    dataDir,
    stateDir,
    clientUrl: urls.clientAdvertise,
    ...(caCertificates === null ? {} : { authorities: caCertificates }),
    ...(launch.settings && { settings: launch.settings.mark }),
    ...(launch.fallback && { fallback: launch.fallback }),
    ...(launch.isRestored && !isTrusted && { isUncompared: true }),
  });
  void check(launched);
  void deps.catchUp.watch({ fromIndex, version, flags, signal: launched.watching });
  const handle = withRedactedExit(launched, extra.extraArgs);
  return register(deps, launched, isTrusted ? { ...handle, isTrusted } : handle);
}

/**
 * S36: with `mayTrust`, omits the initial corruption check if the compaction check will run. That
 * one finds damage which left no trace in the file system.
 */
async function chooseArguments(
  { config, legacy }: EtcdHostDeps,
  { launch, ...member }: MemberLaunch & { readonly launch: EtcdLaunch },
  mayTrust: boolean,
) {
  const { version } = member;
  const usable = { ...config, urls: await withoutLostAddresses(config.urls) };
  const restartArgs = launchArguments(usable, { ...member, launch: null, walDir: null });
  const firstRestart = await legacy.firstRestart();
  const effective = (args: readonly string[]) =>
    firstRestart?.argumentsFor({ version, args, restartArgs }) ?? args;
  const flags = startedFlags(['etcd', ...effective(restartArgs)], []);
  const isTrusted = mayTrust && runsCompactionCheck(flags, version);
  const chosen: EtcdLaunch = isTrusted ? { ...launch, isRestored: true } : launch;
  const args = launchArguments(usable, { ...member, launch: chosen });
  const check = (etcd: RunningEtcd) => firstRestart?.check(etcd, { version, args, restartArgs });
  return { args: effective(args), isTrusted, check };
}

/** Records that etcd is running, whether it was launched or adopted. */
async function register(
  { config, endpoints, chosen: selector, disk, legacy, onRunning }: EtcdHostDeps,
  etcd: RunningEtcd,
  handle: EtcdProcess,
): Promise<EtcdProcess> {
  const { pid, exe, version } = etcd.record;
  const { adopted: isAdopted, watching: signal } = etcd;
  onRunning(etcd);
  await legacy.noteRunning(pid, handle.exited);
  const owner = isAdopted ? await disk.readOwner() : null;
  // A launch does this before etcd starts.
  if (owner !== null) await disk.rememberMember(owner);
  const probe = async () => {
    await endpoints.at(config.urls.clientAdvertise).status({ signal, timeoutMs: 5_000 });
  };
  const { exited } = handle;
  await selector.noteRunning({ pid, exe, version, isAdopted, exited, signal, probe });
  return handle;
}
