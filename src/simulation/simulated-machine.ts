import type { LogReach } from '../../machines/disk-facts.ts';
import type { EtcdExitKind } from '../../machines/exit-facts.ts';
import type { Identity } from '../../machines/facts.ts';
import type { FailedSettings } from '../../machines/rolling-restart/fallback.ts';
import type { TlsListing } from '../../machines/tls-migration/listing.ts';
import { refuseStep } from '../../machines/tls-migration/refuse-step.ts';
import type { NodeConfig } from '../config/node-config.ts';
import type { SeenSnapshot } from '../disk/machine-mark.ts';
import type { DriverEntry } from '../runtime/driver.ts';
import type { UnheardEtcd } from '../runtime/host.ts';
import { configAt, type TlsStep } from './certificates/tls-step.ts';
import { type CertificateFiles, oldCaFiles } from './certificates/trust.ts';
import { EtcdDisk } from './etcd/disk.ts';
import type { EtcdProcess } from './etcd/process.ts';
import { Life } from './life.ts';
import type { CrashPoint, Machine, SharedWorld } from './machine.ts';
import type { SeededRandom } from './seeded-random.ts';

interface MachineOptions {
  readonly random: SeededRandom;
  readonly watcher: LifeWatcher;
}

/** The time that a service manager waits before it starts e2d again. */
const restartMs = { least: 500, most: 3_000 };

/** Observes the e2d processes on a machine. */
export interface LifeWatcher {
  lifeBegan(life: Life): void;
  stepped(life: Life, entry: DriverEntry): void;
}

/** One simulated machine: its disk, its etcd, and its successive e2d processes. */
export class SimulatedMachine implements Machine {
  readonly name: string;
  readonly address: string;
  readonly #ownConfig: NodeConfig;
  /** A cluster size that an operator configured by mistake, or null for the correct one. */
  wrongSize: 3 | 5 | null = null;
  /** The limit that an operator restarted e2d with, or null for the scenario's limit. */
  maxRemovalsPerHour: number | null = null;
  /** True if e2d has no configured name here, and so uses its node ID. */
  isNameless = false;
  readonly world: SharedWorld;
  readonly random: SeededRandom;
  readonly disk = new EtcdDisk();
  readonly lives: Life[] = [];
  etcd: EtcdProcess | null = null;
  /** True if e2d's state directory is on the data disk, and is unmounted with it. */
  isStateOnDisk = false;
  #identity: Identity | null = null;
  /** The identity in the mount point directory, which is visible while the disk is unmounted. */
  #identityBeneath: Identity | null = null;
  tlsListing: TlsListing | null = null;
  unheard: ReadonlyMap<string, UnheardEtcd> = new Map();
  /** The TLS options that an operator has configured. */
  tlsStep: TlsStep = 'plain';
  #certificates = oldCaFiles();
  knowsDisk = false;
  reach: LogReach | null = null;
  lastSeen: SeenSnapshot | undefined;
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
  etcdSettings: string | undefined = undefined;
  etcdFallback: FailedSettings | undefined = undefined;
  /** True when e2d never comes back here. */
  isE2dGone = false;
  /** True when the whole machine never comes back. */
  isGone = false;
  /** The number of holds on the service. While there is any, e2d is not restarted. */
  #heldDown = 0;
  readonly #watcher: LifeWatcher;
  #life: Life | null = null;

  constructor(world: SharedWorld, config: NodeConfig, options: MachineOptions) {
    const { random, watcher } = options;
    this.#watcher = watcher;
    this.world = world;
    this.#ownConfig = config;
    this.random = random;
    this.name = config.name ?? '';
    this.address = config.host;
  }

  /** The running e2d process, if any. */
  get life(): Life | null {
    return this.#life;
  }

  get config(): NodeConfig {
    const { wrongSize, isNameless, tlsStep, maxRemovalsPerHour } = this;
    const own = configAt(tlsStep, this.#ownConfig);
    if (wrongSize === null && !isNameless && maxRemovalsPerHour === null) return own;
    const name = isNameless ? null : own.name;
    return {
      ...own,
      name,
      requiredSize: wrongSize ?? own.requiredSize,
      maxRemovalsPerHour: maxRemovalsPerHour ?? own.maxRemovalsPerHour,
    };
  }

  get identity(): Identity | null {
    return this.#isStateAway ? this.#identityBeneath : this.#identity;
  }

  set identity(identity: Identity | null) {
    if (this.#isStateAway) this.#identityBeneath = identity;
    else this.#identity = identity;
  }

  get certificates(): CertificateFiles {
    return this.#certificates;
  }

  set certificates(files: CertificateFiles) {
    this.#certificates = files;
    this.world.etcd.linksChanged();
  }

  get #isStateAway(): boolean {
    return this.isStateOnDisk && !this.disk.isMounted;
  }

  startE2d(): void {
    if (this.#life !== null || this.#heldDown > 0) return;
    if (this.isStepRefused) return void this.#restartLater();
    // e2d waits for the disk with its own files before it does anything.
    if (this.#isStateAway && this.knowsDisk) return void this.#restartLater();
    const life: Life = new Life(this, (entry) => this.#watcher.stepped(life, entry));
    this.#life = life;
    this.lives.push(life);
    this.#watcher.lifeBegan(life);
    life.begin(() => this.#ended(life));
  }

  /** e2d exits immediately if its TLS options would disconnect its member. */
  get isStepRefused(): boolean {
    const { urls, tls } = this.config;
    const step = { peerUrl: urls.peerAdvertise, hasTls: tls !== null };
    return refuseStep(step, this.identity, this.tlsListing) !== null;
  }

  /** Kills e2d with SIGKILL. etcd keeps running (S16). */
  killE2d(): void {
    const life = this.#life;
    if (life === null) return;
    this.#life = null;
    life.kill();
    this.#restartLater();
  }

  killEtcd(): void {
    this.etcd?.kill();
  }

  pauseE2d(): () => void {
    const life = this.#life;
    life?.time.pause();
    return () => life?.time.resume();
  }

  pauseEtcd(): () => void {
    const { etcd } = this;
    etcd?.pause();
    return () => etcd?.resume();
  }

  /** Kills e2d and keeps it down until the returned function is called. etcd keeps running. */
  holdE2d(): () => void {
    this.#heldDown += 1;
    this.killE2d();
    return () => this.#release();
  }

  /** Kills e2d and etcd; nothing starts until the returned function is called. */
  powerOff(): () => void {
    this.#heldDown += 1;
    this.killE2d();
    this.killEtcd();
    return () => this.#release();
  }

  /** Stops the service as an operator does. Returns the function that starts it again. */
  stopService(hurry: boolean): () => void {
    this.#heldDown += 1;
    const life = this.#life;
    // A paused process handles the signal when it resumes.
    life?.time.whenRunning(() => {
      life.node.driver.send({ type: 'operator.stop.requested' });
      if (hurry) life.node.driver.send({ type: 'operator.hurry.requested' });
    });
    return () => this.#release();
  }

  /** Starts an e2d that would otherwise never come back. */
  repairService(): void {
    this.isE2dGone = false;
    this.#heldDown = 0;
    this.#restartLater();
  }

  #release(): void {
    this.#heldDown -= 1;
    this.#restartLater();
  }

  #ended(life: Life): void {
    if (this.#life !== life) return;
    this.#life = null;
    this.#restartLater();
  }

  #restartLater(): void {
    if (this.#heldDown > 0) return;
    const { least, most } = restartMs;
    this.world.time.setTimeout(() => this.startE2d(), this.random.integer(least, most));
  }
}
