import { join } from 'node:path';
import { words } from '../../../machines/advice/wording.ts';
import type { EtcdChecksum } from '../../../machines/desired-state.ts';
import type { EtcdLaunch } from '../../../machines/facts.ts';
import { withFullStop } from '../../../machines/rolling-restart/fallback.ts';
import {
  type ClusterVersions,
  minorOf,
  stepBetween,
  type VersionConflict,
  versionConflictWithCluster,
  versionConflictWithData,
} from '../../../machines/versions/version-conflicts.ts';
import { cacheDirOf } from '../../adapters/etcd/binaries/cache.ts';
import type { EtcdBinaries, EtcdSearch } from '../../adapters/etcd/binaries/etcd-binaries.ts';
import {
  refuseOtherArchive,
  storedChecksum,
} from '../../adapters/etcd/binaries/expected-checksum.ts';
import { binDirOf, findEtcd, pinOf } from '../../adapters/etcd/binaries/find.ts';
import { fileStamp, KeptCopies } from '../../adapters/etcd/binaries/kept-copies.ts';
import { locateEtcd } from '../../adapters/etcd/binaries/locate.ts';
import type { OnProgress } from '../../adapters/etcd/binaries/progress.ts';
import { progressLines } from '../../adapters/etcd/binaries/progress-lines.ts';
import { builtInChecksum, releaseArchOf } from '../../adapters/etcd/binaries/releases.ts';
import { readDataVersion } from '../../adapters/etcd/data-dir/data-version.ts';
import { readIdentity } from '../../adapters/etcd/data-dir/identity-file.ts';
import {
  ensureLastEtcd,
  readLastEtcd,
  writeLastEtcd,
} from '../../adapters/etcd/data-dir/last-etcd.ts';
import type { NodeConfig } from '../../base/config/node-config.ts';
import { E2dError, textOf, textWithRemedy } from '../../base/errors/e2d-error.ts';
import { say } from '../../base/errors/say.ts';
import type { Log } from '../../base/log/create-log.ts';
import { refuseOldEtcd } from '../tls-migration/refuse-old-etcd.ts';
import {
  cannotFallBack,
  checkAndRecordVersion,
  dataVersionFor,
  type LaunchData,
  v2EntryConflict,
} from './data-version-guard.ts';
import type { FoundEtcd } from './host.ts';
import { LastWorkingEtcd, type WatchedEtcd } from './last-working-etcd.ts';
import { downloadEnvironment } from './release-source.ts';

export interface PreviewedEtcd {
  readonly binaries: EtcdBinaries;
  readonly problem: string | null;
}

/**
 * Selects this node's etcd binaries. They are located at startup, and again if the cluster runs
 * another version or the binary has been replaced (S23).
 */
export class EtcdSelector {
  readonly #config: NodeConfig;
  readonly #log: Pick<Log, 'info' | 'warn'>;
  #lastWorking: LastWorkingEtcd;
  #binaries: EtcdBinaries | null = null;
  /** The binary's file stamp when its version was read. */
  #stamp: string | null = null;
  /** The desired version that the binaries were located for. */
  #desiredVersion: string | null = null;
  #problem: string | null = null;
  #installing: string | null = null;
  /** The checksums of the cluster that this node is about to join. */
  #joinChecksums: ClusterVersions['checksums'];
  readonly #findOrInstall: typeof locateEtcd;
  readonly #readStored: () => ReturnType<typeof readIdentity>;

  constructor(
    config: NodeConfig,
    log: Pick<Log, 'info' | 'warn'>,
    findOrInstall = locateEtcd,
    readStored = () => readIdentity(config.stateDir),
  ) {
    this.#readStored = readStored;
    this.#findOrInstall = findOrInstall;
    this.#config = config;
    this.#log = log;
    const cacheDir = cacheDirOf({ cacheDir: config.etcd.cacheDir, env: process.env });
    const copies = new KeptCopies({ stateDir: config.stateDir, cacheDir });
    this.#lastWorking = new LastWorkingEtcd(copies, log);
  }

  /** The latest progress message of an installation, or null if none is running. */
  get installing(): string | null {
    return this.#installing;
  }

  /** Null until the binaries have been located. */
  get version(): string | null {
    return this.#binaries?.version ?? null;
  }

  /** True if the binaries come from an archive for which e2d has no built-in checksum. */
  get isUnknownDownload(): boolean {
    const found = this.#binaries;
    if (found?.sha256 === undefined) return false;
    return builtInChecksum(found.version, releaseArchOf()) === undefined;
  }

  /**
   * Locates the etcd to run. Among the cluster's desired versions, it prefers the one that ran here
   * last. These take precedence over the node's own options.
   */
  async find(signal: AbortSignal, desired: readonly string[] = []): Promise<FoundEtcd> {
    const lastRun = await this.#lastRunVersion();
    const isSameMinor = (one: string) => lastRun === null || minorOf(one) === minorOf(lastRun);
    const version = desired.find((one) => one === lastRun) ?? desired.find(isSameMinor);
    const [previous = version] = desired;
    const lookup =
      version === undefined
        ? this.#findSameMinor(lastRun, signal)
        : this.#findDesired(version, signal).catch((error) => {
            // e2d was killed during a version change, and the new binary is gone.
            if (previous === undefined || previous === version) throw error;
            return this.#findDesired(previous, signal);
          });
    const binaries = await this.#orLastWorking(lookup, signal, version);
    return { version: binaries.version, last: await this.last() };
  }

  /**
   * Returns the current binaries, of the cluster's desired version if there is one. They are
   * located again if the etcd binary is missing or replaced, because caches get cleaned and
   * packages upgraded while etcd runs.
   */
  binaries(signal: AbortSignal, desired?: string): Promise<EtcdBinaries> {
    return this.#orLastWorking(this.#current(signal, desired), signal, desired);
  }

  /**
   * Returns what `binaries` would return, and the problem that it would report. It works on a
   * copy of this object, so it changes neither the chosen binaries nor the status.
   */
  async preview(signal: AbortSignal, desired?: string): Promise<PreviewedEtcd> {
    const copy = new EtcdSelector(this.#config, { info: () => undefined, warn: () => undefined });
    copy.#lastWorking = this.#lastWorking;
    [copy.#binaries, copy.#stamp, copy.#desiredVersion] = [
      this.#binaries,
      this.#stamp,
      this.#desiredVersion,
    ];
    const binaries = await copy.binaries(signal, desired);
    return { binaries, problem: copy.#problem };
  }

  async #current(signal: AbortSignal, desired?: string): Promise<EtcdBinaries> {
    const selected = this.#binaries;
    // A kept copy is used only for as long as the installed binary cannot be.
    const isUnchanged =
      selected !== null &&
      selected.origin !== 'kept' &&
      (await fileStamp(selected.etcd)) === this.#stamp;
    if (desired !== undefined && !(isUnchanged && this.#desiredVersion === desired)) {
      return this.#findDesired(desired, signal);
    }
    if (selected === null) return this.#findSameMinor(await this.#lastRunVersion(), signal);
    if (!isUnchanged) return this.#findSameMinor(selected.version, signal);
    refuseOldEtcd(selected, this.#config);
    return selected;
  }

  /** S27: returns the binaries that were found or, if they cannot run, the last working ones. */
  async #orLastWorking(
    lookup: Promise<EtcdBinaries>,
    signal: AbortSignal,
    desired: string | undefined,
  ): Promise<EtcdBinaries> {
    let found: EtcdBinaries;
    try {
      found = await lookup;
    } catch (error) {
      const kept = signal.aborted ? null : await this.#fallBack(textOf(error), signal, desired);
      const other = kept ?? (await this.#installedSuccessor(desired, signal));
      if (other === null) throw error;
      return other;
    }
    const panic = await v2EntryConflict(found.version, this.#config, signal);
    if (panic !== null) {
      const cause = say`${panic.sentence}. To fix this, ${panic.remedy}`;
      return (await this.#fallBack(cause, signal, desired)) ?? found;
    }
    const failure =
      (await this.#lastWorking.failureOf(found)) ?? (await this.#upgradeConflict(found));
    if (failure === null) return found;
    const cause = `${found.etcd} (etcd ${found.version}) failed: ${failure}`;
    return (await this.#fallBack(cause, signal, desired)) ?? found;
  }

  /**
   * With `--etcd-follow-installed`, a new image no longer has the cluster's version, and a new
   * volume has no copy of it. etcd accepts a member that is one minor version ahead, so this
   * selects the installed etcd. The checks for joining and for launching still apply (S23).
   */
  async #installedSuccessor(
    wanted: string | undefined,
    signal: AbortSignal,
  ): Promise<EtcdBinaries | null> {
    const { followsInstalled, cacheDir, binDir } = this.#config.etcd;
    if (!followsInstalled || wanted === undefined) return null;
    const search = { cacheDir, binDir: binDir ?? undefined, env: process.env, signal };
    const { binaries } = await findEtcd(search);
    if (binaries === null || stepBetween(wanted, binaries.version) !== 1) return null;
    // Existing data is upgraded only by a request, which checks it and takes a snapshot first.
    const last = await this.#lastRunVersion();
    const hasData = (await fileStamp(join(this.#config.dataDir, 'member'))) !== null;
    if (hasData && last !== null && stepBetween(last, binaries.version) !== 0) return null;
    await this.#select(binaries);
    this.#desiredVersion = wanted;
    [this.#problem, this.#installing] = [null, null];
    this.#log.info(
      `etcd ${wanted} is not available here. Using the installed ${binaries.version}.`,
    );
    return binaries;
  }

  /** Returns why a binary that overwrote the last working one cannot use the data, or null. */
  async #upgradeConflict({ etcd, version }: EtcdBinaries): Promise<string | null> {
    const newest = await this.#lastWorking.newest();
    if (newest?.source !== etcd || newest.version === version) return null;
    if ((await readDataVersion(this.#config.dataDir)) === null) return null;
    const last = await dataVersionFor(version, this.#config);
    return (last === null ? null : versionConflictWithData(version, last))?.sentence ?? null;
  }

  /** Switches to the copy of the binary that served last. Returns null if that is not possible. */
  async #fallBack(
    cause: string,
    signal: AbortSignal,
    desired: string | undefined,
  ): Promise<EtcdBinaries | null> {
    const { version } = (await this.#lastWorking.newest()) ?? {};
    if (version === undefined) return null;
    // Without data there is no member to keep running, and the copy would decide the version of
    // new data against the operator's options.
    if ((await fileStamp(join(this.#config.dataDir, 'member'))) === null) return null;
    const last = (await dataVersionFor(version, this.#config)) ?? version;
    if (versionConflictWithData(version, last) !== null) {
      const { message, remedy } = cannotFallBack(version, last);
      if (stepBetween(last, version) < 0) this.#warn(`${withFullStop(cause)} ${message} ${remedy}`);
      return null;
    }
    if (desired !== undefined && minorOf(desired) !== minorOf(version)) return null;
    const kept = await this.#lastWorking.find((one) => one === version, signal);
    if (kept === null) return null;
    refuseOldEtcd(kept, this.#config);
    await this.#select(kept);
    this.#warn(`e2d fell back to its copy of etcd ${version}, because ${cause}`);
    return kept;
  }

  #warn(problem: string): void {
    const text = problem.replace(/\.$/, '');
    if (text !== this.#problem) this.#log.warn({ rule: 'S27' }, `${text}.`);
    this.#problem = text;
  }

  /**
   * Locates a desired version. A package upgrade may have removed that exact patch release. Another
   * patch of the same minor version is then accepted, so that the member does not stay down.
   */
  async #findDesired(desired: string, signal: AbortSignal): Promise<EtcdBinaries> {
    this.#problem = null;
    const binaries = await this.#search({ version: desired }, signal).catch(async (error) => {
      const version = minorOf(desired);
      const other = await this.#search({ version }, signal)
        // The newest release in the cache may be the one that was just refused.
        .catch(() =>
          this.#search({ version, except: desired }, signal, async (search) => {
            const { binaries: installed } = await findEtcd(search);
            if (installed === null) throw error;
            return installed;
          }),
        )
        .catch(() => null);
      if (other === null) throw error;
      if (other.version !== desired) this.#warnOfOtherPatch(desired, other.version, error);
      return other;
    });
    refuseOldEtcd(binaries, this.#config);
    await this.#select(binaries);
    this.#desiredVersion = desired;
    return binaries;
  }

  #warnOfOtherPatch(desired: string, version: string, error: unknown): void {
    const problem =
      `etcd ${desired} is not available here, so this node uses ${version}: ` +
      withFullStop(textOf(error));
    // A cluster that follows the installed version is about to request this one.
    if (this.#config.etcd.followsInstalled) {
      this.#log.warn(problem);
      return;
    }
    const install = { action: 'install-etcd', version: desired, restart: true } as const;
    const restart = { action: 'run', args: ['restart'] } as const;
    this.#warn(say`${problem} To fix this, ${install}. If etcd kept running, also ${restart}`);
  }

  async #lastRunVersion(): Promise<string | null> {
    const { stateDir, dataDir } = this.#config;
    return (await readLastEtcd(stateDir, dataDir)) ?? (await readDataVersion(dataDir));
  }

  /** Returns the version that a new node with these options would run without a download. */
  async installedVersion(signal: AbortSignal): Promise<string | null> {
    const { binDir, cacheDir, version } = this.#config.etcd;
    const configured = { binDir: binDir ?? undefined, version: version ?? undefined, cacheDir };
    const { binaries } = await findEtcd({ ...configured, env: process.env, signal });
    return binaries?.version ?? null;
  }

  /** Returns the version that the local data counts as (S23), or null if it is unknown. */
  last(): Promise<string | null> {
    return dataVersionFor(this.version, this.#config);
  }

  async #findSameMinor(
    referenceVersion: string | null,
    signal: AbortSignal,
  ): Promise<EtcdBinaries> {
    this.#problem = null;
    try {
      const binaries = await this.#locate(referenceVersion, signal).catch((error) =>
        this.#fallBackToLastVersion(referenceVersion, error, signal),
      );
      for (const warning of binaries.warnings) this.#log.warn(warning);
      refuseOldEtcd(binaries, this.#config);
      return binaries;
    } catch (error) {
      this.#problem = `cannot start etcd on this node: ${textWithRemedy(error)}`;
      throw error;
    }
  }

  /**
   * Continues with the version that ran last if the configured one is unavailable, so that a member
   * that was stopped for an upgrade does not stay down.
   */
  async #fallBackToLastVersion(
    last: string | null,
    error: unknown,
    signal: AbortSignal,
  ): Promise<EtcdBinaries> {
    const { binDir, version, cacheDir } = this.#config.etcd;
    const isUpgrade = last !== null && version !== null && binDir === null;
    if (!isUpgrade || !(error instanceof E2dError)) throw error;
    const search = { version: minorOf(last), cacheDir, env: { PATH: process.env['PATH'] }, signal };
    const { binaries } = await findEtcd(search);
    if (binaries === null) throw error;
    await this.#select(binaries);
    this.#problem =
      `etcd ${version} is not available, so this node keeps using ${binaries.version}: ` +
      say`${error.message} ${{ action: 'install-etcd', version, restart: true }}`;
    this.#log.warn(this.#problem);
    return binaries;
  }

  warnings(): readonly string[] {
    const problem = this.#problem ?? this.#lastWorking.warning();
    return problem === null ? [] : [problem];
  }

  /** Selects an etcd for joining the cluster. Returns why none is compatible, or null. */
  async fit(cluster: ClusterVersions, signal: AbortSignal): Promise<VersionConflict | null> {
    const isSameMinor = (one: string) => minorOf(one) === minorOf(cluster.cluster);
    const desired = cluster.ordered?.find(isSameMinor);
    this.#joinChecksums = cluster.checksums;
    try {
      const { version } =
        desired !== undefined || (this.version !== null && isSameMinor(this.version))
          ? await this.binaries(signal, desired)
          : await this.#findSameMinor(cluster.cluster, signal).catch(async (error) => {
              const successor = await this.#installedSuccessor(cluster.cluster, signal);
              if (successor === null) throw error;
              return successor;
            });
      return versionConflictWithCluster(version, cluster);
    } catch (error) {
      if (!(error instanceof E2dError)) throw error;
      // An image cannot download etcd, so its own version is the cause.
      const installed = this.#config.etcd.followsInstalled ? this.version : null;
      const conflict = installed === null ? null : versionConflictWithCluster(installed, cluster);
      if (conflict !== null) {
        const remedy = `use an image or package with etcd ${minorOf(cluster.cluster)}`;
        return { sentence: conflict.sentence, remedy };
      }
      return { sentence: error.message, remedy: error.remedy ?? '' };
    }
  }

  /** Returns the binaries for a launch, and records that they are about to touch the data. */
  async forLaunch(
    { settings, isVersionChange, fallback }: EtcdLaunch,
    hostCheck: () => Promise<LaunchData>,
    signal: AbortSignal,
  ): Promise<EtcdBinaries> {
    const before = [this.#binaries, this.#stamp, this.#desiredVersion] as const;
    const binaries =
      isVersionChange && settings?.version !== undefined
        ? await this.#findExactly(settings.version, signal)
        : await this.binaries(signal, settings?.version);
    const data = { ...(await hostCheck()), isFallback: fallback !== undefined };
    await checkAndRecordVersion(binaries.version, data, this.#config, signal).catch((error) => {
      // The next decision must not rest on a version that was refused.
      [this.#binaries, this.#stamp, this.#desiredVersion] = before;
      throw error;
    });
    return binaries;
  }

  /** etcd is down at this point, so falling back is better than waiting for a download. */
  async #findExactly(version: string, signal: AbortSignal): Promise<EtcdBinaries> {
    const binaries = await this.#search({ version }, signal, async (search) => {
      const { binaries: found, passedOver } = await findEtcd(search);
      if (found !== null) return found;
      const message = `etcd ${version} is no longer in the cache, and ${passedOver.join(', ')}.`;
      const remedy = say`${{ action: 'install-etcd', version }}.`;
      throw new E2dError(message, { code: 'E2D_ETCD_NOT_FOUND', remedy });
    });
    refuseOldEtcd(binaries, this.#config);
    await this.#select(binaries);
    this.#desiredVersion = version;
    this.#problem = null;
    return binaries;
  }

  /** Records the version of a launched or adopted etcd, and keeps a copy of its binary. */
  async noteRunning(etcd: WatchedEtcd): Promise<void> {
    await ensureLastEtcd(this.#config.stateDir, etcd.version).catch((error) =>
      this.#log.warn({ rule: 'S23' }, `Cannot record the version of etcd: ${textOf(error)}.`),
    );
    await this.#lastWorking.watch(etcd);
  }

  /**
   * Obtains this version for a later launch. It must be available and usable before etcd is
   * stopped.
   */
  async fetch(
    version: string,
    signal: AbortSignal,
    checksum?: EtcdChecksum,
  ): Promise<EtcdBinaries> {
    // The cache may have been cleaned since the launch.
    await this.#lastWorking.ensureCopy();
    const binaries = await this.#search({ version, checksum }, signal);
    refuseOldEtcd(binaries, this.#config);
    return binaries;
  }

  /** Returns the current binaries, or those of the given version. */
  get(signal: AbortSignal, version?: string): Promise<EtcdBinaries> {
    return version === undefined ? this.binaries(signal) : this.fetch(version, signal);
  }

  /** Resets the version to that of the data, after earlier data has been put back. */
  async followData(): Promise<void> {
    const { stateDir, dataDir } = this.#config;
    const inData = await readDataVersion(dataDir);
    if (inData === null) return;
    await writeLastEtcd(stateDir, inData);
    this.#binaries = null;
  }

  /** Locates an etcd with the minor version of the reference, unless another one is configured. */
  async #locate(referenceVersion: string | null, signal: AbortSignal): Promise<EtcdBinaries> {
    const { binDir, version } = this.#config.etcd;
    const configured = {
      binDir: binDir ?? undefined,
      version: version ?? undefined,
      env: process.env,
    };
    const isConfigured = binDirOf(configured) !== null || pinOf(configured) !== null;
    const constraint =
      isConfigured || referenceVersion === null ? {} : { version: minorOf(referenceVersion) };
    const binaries = await this.#search(constraint, signal).catch((error) => {
      if (!('version' in constraint) || !(error instanceof E2dError)) throw error;
      const context = `This node or its cluster runs etcd ${constraint.version}`;
      throw new E2dError(`${context}, which is not available here: ${error.message}`, {
        code: error.code,
        remedy: words`${error.wording ?? ''} To upgrade, ${{ action: 'use-etcd' }}.`,
      });
    });
    await this.#select(binaries);
    return binaries;
  }

  /** Finds or installs an etcd of this version, or else of the configured one. */
  async #search(
    wanted: Pick<EtcdSearch, 'checksum' | 'except'> & { readonly version?: string },
    signal: AbortSignal,
    locate = this.#findOrInstall,
  ): Promise<EtcdBinaries> {
    const { binDir, cacheDir, version } = this.#config.etcd;
    const configured = {
      binDir: binDir ?? undefined,
      version: version ?? undefined,
      env: downloadEnvironment(this.#config),
    };
    const showStep = progressLines({
      isTerminal: false,
      write: (line) => {
        this.#installing = line.trim();
        this.#log.info(this.#installing);
      },
    });
    const onProgress: OnProgress = (progress) =>
      progress.kind === 'warning' ? this.#log.warn(progress.text) : showStep(progress);
    const stored = (await this.#readStored())?.etcdChecksums ?? this.#joinChecksums;
    const expectedFor = (one?: string) => wanted.checksum ?? storedChecksum(stored, one);
    const checksum = expectedFor(wanted.version ?? configured.version);
    const search = { ...configured, ...wanted, checksum, cacheDir, signal, onProgress };
    const binaries = (await this.#installedOrKept(wanted, search)) ?? (await locate(search));
    this.#installing = null;
    refuseOtherArchive(binaries, expectedFor(binaries.version));
    const { dir, source } = binaries;
    this.#log.info({ version: binaries.version, dir, ...(source && { source }) }, 'Found etcd.');
    return binaries;
  }

  /** Prefers an installed binary of the wanted version to a kept copy, and both to a download. */
  async #installedOrKept(
    { version }: { readonly version?: string },
    search: EtcdSearch,
  ): Promise<EtcdBinaries | null> {
    if (version === undefined || (await this.#lastWorking.newest()) === null) return null;
    const installed = await findEtcd(search).catch(() => null);
    const isWanted = (one: string) => one === version || minorOf(one) === version;
    return installed?.binaries ?? this.#lastWorking.find(isWanted, search.signal);
  }

  async #select(binaries: EtcdBinaries): Promise<void> {
    this.#desiredVersion = null;
    this.#stamp = await fileStamp(binaries.etcd);
    this.#binaries = binaries;
  }
}
