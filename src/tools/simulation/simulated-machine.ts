import type { NodeContext } from '../../../machines/context.ts';
import type { LogHighWaterMark } from '../../../machines/disk-facts.ts';
import type { EtcdExitKind } from '../../../machines/exit-facts.ts';
import type { Identity } from '../../../machines/facts.ts';
import { identityAtStart, withIdsOfData } from '../../../machines/lifecycle/identity-at-start.ts';
import type { FailedSettings } from '../../../machines/rolling-restart/fallback.ts';
import type { TlsListing } from '../../../machines/tls-migration/listing.ts';
import { refuseStep } from '../../../machines/tls-migration/refuse-step.ts';
import type { NodeConfig } from '../../base/config/node-config.ts';
import type { MachineMarker } from '../../cluster/disk/machine-marker.ts';
import type { DriverEntry } from '../../cluster/shared/effects.ts';
import type { UngossipedEtcd } from '../../cluster/shared/resources.ts';
import type { CloudInstance } from './auto-scaling/instance.ts';
import { configAt, type TlsStep } from './certificates/tls-step.ts';
import { type CertificateFiles, oldCaFiles } from './certificates/trust.ts';
import { EtcdDisk } from './etcd/disk.ts';
import type { EtcdProcess } from './etcd/process.ts';
import { EtcdImage } from './images/etcd-image.ts';
import type { CrashPoint, Machine, SharedWorld } from './machine.ts';
import type { SeededRandom } from './seeded-random.ts';
import { SimulatedE2dProcess } from './simulated-e2d-process.ts';
import { dataOn } from './simulated-host.ts';

interface MachineOptions {
  readonly random: SeededRandom;
  readonly watcher: ProcessWatcher;
}

/** The time that a service manager waits before it starts e2d again. */
const restartMs = { least: 500, most: 3_000 };

/** Observes the e2d processes on a machine. */
export interface ProcessWatcher {
  onProcessStart(e2dProcess: SimulatedE2dProcess): void;
  stepped(e2dProcess: SimulatedE2dProcess, entry: DriverEntry): void;
}

/** One simulated machine: its disk, its etcd, and its successive e2d processes. */
export class SimulatedMachine implements Machine {
  readonly name: string;
  readonly address: string;
  #baseConfig: NodeConfig;
  instance: CloudInstance | null = null;
  /** A cluster size that an operator configured by mistake, or null for the correct one. */
  wrongSize: 3 | 5 | null = null;
  /** The cluster size that the deployment was scaled to, or null for the scenario's size. */
  scaledSize: NodeConfig['requiredSize'] | null = null;
  /** The limit that an operator restarted e2d with, or null for the scenario's limit. */
  maxRemovalsPerHour: number | null = null;
  /** True if e2d has no configured name here, and so uses its node ID. */
  isNameless = false;
  readonly world: SharedWorld;
  readonly random: SeededRandom;
  readonly disk = new EtcdDisk();
  readonly processes: SimulatedE2dProcess[] = [];
  processesBeforeBoot = 0;
  etcd: EtcdProcess | null = null;
  /** True if e2d's state directory is on the data disk, and is unmounted with it. */
  isStateOnDisk = false;
  #identity: Identity | null = null;
  /** The identity in the mount point directory, which is visible while the disk is unmounted. */
  #mountPointIdentity: Identity | null = null;
  tlsListing: TlsListing | null = null;
  ungossipedEtcds: ReadonlyMap<string, UngossipedEtcd> = new Map();
  /** The TLS options that an operator has configured. */
  tlsStep: TlsStep = 'plain';
  #certificates = oldCaFiles();
  knowsDisk = false;
  reach: LogHighWaterMark | null = null;
  knownStore: MachineMarker['store'] = null;
  /** True once this machine has lost its data. */
  dataLost = false;
  /** The speed of e2d's clock relative to true time. */
  clockRate = 1;
  wallSkewMs = 0;
  diskDelayMs = 0;
  answersLost = 0;
  answersLate = 0;
  /** While set, the chart gets the result of each effect a second time, after a delay. */
  resultsTwice = false;
  effectsFail = 0;
  isDamageHidden = false;
  launchEnds: EtcdExitKind | null = null;
  crashPoint: CrashPoint | null = null;
  /** The etcd version installed here, or null for the same one as on the other machines. */
  etcdVersion: string | null = null;
  /** Null unless the run replaces images. */
  readonly image: EtcdImage | null;
  etcdSettings: string | undefined = undefined;
  etcdFallback: FailedSettings | undefined = undefined;
  /** True when e2d never comes back here. */
  isE2dGone = false;
  /** True when the whole machine never comes back. */
  isGone = false;
  /** The number of holds on the service. While there is any, e2d is not restarted. */
  #holdCount = 0;
  readonly #watcher: ProcessWatcher;
  #process: SimulatedE2dProcess | null = null;

  constructor(world: SharedWorld, config: NodeConfig, options: MachineOptions) {
    const { random, watcher } = options;
    this.#watcher = watcher;
    this.world = world;
    this.#baseConfig = config;
    this.random = random;
    this.name = config.name ?? '';
    this.address = config.host;
    this.image = config.etcd.followsInstalled ? new EtcdImage(this) : null;
  }

  reachesE2d({ address, e2dProcess }: SimulatedMachine): boolean {
    const { links } = this.world;
    const isConnected =
      links.reaches(this.address, address) && links.reaches(address, this.address);
    return isConnected && e2dProcess?.time.isRunning === true;
  }

  /** The running e2d process, if any. */
  get e2dProcess(): SimulatedE2dProcess | null {
    return this.#process;
  }

  get config(): NodeConfig {
    const { isNameless, tlsStep, maxRemovalsPerHour } = this;
    const size = this.wrongSize ?? this.scaledSize;
    const base = configAt(tlsStep, this.#baseConfig);
    if (size === null && !isNameless && maxRemovalsPerHour === null) return base;
    const name = isNameless ? null : base.name;
    return {
      ...base,
      name,
      requiredSize: size ?? base.requiredSize,
      maxRemovalsPerHour: maxRemovalsPerHour ?? base.maxRemovalsPerHour,
    };
  }

  get identity(): Identity | null {
    return this.#isStateUnmounted ? this.#mountPointIdentity : this.#identity;
  }

  set identity(identity: Identity | null) {
    if (this.#isStateUnmounted) this.#mountPointIdentity = identity;
    else this.#identity = identity;
  }

  get certificates(): CertificateFiles {
    return this.#certificates;
  }

  set certificates(files: CertificateFiles) {
    this.#certificates = files;
    this.world.etcd.linksChanged();
  }

  get #isStateUnmounted(): boolean {
    return this.isStateOnDisk && !this.disk.isMounted;
  }

  /** Copies the disk and all of e2d's own files. Returns a function that rolls them back. */
  copy(): () => void {
    const disk = this.disk.copy();
    const identities = [this.#identity, this.#mountPointIdentity] as const;
    const { reach, knownStore, tlsListing, ungossipedEtcds } = this;
    return () => {
      this.disk.rollBackWithCluster(disk);
      [this.#identity, this.#mountPointIdentity] = identities;
      Object.assign(this, { reach, knownStore, tlsListing, ungossipedEtcds });
    };
  }

  /** From now on, e2d answers lifecycle hooks, and finds its peers only through the group. */
  becomeInstance(instance: CloudInstance): void {
    this.instance = instance;
    this.#baseConfig = { ...this.#baseConfig, answersLifecycleHooks: true, bootstrapAddresses: [] };
  }

  /** `stopped` is the previous run of the charts, if it stopped to leave the group. */
  startE2d(stopped: NodeContext | null = null): void {
    if (this.#process !== null || this.#holdCount > 0) return;
    if (this.isStepRefused) return void this.#scheduleRestart();
    // e2d waits for the disk with its own files before it does anything.
    if (this.#isStateUnmounted && this.knowsDisk) return void this.#scheduleRestart();
    const e2dProcess: SimulatedE2dProcess = new SimulatedE2dProcess(
      this,
      (entry) => this.#watcher.stepped(e2dProcess, entry),
      stopped,
    );
    this.#process = e2dProcess;
    this.processes.push(e2dProcess);
    this.#watcher.onProcessStart(e2dProcess);
    e2dProcess.begin(() => this.#onExit(e2dProcess));
  }

  /** e2d exits immediately if its TLS options would disconnect its member, or break its plan. */
  get isStepRefused(): boolean {
    const { urls, tls } = this.config;
    const step = { peerUrl: urls.peerAdvertise, hasTls: tls !== null };
    return refuseStep(step, this.identity, this.tlsListing) !== null || this.#isSchemePinned;
  }

  /** S4: a node keeps the peer URL of a bootstrap or restore that it has agreed to. */
  get #isSchemePinned(): boolean {
    const { identity, config } = this;
    const peerUrl = config.urls.peerAdvertise;
    if (!identity?.plan || identity.peerUrl === peerUrl) return false;
    const data = dataOn(this.disk, this.isDamageHidden, this.reach);
    const found = identityAtStart({ ...config, peerUrl }, withIdsOfData(identity, data), data);
    return found.kind === 'refused' && found.code === 'E2D_TLS_MIGRATION';
  }

  /** Kills e2d with SIGKILL. etcd keeps running (S16). */
  killE2d(): void {
    const e2dProcess = this.#process;
    if (e2dProcess === null) return;
    this.#process = null;
    e2dProcess.kill();
    this.#scheduleRestart();
  }

  killEtcd(): void {
    this.etcd?.kill();
  }

  pauseE2d(): () => void {
    const e2dProcess = this.#process;
    e2dProcess?.time.pause();
    return () => e2dProcess?.time.resume();
  }

  pauseEtcd(): () => void {
    const { etcd } = this;
    etcd?.pause();
    return () => etcd?.resume();
  }

  /** Kills e2d and keeps it down until the returned function is called. etcd keeps running. */
  holdE2d(): () => void {
    this.#holdCount += 1;
    this.killE2d();
    return () => this.#release();
  }

  /** Kills e2d and etcd; nothing starts until the returned function is called. */
  powerOff(): () => void {
    this.#holdCount += 1;
    this.killE2d();
    this.killEtcd();
    this.processesBeforeBoot = this.processes.length;
    return () => this.#release();
  }

  /** Stops the service as an operator does. Returns the function that starts it again. */
  stopService(isForced: boolean): () => void {
    this.#holdCount += 1;
    const e2dProcess = this.#process;
    // A paused process handles the signal when it resumes.
    e2dProcess?.time.whenRunning(() => {
      e2dProcess.node.driver.send({ type: 'operator.stop.requested' });
      if (isForced) e2dProcess.node.driver.send({ type: 'operator.hurry.requested' });
    });
    return () => this.#release();
  }

  /** Starts an e2d that would otherwise never come back. */
  repairService(): void {
    this.isE2dGone = false;
    this.#holdCount = 0;
    this.#scheduleRestart();
  }

  #release(): void {
    this.#holdCount -= 1;
    this.#scheduleRestart();
  }

  #onExit(e2dProcess: SimulatedE2dProcess): void {
    if (this.#process !== e2dProcess) return;
    this.#process = null;
    const { context } = e2dProcess.node.driver.snapshot;
    // After a hand-over, the real process starts its charts again instead of exiting.
    if (context.servicePhase === 'stopping') this.startE2d(context);
    else this.#scheduleRestart();
  }

  #scheduleRestart(): void {
    if (this.#holdCount > 0) return;
    const { least, most } = restartMs;
    this.world.time.setTimeout(() => this.startE2d(), this.random.integer(least, most));
  }
}
