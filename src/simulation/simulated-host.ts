import type {
  DataCheck,
  DataOwner,
  HostSurvey,
  LogReach,
  OwnData,
} from '../../machines/disk-facts.ts';
import type { EtcdExitKind } from '../../machines/exit-facts.ts';
import type { BootstrapPlan, EtcdLaunch, Identity } from '../../machines/facts.ts';
import { withAbsentees } from '../../machines/lifecycle/absentees.ts';
import { withLastMember, withReach } from '../../machines/lifecycle/older-copy.ts';
import type { TlsListing } from '../../machines/tls-migration/listing.ts';
import {
  type ClusterVersions,
  type VersionConflict,
  versionConflictWithCluster,
} from '../../machines/versions/fit.ts';
import { seenByRestore } from '../backup/snapshots/read-store.ts';
import type {
  CertificateManager,
  ChoiceRequest,
  ChosenSnapshot,
  EtcdProcess,
  FoundEtcd,
  Host,
  SnapshotManager,
  UnheardMemory,
  VitalSigns,
} from '../runtime/host.ts';
import { SimulatedCertificates } from './certificates/simulated-certificates.ts';
import { endOfLog } from './etcd/log-end.ts';
import type { EtcdProcess as SimulatedEtcd } from './etcd/process.ts';
import { restoredData } from './etcd/restored-data.ts';
import type { E2dProcess, Machine } from './machine.ts';
import { SimulatedSnapshotManager } from './store/simulated-manager.ts';
import { choose, fetchAhead, fetchPlanned } from './store/simulated-restore.ts';
import { simulatedShutdownHost } from './store/simulated-shutdown.ts';
import { simulatedEtcdVersion } from './store/stored-snapshot.ts';

/** A flag that makes every simulated etcd fail to start. */
export const unknownFlag = 'unknown-flag';

/** The host of one e2d process: its view of the machine's disk and processes. */
export class SimulatedHost implements Host {
  readonly #life: E2dProcess;

  /** Null if no backup store is configured. */
  readonly snapshots: SnapshotManager | null;

  readonly shutdown: Host['shutdown'];

  /** Null when the run has no certificates, as on a node without TLS. */
  readonly certificates: CertificateManager | null;

  readonly disk = { freeBytes: () => 2 ** 37 };
  readonly unheard: UnheardMemory = {
    read: async () => this.#life.machine.unheard,
    write: async (etcds) => {
      this.#life.machine.unheard = etcds;
    },
  };

  constructor(life: E2dProcess) {
    this.#life = life;
    const { config, world } = life.machine;
    this.snapshots =
      config.snapshots &&
      world.store &&
      new SimulatedSnapshotManager({ life, store: world.store, config: config.snapshots });
    this.shutdown =
      this.snapshots && world.store ? simulatedShutdownHost(life, world.store) : undefined;
    this.certificates = world.hasCertificates
      ? new SimulatedCertificates({ life, write: (act) => this.#write(act) })
      : null;
  }

  ensureFolders(): Promise<void> {
    return this.#ask((machine) => {
      if (machine.disk.isMounted) machine.knowsDisk = true;
    });
  }

  readIdentity(): Promise<Identity | null> {
    return this.#ask(({ identity }) => identity);
  }

  readListing(): Promise<TlsListing | null> {
    return this.#ask(({ tlsListing }) => tlsListing);
  }

  writeListing(listing: TlsListing | null): Promise<void> {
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
    return this.#life.machine.random.hexadecimal(12);
  }

  readOwner(): Promise<DataOwner | null> {
    return this.#ask(({ disk: { data } }) => ownerOf(data));
  }

  surveyData(): Promise<HostSurvey> {
    return this.#ask(({ disk, isDamageHidden, knowsDisk, reach, world, config, etcd }) => {
      if (knowsDisk && !disk.isMounted)
        return unseen('the disk of the data directory is not mounted');
      const { trouble, stamp } = disk;
      if (trouble === 'EACCES' || trouble === 'EIO') {
        return unseen(`the data directory cannot be read (${trouble})`);
      }
      const abandonedStart = disk.isEmpty && disk.hasLeftovers;
      const seen = { data: dataOn(disk, isDamageHidden, reach), abandonedStart, stamp };
      const url = config.urls.clientAdvertise;
      const isFree = etcd?.isRunning === true || !world.etcd.isTaken(url);
      return isFree ? seen : { ...seen, occupied: `${url} is in use by another process` };
    });
  }

  /** Simulated damage is total: nothing can be salvaged from a damaged disk. */
  checkData(): Promise<DataCheck> {
    return this.#ask(({ disk: { state, data } }) =>
      state === 'readable' && data !== null
        ? { damaged: null, end: endOfLog(data) }
        : { damaged: 'database', problem: 'the database is damaged' },
    );
  }

  /** Records the log position on a different disk than the data. */
  rememberReach(reach: LogReach): Promise<void> {
    return this.#ask((machine) => {
      machine.reach = reach;
    });
  }

  rememberMember({ memberId, clusterId }: DataOwner): Promise<void> {
    return this.#ask((machine) => {
      const { reach } = machine;
      if (reach?.memberId === memberId && reach.clusterId === clusterId) return;
      machine.reach = { memberId, clusterId, index: 0 };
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
    await this.#write(({ disk }) => disk.moveUnfollowedAside());
    const owner = await this.#write(({ disk }) => disk.placeFormer());
    await this.rememberMember(owner);
    return owner;
  }

  async resumeTakingBack(): Promise<DataOwner | null> {
    const isBegun = await this.#ask(({ disk }) => disk.aside.at(-1)?.reason === 'unfollowed');
    if (!isBegun) return null;
    const owner = await this.#write(({ disk }) => disk.data ?? disk.placeFormer());
    await this.rememberMember(owner);
    return owner;
  }

  expireMovedAside(): Promise<void> {
    return this.#ask(() => undefined);
  }

  async chooseSnapshot(request: ChoiceRequest, signal: AbortSignal): Promise<ChosenSnapshot> {
    const { store } = this.#life.machine.world;
    const shown = store?.shownSegments ?? [];
    const { choice, keyspace } = await choose(request, { life: this.#life, store, signal });
    await this.#write(({ disk }) => disk.fetched.set(keyspace.sha256, keyspace));
    const { machine } = this.#life;
    const { order } = request;
    const snapshotId = choice.choice.id;
    const told = { kind: 'chosen', machine: machine.name, snapshotId, keyspace } as const;
    machine.world.happened({ ...told, order, shown });
    return choice;
  }

  async fetchAhead(lineages: readonly string[], signal: AbortSignal): Promise<string | null> {
    const { store } = this.#life.machine.world;
    const found = await fetchAhead(lineages, { life: this.#life, store, signal });
    if (found === null) return null;
    const { id, keyspace } = found;
    await this.#write(({ disk }) => disk.fetched.set(keyspace.sha256, keyspace));
    return id;
  }

  async stageSnapshot(plan: BootstrapPlan, signal: AbortSignal): Promise<void> {
    const sha256 = plan.snapshot?.sha256 ?? '';
    if (await this.hasStaged(plan)) return;
    if (!(await this.#ask(({ disk }) => disk.fetched.has(sha256)))) {
      const { store } = this.#life.machine.world;
      const keyspace = await fetchPlanned(plan, { life: this.#life, store, signal });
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
    return this.#ask(({ disk }) => disk.staged?.planId === plan.id);
  }

  /** Moves the old data aside and the staged data into place. The two renames are not atomic. */
  async installSnapshot(plan: BootstrapPlan): Promise<{ readonly movedTo: string | null }> {
    if (!(await this.hasStaged(plan))) throw new Error(`nothing is staged for plan ${plan.id}`);
    const movedTo = await this.#write((machine) => {
      const { disk, world, name } = machine;
      world.happened({ kind: 'makingWay', machine: name, plan });
      if (disk.isEmpty) return null;
      disk.moveAside('restored');
      return `member.${disk.aside.length}.restored`;
    });
    await this.#write((machine) => {
      const { disk, world, name } = machine;
      disk.placeStaged(plan.id);
      machine.lastSeen = seenByRestore(plan) ?? machine.lastSeen;
      world.happened({ kind: 'installed', machine: name, plan });
    });
    await this.#write(({ disk }) => disk.discardStaged(null));
    return { movedTo };
  }

  /** Does nothing, because restore receipts are only for operators. */
  async concludeRestore(): Promise<void> {}

  discardStaged(keep: BootstrapPlan | null): Promise<void> {
    const kept = keep && { planId: keep.id, sha256: keep.snapshot?.sha256 ?? '' };
    return this.#ask(({ disk }) => disk.discardStaged(kept));
  }

  findEtcd(): Promise<FoundEtcd> {
    return this.#ask((machine) => ({ version: versionOn(machine), last: null }));
  }

  /**
   * Returns why this machine's etcd is incompatible with the cluster, or null. Each machine has
   * only one version, as if it were pinned.
   */
  fitEtcd(cluster: ClusterVersions): Promise<VersionConflict | null> {
    return this.#ask((machine) => versionConflictWithCluster(versionOn(machine), cluster));
  }

  fetchEtcd(): Promise<void> {
    return this.#ask(() => undefined);
  }

  adoptEtcd(): Promise<EtcdProcess | null> {
    return this.#ask(({ etcd }) => (etcd?.isRunning ? this.#held(etcd) : null));
  }

  /** Always true: no disk here is a copy of another machine's. */
  hasLastEtcdEnded(): Promise<boolean> {
    return this.#ask(() => true);
  }

  /** Launches etcd even if the disk has errors, which etcd then detects itself. */
  launchEtcd(launch: EtcdLaunch, name: string): Promise<EtcdProcess> {
    return this.#change((machine) => {
      const { config, disk, address: host, world } = machine;
      const version = launch.settings?.version ?? versionOn(machine);
      if (machine.etcd?.isRunning)
        throw new Error('etcd is already running on this data directory');
      if (machine.launchEnds !== null) {
        const isLater = machine.launchEnds === 'newer-data' && disk.isEmpty;
        return immediatelyExitingEtcd(isLater ? 'bad-flags' : machine.launchEnds, machine.world);
      }
      if (launch.settings && unknownFlag in launch.settings.flags) {
        return immediatelyExitingEtcd('bad-flags', machine.world);
      }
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
      return this.#held(etcd);
    });
  }

  vitalSigns(): Promise<VitalSigns> {
    return this.#ask(({ etcd }) =>
      etcd?.isPaused === true
        ? { condition: 'stopped', responds: false, serves: false }
        : { condition: 'other', responds: true, serves: false },
    );
  }

  #held(etcd: SimulatedEtcd): EtcdProcess {
    const life = this.#life;
    const { etcdSettings: startedWith, etcdFallback: fallback } = life.machine;
    return {
      ...(startedWith === undefined ? {} : { startedWith }),
      ...(fallback && { fallback }),
      pid: etcd.pid,
      exited: life.reach(() => etcd.exited, false),
      stop: ({ graceMs, hang }) => life.reach(() => etcd.stop(graceMs, hang !== undefined), true),
      release: () => undefined,
    };
  }

  #ask<T>(answer: (machine: Machine) => T): Promise<T> {
    return this.#life.reach(() => this.#afterDisk(answer), false);
  }

  #write<T>(act: (machine: Machine) => T): Promise<T> {
    return this.#change((machine) => {
      const { trouble } = machine.disk;
      if (trouble === 'EROFS' || trouble === 'EIO') {
        throw new Error(`${trouble}: the disk rejects writes`);
      }
      return act(machine);
    });
  }

  #change<T>(act: (machine: Machine) => T): Promise<T> {
    return this.#life.reach(
      () =>
        this.#afterDisk((machine) => {
          if (machine.disk.full) throw new Error('ENOSPC: no space left on device');
          if (machine.random.chance(machine.effectsFail)) throw new Error('EIO: i/o error');
          return act(machine);
        }),
      true,
    );
  }

  async #afterDisk<T>(act: (machine: Machine) => T): Promise<T> {
    const { machine } = this.#life;
    await machine.world.passed(1 + machine.diskDelayMs);
    // The process may have been killed during the disk operation.
    if (this.#life.time.hasEnded) return new Promise(() => undefined);
    return act(machine);
  }
}

/** Returns an etcd process that exits immediately, as it does with invalid flags. */
function immediatelyExitingEtcd(kind: EtcdExitKind, world: Machine['world']): EtcdProcess {
  const reason = { kind, sentence: `etcd exited immediately (${kind})` };
  const exited = world.passed(100).then(() => ({ requested: false, reason }));
  return { pid: 1, exited, stop: () => exited, release: () => undefined };
}

function unseen(problem: string): HostSurvey {
  return { data: { kind: 'unknown', problem }, abandonedStart: false, stamp: null };
}

function dataOn(
  { state, data }: Machine['disk'],
  isDamageHidden: boolean,
  reach: LogReach | null,
): OwnData {
  if (state === 'none') return { kind: 'none' };
  if (state === 'unreadable' && !isDamageHidden) {
    return { kind: 'unreadable', problem: 'the write-ahead log is damaged' };
  }
  const member = ownerOf(data);
  if (data === null) return { kind: 'readable', member };
  const logEnd = endOfLog(data);
  const seen = withAbsentees({ kind: 'readable', member, logEnd }, reach);
  return withLastMember(withReach(seen, reach), reach);
}

function versionOn({ etcdVersion }: E2dProcess['machine']): string {
  return etcdVersion ?? simulatedEtcdVersion;
}

function ownerOf(data: Machine['disk']['data']): DataOwner | null {
  return data && { memberId: data.memberId, clusterId: data.clusterId };
}
