import { createHash } from 'node:crypto';
import type { RestoringNodes } from '../../../machines/backup/graph/owners.ts';
import type { EtcdSettings } from '../../../machines/desired-state.ts';
import type {
  DataCheck,
  DataOwner,
  HostCheck,
  LogHighWaterMark,
  OwnData,
} from '../../../machines/disk-facts.ts';
import type { EtcdExitKind } from '../../../machines/exit-facts.ts';
import type {
  BootstrapPlan,
  ClusterRecord,
  EtcdLaunch,
  Identity,
  PinnedSnapshot,
} from '../../../machines/facts.ts';
import { withAbsentVoters } from '../../../machines/lifecycle/absent-voters.ts';
import {
  isSameMember,
  withHighWaterMark,
  withLastMember,
} from '../../../machines/lifecycle/older-copy.ts';
import type { TlsListing } from '../../../machines/tls-migration/listing.ts';
import {
  type ClusterVersions,
  type VersionConflict,
  versionConflictWithCluster,
} from '../../../machines/versions/version-conflicts.ts';
import type { EndpointPool } from '../../adapters/etcd/client/endpoint-pool.ts';
import type { EtcdProcess, ProcessActivity } from '../../adapters/etcd/process/etcd-process.ts';
import type { NodeProcesses } from '../../adapters/etcd/process/node-processes.ts';
import { LocalRuns } from '../../cluster/backup/digests/local-runs.ts';
import type { StoreManager } from '../../cluster/backup/manager.ts';
import type { CertificateManager } from '../../cluster/certificates/host.ts';
import type { FoundEtcd } from '../../cluster/local-member/host.ts';
import type { UngossipedEtcdStore } from '../../cluster/peers/host.ts';
import type { ChosenSnapshot, SnapshotChoiceRequest } from '../../cluster/restore/host.ts';
import { refuseFetchOfOwnData } from '../../cluster/restore/own-data-gone.ts';
import type { Host } from '../../node/host.ts';
import { SimulatedCertificates } from './certificates/simulated-certificates.ts';
import { endOfLog } from './etcd/log-end.ts';
import type { EtcdProcess as SimulatedEtcd } from './etcd/process.ts';
import { restoredData, restoredSettings } from './etcd/restored-data.ts';
import type { E2dProcess, Machine } from './machine.ts';
import { storeManagerOf } from './store/simulated-backup-host.ts';
import { chooseRestoreSource, fetchAhead, fetchPlanned } from './store/simulated-restore.ts';
import { simulatedShutdownHost } from './store/simulated-shutdown.ts';
import { simulatedEtcdVersion } from './store/stored-snapshot.ts';

/** A flag that makes every simulated etcd fail to start. */
export const unknownFlag = 'unknown-flag';

/** The host of one e2d process: its view of the machine's disk and processes. */
export class SimulatedHost implements Host {
  readonly #process: E2dProcess;

  /** Null if no backup store is configured. */
  readonly snapshots: StoreManager | null;

  readonly runs: LocalRuns | null;

  readonly shutdown: Host['shutdown'];

  /** Null when the run has no certificates, as on a node without TLS. */
  readonly certificates: CertificateManager | null;

  readonly disk = { freeBytes: () => 2 ** 37 };
  readonly ungossipedEtcds: UngossipedEtcdStore = {
    read: async () => this.#process.machine.ungossipedEtcds,
    write: async (etcds) => {
      this.#process.machine.ungossipedEtcds = etcds;
    },
  };

  /** As on a real host, only processes on this machine and since its last boot are recognized. */
  readonly processes: NodeProcesses = {
    ownId: async () => idOf(this.#process),
    hasExited: async (id) => {
      const { processes, processesBeforeBoot } = this.#process.machine;
      return processes
        .slice(processesBeforeBoot)
        .some((e2dProcess) => e2dProcess.time.hasEnded && idOf(e2dProcess) === id);
    },
  };

  constructor(e2dProcess: E2dProcess, endpoints: EndpointPool) {
    this.#process = e2dProcess;
    const { world, config } = e2dProcess.machine;
    this.runs =
      config.snapshots && new LocalRuns(config.urls.clientAdvertise, () => newRunId(e2dProcess));
    this.snapshots = storeManagerOf(e2dProcess, endpoints, this.runs);
    this.shutdown = this.snapshots ? simulatedShutdownHost(e2dProcess, this.snapshots) : undefined;
    this.certificates = world.hasCertificates
      ? new SimulatedCertificates({
          e2dProcess: e2dProcess,
          write: (action) => this.#write(action),
        })
      : null;
  }

  ensureDirectories(): Promise<void> {
    return this.#read((machine) => {
      if (machine.disk.isMounted) machine.knowsDisk = true;
    });
  }

  readIdentity(): Promise<Identity | null> {
    return this.#read(({ identity }) => identity);
  }

  readTlsListing(): Promise<TlsListing | null> {
    return this.#read(({ tlsListing }) => tlsListing);
  }

  writeTlsListing(listing: TlsListing | null): Promise<void> {
    return this.#write((machine) => {
      machine.tlsListing = listing;
    });
  }

  writeIdentity(identity: Identity): Promise<void> {
    return this.#write((machine) => {
      machine.identity = identity;
    });
  }

  newNodeId(): string {
    return this.#process.machine.random.hexadecimal(12);
  }

  readOwner(): Promise<DataOwner | null> {
    return this.#read(({ disk: { data } }) => ownerOf(data));
  }

  inspectData(): Promise<HostCheck> {
    return this.#read(({ disk, isDamageHidden, knowsDisk, reach, world, config, etcd }) => {
      if (knowsDisk && !disk.isMounted)
        return unknownDataResult('the disk of the data directory is not mounted');
      const { ioError, stamp } = disk;
      if (ioError === 'EACCES' || ioError === 'EIO') {
        return unknownDataResult(`the data directory cannot be read (${ioError})`);
      }
      const abandonedStart = disk.isEmpty && disk.hasLeftovers;
      const observed = { data: dataOn(disk, isDamageHidden, reach), abandonedStart, stamp };
      const url = config.urls.clientAdvertise;
      const isFree = etcd?.isRunning === true || !world.etcd.isTaken(url);
      return isFree ? observed : { ...observed, occupied: `${url} is in use by another process` };
    });
  }

  /** Simulated damage is total: nothing can be read from a damaged disk. */
  checkData(): Promise<DataCheck> {
    return this.#read(({ disk: { state, data } }) =>
      state === 'readable' && data !== null
        ? { damaged: null, end: endOfLog(data) }
        : { damaged: 'database', problem: 'the database is damaged' },
    );
  }

  /** Records the log position on a different disk than the data. */
  rememberReach(reach: LogHighWaterMark): Promise<void> {
    return this.#read((machine) => {
      machine.reach = reach;
    });
  }

  rememberMember(owner: DataOwner | null): Promise<void> {
    if (owner === null && this.#process.machine.reach === null) return Promise.resolve();
    return this.#read((machine) => {
      if (isSameMember(machine.reach, owner)) return;
      machine.reach = owner && { memberId: owner.memberId, clusterId: owner.clusterId, index: 0 };
    });
  }

  clearAbandonedStart(): Promise<void> {
    return this.#write(({ disk }) => disk.moveAside('abandoned start'));
  }

  moveDataAside(cause: string): Promise<string> {
    return this.#write(({ disk }) => {
      disk.moveAside(cause);
      return `member.${disk.aside.length}.${cause}`;
    });
  }

  async takeDataBack(): Promise<DataOwner> {
    await this.#write(({ disk }) => disk.moveUnusedRestoreAside());
    const owner = await this.#write(({ disk }) => disk.restorePreviousData());
    await this.rememberMember(owner);
    return owner;
  }

  async resumeTakingBack(): Promise<DataOwner | null> {
    const isStarted = await this.#read(({ disk }) => disk.aside.at(-1)?.reason === 'unfollowed');
    if (!isStarted) return null;
    const owner = await this.#write(({ disk }) => disk.data ?? disk.restorePreviousData());
    await this.rememberMember(owner);
    return owner;
  }

  expireMovedAside(): Promise<void> {
    return this.#read(() => undefined);
  }

  async chooseSnapshot(
    request: SnapshotChoiceRequest,
    signal: AbortSignal,
  ): Promise<ChosenSnapshot> {
    const { store } = this.#process.machine.world;
    const shown = store ? [...store.objects.keys()].filter((key) => store.isListed(key)) : [];
    const { choice, keyspace } = await chooseRestoreSource(request, this.#restoreContext(signal));
    await this.#write(({ disk }) => disk.fetched.set(keyspace.sha256, keyspace));
    const { machine } = this.#process;
    const { order } = request;
    const snapshotId = choice.choice.id;
    const chosenEvent = { kind: 'chosen', machine: machine.name, snapshotId, keyspace } as const;
    machine.world.happened({ ...chosenEvent, order, shown });
    return choice;
  }

  async fetchAhead(
    lineages: readonly string[],
    signal: AbortSignal,
    nodes?: RestoringNodes,
  ): Promise<string | null> {
    const found = await fetchAhead(lineages, this.#restoreContext(signal), nodes);
    if (found === null) return null;
    const { id, keyspace } = found;
    await this.#write(({ disk }) => disk.fetched.set(keyspace.sha256, keyspace));
    return id;
  }

  async stageSnapshot(plan: BootstrapPlan, signal: AbortSignal): Promise<EtcdSettings | undefined> {
    await this.#stage(plan, signal);
    const { staged } = this.#process.machine.disk;
    return staged ? restoredSettings(staged.data) : undefined;
  }

  async #stage(plan: BootstrapPlan, signal: AbortSignal): Promise<void> {
    const sha256 = plan.snapshot?.sha256 ?? '';
    if (await this.hasStaged(plan)) return;
    if (!(await this.#read(({ disk }) => disk.fetched.has(sha256)))) {
      refuseFetchOfOwnData(plan);
      const keyspace = await fetchPlanned(plan, this.#restoreContext(signal));
      await this.#write(({ disk }) => disk.fetched.set(sha256, keyspace));
    }
    await this.#write(({ disk, config }) => {
      const keyspace = disk.fetched.get(sha256);
      if (keyspace === undefined) throw new Error(`ENOENT: ${sha256}.snapshot`);
      const data = restoredData(plan, keyspace, config.urls.peerAdvertise);
      disk.stage({ planId: plan.id, data });
    });
  }

  hasStaged(plan: BootstrapPlan): Promise<boolean> {
    return this.#read(({ disk }) => disk.staged?.planId === plan.id);
  }

  /** Moves the old data aside and the staged data into place. The two renames are not atomic. */
  async installSnapshot(plan: BootstrapPlan): Promise<{ readonly movedTo: string | null }> {
    if (!(await this.hasStaged(plan))) throw new Error(`nothing is staged for plan ${plan.id}`);
    await this.snapshots?.noteRestored(plan);
    const movedTo = await this.#write((machine) => {
      const { disk, world, name } = machine;
      world.happened({ kind: 'makingWay', machine: name, plan });
      if (disk.isEmpty) return null;
      disk.moveAside('restored');
      return `member.${disk.aside.length}.restored`;
    });
    await this.#write((machine) => {
      const { disk, world, name } = machine;
      disk.installStaged(plan.id);
      world.happened({ kind: 'installed', machine: name, plan });
    });
    await this.#write(({ disk }) => disk.discardStaged(null));
    return { movedTo };
  }

  /** Writes no restore receipt, because those are only for operators. */
  async concludeRestore({ lineage }: ClusterRecord, restored: PinnedSnapshot): Promise<void> {
    await this.snapshots?.noteQuorumAfterRestore(lineage, restored);
  }

  discardStaged(keep: BootstrapPlan | null): Promise<void> {
    const kept = keep && { planId: keep.id, sha256: keep.snapshot?.sha256 ?? '' };
    return this.#read(({ disk }) => disk.discardStaged(kept));
  }

  findEtcd(): Promise<FoundEtcd> {
    return this.#read((machine) => ({
      version: machine.image?.find() ?? versionOn(machine),
      last: null,
    }));
  }

  /**
   * Returns why this machine's etcd is incompatible with the cluster, or null. Without an image,
   * a machine has only one version, as if it were pinned.
   */
  fitEtcd(cluster: ClusterVersions): Promise<VersionConflict | null> {
    return this.#read((machine) =>
      versionConflictWithCluster(machine.image?.fit(cluster) ?? versionOn(machine), cluster),
    );
  }

  installedVersion(): Promise<string> {
    return this.#read((machine) => machine.image?.installed ?? versionOn(machine));
  }

  fetchEtcd(version: string): Promise<void> {
    return this.#read(({ image }) => image?.fetch(version));
  }

  adoptEtcd(): Promise<EtcdProcess | null> {
    return this.#read(({ etcd }) => (etcd?.isRunning ? this.#toProcessHandle(etcd) : null));
  }

  /** Always true: no disk here is a copy of another machine's. */
  hasLastEtcdEnded(): Promise<boolean> {
    return this.#read(() => true);
  }

  /** Launches etcd even if the disk has errors, which etcd then detects itself. */
  launchEtcd(launch: EtcdLaunch, name: string): Promise<EtcdProcess> {
    return this.#mutate((machine) => {
      const { config, disk, address: host, world } = machine;
      if (machine.etcd?.isRunning)
        throw new Error('etcd is already running on this data directory');
      if (machine.launchEnds !== null) {
        const isNewerDataOnEmptyDisk = machine.launchEnds === 'newer-data' && disk.isEmpty;
        return immediatelyExitingEtcd(
          isNewerDataOnEmptyDisk ? 'bad-flags' : machine.launchEnds,
          machine.world,
        );
      }
      if (launch.settings && unknownFlag in launch.settings.flags) {
        return immediatelyExitingEtcd('bad-flags', machine.world);
      }
      const version =
        machine.image?.launch(launch) ?? launch.settings?.version ?? versionOn(machine);
      disk.hasLeftovers = disk.isEmpty;
      const { peerAdvertise: peerUrl, clientAdvertise: clientUrl } = config.urls;
      const tls = config.tls && { tls: { isMigrating: config.tls.migration !== null } };
      const urls = { peerUrl, clientUrl, ...tls };
      const etcd = world.etcd.start({ disk, host, name, ...urls, launch, version });
      machine.etcd = etcd;
      machine.etcdSettings = launch.settings?.mark;
      machine.etcdFallback = launch.fallback;
      const { certificates } = machine;
      machine.certificates = { ...certificates, inEtcd: certificates.trusted };
      return this.#toProcessHandle(etcd);
    });
  }

  processActivity(): Promise<ProcessActivity> {
    return this.#read(({ etcd }) =>
      etcd?.isPaused === true
        ? { condition: 'stopped', responds: false, serves: false }
        : { condition: 'other', responds: true, serves: false },
    );
  }

  #restoreContext(signal: AbortSignal) {
    return { e2dProcess: this.#process, snapshots: this.snapshots, signal };
  }

  #toProcessHandle(etcd: SimulatedEtcd): EtcdProcess {
    // The watch stops with the process, like all its timers.
    this.snapshots?.startWatching();
    const e2dProcess = this.#process;
    const { etcdSettings: startedWith, etcdFallback: fallback } = e2dProcess.machine;
    return {
      ...(startedWith === undefined ? {} : { startedWith }),
      ...(fallback && { fallback }),
      pid: etcd.pid,
      exited: e2dProcess.reach(() => etcd.exited, false),
      stop: ({ graceMs, hang }) =>
        e2dProcess.reach(() => etcd.stop(graceMs, hang !== undefined), true),
      release: () => undefined,
    };
  }

  #read<T>(answer: (machine: Machine) => T): Promise<T> {
    return this.#process.reach(() => this.#withDiskDelay(answer), false);
  }

  #write<T>(action: (machine: Machine) => T): Promise<T> {
    return this.#mutate((machine) => {
      const { ioError } = machine.disk;
      if (ioError === 'EROFS' || ioError === 'EIO') {
        throw new Error(`${ioError}: the disk rejects writes`);
      }
      return action(machine);
    });
  }

  #mutate<T>(action: (machine: Machine) => T): Promise<T> {
    return this.#process.reach(
      () =>
        this.#withDiskDelay((machine) => {
          if (machine.disk.full) throw new Error('ENOSPC: no space left on device');
          if (machine.random.chance(machine.effectsFail)) throw new Error('EIO: i/o error');
          return action(machine);
        }),
      true,
    );
  }

  async #withDiskDelay<T>(action: (machine: Machine) => T): Promise<T> {
    const { machine } = this.#process;
    await machine.world.passed(1 + machine.diskDelayMs);
    // The process may have been killed during the disk operation.
    if (this.#process.time.hasEnded) return new Promise(() => undefined);
    return action(machine);
  }
}

/** Returns an etcd process that exits immediately, as it does with invalid flags. */
function immediatelyExitingEtcd(kind: EtcdExitKind, world: Machine['world']): EtcdProcess {
  const reason = { kind, sentence: `etcd exited immediately (${kind})` };
  const exited = world.passed(100).then(() => ({ requested: false, reason }));
  return { pid: 1, exited, stop: () => exited, release: () => undefined };
}

function idOf(e2dProcess: E2dProcess): string {
  const { name, address, processes } = e2dProcess.machine;
  return `${name}@${address}/${processes.indexOf(e2dProcess)}`;
}

/** Draws no random number, which would change the meaning of every seed. */
function newRunId(e2dProcess: E2dProcess): string {
  const unique = `${idOf(e2dProcess)} ${e2dProcess.machine.world.time.nowMs()}`;
  return createHash('sha256').update(unique).digest('hex').slice(0, 8);
}

function unknownDataResult(problem: string): HostCheck {
  return { data: { kind: 'unknown', problem }, abandonedStart: false, stamp: null };
}

export function dataOn(
  { state, data }: Machine['disk'],
  isDamageHidden: boolean,
  reach: LogHighWaterMark | null,
): OwnData {
  if (state === 'none') return { kind: 'none' };
  if (state === 'unreadable' && !isDamageHidden) {
    return { kind: 'unreadable', problem: 'the write-ahead log is damaged' };
  }
  const member = ownerOf(data);
  if (data === null) return { kind: 'readable', member };
  const logEnd = endOfLog(data);
  const observed = withAbsentVoters({ kind: 'readable', member, logEnd }, reach);
  return withLastMember(withHighWaterMark(observed, reach), reach);
}

function versionOn({ etcdVersion }: E2dProcess['machine']): string {
  return etcdVersion ?? simulatedEtcdVersion;
}

function ownerOf(data: Machine['disk']['data']): DataOwner | null {
  return data && { memberId: data.memberId, clusterId: data.clusterId };
}
