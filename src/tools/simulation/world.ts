import type { Issuer, RotationPhase } from '../../../machines/certificates/progress.ts';
import type { ClusterId, Member, MemberId } from '../../../machines/facts.ts';
import { quorumOf } from '../../../machines/quorum.ts';
import { clusterRecordKey } from '../../adapters/etcd/e2d-keys/keys.ts';
import { basicConfig } from '../../base/config/load-config.ts';
import type { NodeConfig, SnapshotConfig } from '../../base/config/node-config.ts';
import type { OptionValues } from '../../base/config/options.ts';
import { createFindings } from '../../base/config/raw-values.ts';
import { snapshotConfigOf as checkedSnapshotConfig } from '../../base/config/snapshot-config.ts';
import { readValues } from '../../base/config/values.ts';
import type { DriverEntry } from '../../cluster/shared/effects.ts';
import { type CertificateFiles, trustEachOther } from './certificates/trust.ts';
import { DamageLedger } from './damage-ledger.ts';
import { type DataDir, type EtcdDisk, hadLeader, lastIndex } from './etcd/disk.ts';
import type { AcknowledgedWrite, ConfigChangeEvent } from './etcd/events.ts';
import { EtcdModel } from './etcd/model.ts';
import type { WorldEvent } from './events.ts';
import { GossipNetwork } from './gossip-network.ts';
import type { KnownRisk } from './known-risks.ts';
import { Links } from './links.ts';
import type { SharedWorld } from './machine.ts';
import type { Workload } from './repeated-writes.ts';
import { RivalRecoveries } from './rival-recoveries.ts';
import { SeededRandom } from './seeded-random.ts';
import type { SimulatedE2dProcess } from './simulated-e2d-process.ts';
import { type ProcessWatcher, SimulatedMachine } from './simulated-machine.ts';
import { SimulatedStore } from './store/simulated-store.ts';
import { VirtualTime } from './virtual-time.ts';

/** The cluster settings that a seed chooses before the run. */
export interface ClusterSettings {
  readonly size: 1 | 3 | 5;
  readonly healthCheckTimeoutMs: number;
  readonly learnerTimeoutMs: number;
  readonly maxRemovalsPerHour: number;
  readonly bootstrapTimeoutMs: number;
  readonly onExit: NodeConfig['onExit'];
  /** Absent if the nodes have no gossip label. */
  readonly gossipLabel?: string;
  /** Null if no backup store is configured. */
  readonly snapshots: SnapshotSettings | null;
  /** How long it takes to read a whole database from etcd. 0 if absent. */
  readonly scanMs?: number;
  /** `unique` if absent. */
  readonly workload?: Workload;
  /** Values of any other options, by flag name. The rest have their defaults. */
  readonly options?: Partial<OptionValues>;
}

export interface SnapshotSettings {
  readonly intervalMs: number;
  readonly restorePolicy: 'auto' | 'manual';
  readonly verifyIntervalMs: number | null;
  /** How long all snapshots are kept. After that, one per hour is kept. */
  readonly keepAllMs: number;
  readonly keepCount: number | null;
  readonly prunesAncestors?: boolean;
  /** Absent if continuous backup is off. */
  readonly changes?: { readonly delayMs: number; readonly fullIntervalMs: number };
}

/** Observes a whole world. */
export interface WorldWatcher extends ProcessWatcher {
  configChanged(event: ConfigChangeEvent): void;
  happened?(event: WorldEvent): void;
}

/** The machines and the etcd processes of one deployment, with a clock, a network and a seed. */
export class World implements SharedWorld {
  readonly time: VirtualTime;
  readonly random: SeededRandom;
  readonly links: Links;
  /** Carries gossip only. The etcd model uses `links` directly. */
  readonly network: GossipNetwork;
  readonly etcd: EtcdModel;
  readonly machines: SimulatedMachine[] = [];
  /** The machines that an Auto Scaling group has terminated. They are not among `machines`. */
  readonly destroyed: SimulatedMachine[] = [];
  readonly store: SimulatedStore | null;
  /** The known risks that a checker needed to explain a bad outcome. */
  readonly knownRisks = new Set<KnownRisk>();
  /** Clusters that lost more disks than quorum tolerates, with the risk that explains it. */
  readonly lostClusters = new Map<ClusterId, KnownRisk>();
  /** True if a known risk has left nodes in two clusters, and e2d cannot know that it is wrong. */
  isBeyondRemedy = false;
  readonly removals: ConfigChangeEvent[] = [];
  /** When all machines were rolled back to an older copy, and when that copy was made. */
  readonly #rollBacks: { readonly copiedAtMs: number; readonly atMs: number }[] = [];
  readonly #afterRollback: (() => void)[] = [];
  /** The members whose disk alone was rolled back. */
  readonly rolledBackMembers = new Set<MemberId>();
  /** Lineages that an operator discarded by name. */
  readonly givenUp = new Set<string>();
  /** Clusters that an operator declared lost, and asked e2d to rebuild. */
  readonly replaced = new Set<ClusterId>();
  readonly damage = new DamageLedger();
  readonly recoveries = new RivalRecoveries();
  /** The cluster sizes that an operator requested. */
  readonly requestedSizes = new Set<number>();
  /** The members that an operator asked to leave. */
  readonly askedToLeave = new Set<MemberId>();
  /** The machines that were not members when a phase of a CA rotation ended. */
  readonly absentFromRotation = new Set<SimulatedMachine>();
  /** The disks of unrelated clusters, by cluster ID. */
  readonly strangers = new Map<ClusterId, EtcdDisk>();
  /** The cluster records of the unrelated clusters that also run e2d, by cluster ID. */
  readonly neighbourRecords = new Map<ClusterId, string>();
  /** When an operator last deleted keys, possibly including e2d's own. */
  keysDeletedAtMs: number | null = null;
  hasCertificates = false;
  scanMs: number;
  /** The CA rotation phase, or null if there is no rotation. */
  rotationPhase: RotationPhase | null = null;
  readonly #settings: ClusterSettings;
  readonly #watchers: readonly WorldWatcher[];
  readonly #site: Site;
  /** The other deployment on the same network, if there is one. */
  #other: World | null;

  /** A world with an `original` shares its clock, network and backup store, at other addresses. */
  constructor(
    seed: number,
    settings: ClusterSettings & { readonly original?: World },
    watchers: readonly WorldWatcher[],
  ) {
    const { original } = settings;
    this.#other = original ?? null;
    if (original) original.#other = this;
    this.#site = original ? secondSite : firstSite;
    this.time = original?.time ?? new VirtualTime();
    this.random = new SeededRandom(seed);
    this.#settings = settings;
    this.scanMs = settings.scanMs ?? 0;
    this.#watchers = watchers;
    this.links = original?.links ?? new Links(this.random.fork());
    this.network = original?.network ?? new GossipNetwork(this.time, this.links);
    this.etcd = new EtcdModel(
      {
        clock: this.time,
        random: this.random.fork(),
        reaches: (from, to) => this.links.reaches(from, to) && this.#isTrusted(from, to),
        distrusts: (from, to) => this.distrusts(from, to),
        latencyMs: (from, to) => this.links.latencyMs(from, to),
      },
      {
        onConfigChange: (event) => {
          if (event.kind === 'remove') this.removals.push(event);
          for (const watcher of watchers) watcher.configChanged(event);
        },
        modelAt: (host) => this.#worldAt(host).etcd,
      },
    );
    this.store =
      settings.snapshots &&
      (original?.store ??
        new SimulatedStore({
          passed: (delayMs) => this.passed(delayMs),
          onChange: (change, host) => this.#worldAt(host).happened(change),
        }));
    this.links.onChange = () => {
      original?.etcd.linksChanged();
      this.etcd.linksChanged();
    };
    this.addMachines();
  }

  get etcdPids(): readonly number[] {
    return this.machines.flatMap(({ etcd }) => (etcd?.isRunning ? etcd.pid : []));
  }

  get workload(): Workload {
    return this.#settings.workload ?? 'unique';
  }

  #worldAt(host: string | undefined): World {
    return this.#other && this.isOfOtherDeployment(host) ? this.#other : this;
  }

  get machinesOfOtherDeployment(): readonly SimulatedMachine[] {
    return this.#other?.machines ?? [];
  }

  isOfOtherDeployment(host: string | undefined): boolean {
    return this.machinesOfOtherDeployment.some(({ address }) => address === host);
  }

  /** Adds machines with new names and addresses. They only know of one another. */
  addMachines(count: number = this.#settings.size): readonly SimulatedMachine[] {
    const used = this.machines.length + this.destroyed.length;
    const numbers = Array.from({ length: count }, (_, at) => used + at + 1);
    const { subnet, namePrefix } = this.#site;
    const nodes = numbers.map((at) => ({ name: `${namePrefix}${at}`, host: `${subnet}.${at}` }));
    const addresses = nodes.map(({ host }) => host);
    const added = nodes.map(
      (node) =>
        new SimulatedMachine(this, configOf(this.#settings, node, addresses), {
          random: this.random.fork(),
          watcher: this,
        }),
    );
    for (const machine of added) this.machines.push(machine);
    return added;
  }

  /** Deletes a machine and its disk. The checkers excuse no write that is lost with it. */
  destroyMachine(machine: SimulatedMachine): void {
    machine.powerOff();
    machine.disk.wipe();
    this.destroyed.push(...this.machines.splice(this.machines.indexOf(machine), 1));
  }

  onProcessStart(e2dProcess: SimulatedE2dProcess): void {
    for (const watcher of this.#watchers) watcher.onProcessStart(e2dProcess);
  }

  stepped(e2dProcess: SimulatedE2dProcess, entry: DriverEntry): void {
    for (const watcher of this.#watchers) watcher.stepped(e2dProcess, entry);
  }

  happened(event: WorldEvent): void {
    if (event.kind === 'ordered' && event.order.lineage !== null) {
      this.givenUp.add(event.order.lineage);
      if (event.order.kind === 'rebuild') this.#recordReplaced(event.order.lineage, event.machine);
    }
    const restored =
      event.kind === 'installed' && this.machines.find(({ name }) => name === event.machine);
    if (restored) this.recoveries.installed(restored);
    for (const watcher of this.#watchers) watcher.happened?.(event);
  }

  /**
   * Notes the cluster of a lineage as replaced. Until a cluster has written its record, only the
   * disk of the machine that got the request identifies it.
   */
  #recordReplaced(lineage: string, machineName: string): void {
    const machine = this.machines.find(({ name }) => name === machineName);
    const onDisk = machine?.disk.everything[0] ?? machine?.disk.data;
    const clusterId = this.clusterOfLineage(lineage) ?? onDisk?.clusterId;
    if (clusterId === undefined) return;
    this.replaced.add(clusterId);
    if (machine) this.recoveries.ordered(clusterId, machine);
  }

  /** Returns the cluster that first wrote a record with this lineage. */
  clusterOfLineage(lineage: string): ClusterId | undefined {
    return this.etcd.acknowledged.find(
      ({ key, value }) => key === clusterRecordKey && value?.includes(JSON.stringify(lineage)),
    )?.clusterId;
  }

  /** Records the known risk that explains a bad outcome. Returns false if there is none. */
  accept(risk: KnownRisk | null | undefined): boolean {
    if (risk) this.knownRisks.add(risk);
    return Boolean(risk);
  }

  /** Tells whether this data is of a member that was removed before its cluster was lost. */
  wasRemovedFromLostCluster(data: DataDir | null): boolean {
    if (data === null || !this.lostClusters.has(data.clusterId)) return false;
    return this.removals.some((one) => one.memberId === data.memberId && !this.isForgotten(one));
  }

  /** Returns our clusters that first ran after this one did. */
  successorsOf(clusterId: ClusterId): readonly ClusterId[] {
    const ids = this.clusterIds;
    return ids.includes(clusterId) ? ids.slice(ids.indexOf(clusterId) + 1) : [];
  }

  hasSuccessor(clusterId: ClusterId): boolean {
    return this.successorsOf(clusterId).length > 0;
  }

  successorHadLeader(clusterId: ClusterId): boolean {
    const successors = this.successorsOf(clusterId);
    return this.machines.some(
      ({ disk: { data } }) =>
        data !== null && successors.includes(data.clusterId) && hadLeader(data),
    );
  }

  issuerAt(host: string): Issuer | null {
    const machine = this.machines.find(({ address }) => address === host);
    return machine?.etcd?.isRunning === true ? machine.certificates.issuer : null;
  }

  distrusts(from: string, to: string): boolean {
    if (this.#isTrusted(from, to)) return false;
    return (
      this.issuerAt(to) !== null && this.links.reaches(from, to) && this.links.reaches(to, from)
    );
  }

  /**
   * Tells whether two hosts accept each other's certificates. Clients always have one that every
   * member accepts.
   */
  #isTrusted(from: string, to: string): boolean {
    if (this.rotationPhase === null || from === to) return true;
    const [one, other] = [from, to].map((host) =>
      this.machines.find(({ address }) => address === host),
    );
    return !one || !other || trustEachOther(inUseOn(one), inUseOn(other));
  }

  /**
   * Records the loss of a machine's disk, whether or not quorum survives it. An empty disk is not a
   * loss.
   */
  recordDiskLoss(machine: SimulatedMachine, risk: KnownRisk = 'majority-lost'): void {
    const { isEmpty, everything } = machine.disk;
    if (isEmpty && everything.length === 0) return;
    // An unmounted disk is lost like any other.
    for (const { clusterId } of everything) {
      if (this.lostClusters.has(clusterId) || this.canLoseDiskOf(machine)) continue;
      this.lostClusters.set(clusterId, risk);
    }
    machine.dataLost = true;
  }

  /**
   * Checks whether a quorum of voter disks remains without this machine's disk. Losing more is a
   * disaster, which loses acknowledged writes.
   */
  canLoseDiskOf(machine: SimulatedMachine): boolean {
    const data = machine.disk.data ?? machine.disk.kept;
    if (data === null) return false;
    const voters =
      this.etcd
        .clusters()
        .get(data.clusterId)
        ?.members.filter((m) => !m.learner) ?? [];
    const hasOtherDisk = (voter: Member) =>
      this.machines.some(({ disk }) => disk !== machine.disk && disk.kept?.memberId === voter.id);
    return voters.filter(hasOtherDisk).length >= quorumOf(voters.length);
  }

  /**
   * Checks whether this machine's disk can safely be rolled back to an older copy. Every other
   * voter must have all entries known to be committed, so that no quorum can miss them.
   */
  canRollBackDisk({ disk: { kept } }: SimulatedMachine): boolean {
    if (kept === null) return false;
    const { clusterId, memberId } = kept;
    const members = this.etcd.clusters().get(clusterId)?.members ?? [];
    const others = members.filter(({ id, learner }) => !learner && id !== memberId);
    const logs = this.machines.flatMap(({ disk }) =>
      disk.kept?.clusterId === clusterId ? [disk.kept] : [],
    );
    const committed = Math.max(...logs.map(({ commit }) => commit));
    const hasAll = ({ id }: Member) =>
      logs.some((log) => log.memberId === id && lastIndex(log) >= committed);
    return others.length > 0 && others.every(hasAll);
  }

  /** The number of times that all machines were rolled back so far. */
  get rollBackCount(): number {
    return this.#rollBacks.length;
  }

  wasRolledBackBy(atMs: number): boolean {
    return this.#rollBacks.some((one) => one.atMs <= atMs);
  }

  recordRollback(copiedAtMs: number): void {
    this.#rollBacks.push({ copiedAtMs, atMs: this.time.nowMs() });
    for (const repeat of this.#afterRollback.splice(0)) repeat();
  }

  /** Calls `repeat` after the next rollback of all machines, which may undo an operator's work. */
  afterRollback(repeat: () => void): void {
    this.#afterRollback.push(repeat);
  }

  /**
   * Checks whether a rollback of all machines undid this point in time: the copy was made before
   * it, and restored after it.
   */
  isForgotten({ atMs }: { readonly atMs: number }): boolean {
    return this.#rollBacks.some((one) => atMs > one.copiedAtMs && atMs <= one.atMs);
  }

  /** Like `isForgotten`, unless a later copy has brought this point in time back. */
  isStillForgotten({ atMs }: { readonly atMs: number }): boolean {
    let presentMs = Number.POSITIVE_INFINITY;
    for (const one of this.#rollBacks.toReversed()) {
      if (one.atMs > presentMs) continue;
      if (atMs > one.copiedAtMs) return atMs <= one.atMs;
      presentMs = one.copiedAtMs;
    }
    return false;
  }

  /** The ids of all clusters in which a node of ours ever ran. */
  get clusterIds(): readonly ClusterId[] {
    return [...this.etcd.clusterIds].filter((id) => !this.strangers.has(id));
  }

  /**
   * The writes that our clusters acknowledged, except those that a rollback of all machines undid.
   */
  get acknowledged(): readonly AcknowledgedWrite[] {
    return this.etcd.acknowledged.filter(
      (write) => !this.strangers.has(write.clusterId) && !this.isForgotten(write),
    );
  }

  /** Resolves when this much time has passed. */
  passed(delayMs: number): Promise<void> {
    return new Promise((resolve) => void this.time.setTimeout(resolve, delayMs));
  }
}

/** While etcd is stopped, only e2d connects, and it trusts the CAs in the files. */
function inUseOn({ certificates, etcd }: SimulatedMachine): CertificateFiles {
  return etcd?.isRunning ? certificates : { ...certificates, inEtcd: certificates.trusted };
}

const [clientPort, peerPort, gossipPort] = [2379, 2380, 7980];

/** Where a deployment runs, and what its machines are called. */
interface Site {
  readonly subnet: string;
  readonly namePrefix: string;
}

const firstSite: Site = { subnet: '10.0.0', namePrefix: 'n' };
const secondSite: Site = { subnet: '10.0.1', namePrefix: 'c' };

const environment = { cwd: '/', env: {}, homeDir: '/root', logGoesTo: 'other' } as const;

/** The defaults of all options, except where every simulated node differs. */
const defaults = {
  ...readValues([], createFindings()).values,
  'data-dir': '/var/lib/etcd',
  'etcd-cache-dir': '/var/cache/e2d',
  'k8s-endpoints': { namespace: 'db', name: 'etcd' },
  'snapshot-backup-url': 'file:///var/backups/etcd',
  'snapshot-keep-hourly': 3_600_000,
  'snapshot-keep-daily': 86_400_000,
  'restore-time-target': 0,
  // Simulated segments have no bytes to merge.
  'backup-compaction': false,
  // zlib works in real time.
  'snapshot-compression': false,
  // A fault makes snapshots look encrypted with a lost key, and the backup must continue (S34).
  isEncryptionTurnedOff: true,
} as const;

function configOf(
  settings: ClusterSettings,
  { name, host }: { readonly name: string; readonly host: string },
  addresses: readonly string[],
): NodeConfig {
  const client = `http://${host}:${clientPort}`;
  const peer = `http://${host}:${peerPort}`;
  const gossip = { host, port: gossipPort };
  const values = {
    ...defaults,
    name,
    'required-cluster-size': settings.size,
    'gossip-label': settings.gossipLabel,
    'health-check-timeout': settings.healthCheckTimeoutMs,
    'bootstrap-timeout': settings.bootstrapTimeoutMs,
    'learner-timeout': settings.learnerTimeoutMs,
    'max-removals-per-hour': settings.maxRemovalsPerHour,
    'on-exit': settings.onExit,
    ...settings.options,
  };
  return {
    ...basicConfig(values, environment),
    host,
    urls: {
      clientListen: [client],
      clientAdvertise: client,
      peerListen: [peer],
      peerAdvertise: peer,
    },
    gossip: { ...gossip, advertise: gossip },
    remoteControl: null,
    bootstrapAddresses: addresses.map((address) => ({ host: address, port: gossipPort })),
    tls: null,
    caKeyFile: null,
    snapshots: settings.snapshots && snapshotConfigOf(settings.snapshots, settings.options),
    warnings: [],
  };
}

export function snapshotConfigOf(
  settings: SnapshotSettings,
  options: Partial<OptionValues> = {},
): SnapshotConfig {
  const values = {
    ...defaults,
    'snapshot-interval': settings.intervalMs,
    'backup-delay': settings.changes?.delayMs ?? 0,
    ...(settings.changes && { 'backup-full-interval': settings.changes.fullIntervalMs }),
    'snapshot-keep-all': settings.keepAllMs,
    'snapshot-keep-count': settings.keepCount ?? undefined,
    'snapshot-prune-ancestors': settings.prunesAncestors ?? false,
    'snapshot-verify-interval': settings.verifyIntervalMs ?? 0,
    'restore-policy': settings.restorePolicy,
  };
  return checkedSnapshotConfig({ ...values, ...options }, environment);
}
