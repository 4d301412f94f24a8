import type { Issuer, RotationPhase } from '../../machines/certificates/progress.ts';
import type { LogReach } from '../../machines/disk-facts.ts';
import type { EtcdExitKind } from '../../machines/exit-facts.ts';
import type { ClusterId, Identity } from '../../machines/facts.ts';
import type { FailedSettings } from '../../machines/rolling-restart/fallback.ts';
import type { TlsListing } from '../../machines/tls-migration/listing.ts';
import type { NodeConfig } from '../config/node-config.ts';
import type { SeenSnapshot } from '../disk/machine-mark.ts';
import type { UnheardEtcd } from '../runtime/host.ts';
import type { CertificateFiles } from './certificates/trust.ts';
import type { EtcdDisk } from './etcd/disk.ts';
import type { EtcdModel } from './etcd/model.ts';
import type { EtcdProcess } from './etcd/process.ts';
import type { WorldEvent } from './events.ts';
import type { GossipNetwork } from './gossip-network.ts';
import type { ProcessTime } from './process-time.ts';
import type { SeededRandom } from './seeded-random.ts';
import type { SimulatedStore } from './store/simulated-store.ts';
import type { VirtualTime } from './virtual-time.ts';

/** The parts of a world that its machines share. */
export interface SharedWorld {
  readonly time: VirtualTime;
  readonly network: GossipNetwork;
  readonly etcd: EtcdModel;
  /** The snapshot store of all machines; null when none is configured. */
  readonly store: SimulatedStore | null;
  /** Clusters that an operator declared lost, and asked e2d to rebuild. */
  readonly replaced: ReadonlySet<ClusterId>;
  /** Tells whether another cluster of ours first ran after this one. */
  hasSuccessor(clusterId: ClusterId): boolean;
  /** Tells the watchers of the world about an event. */
  happened(event: WorldEvent): void;
  /** True only when somebody is to change the cluster's authority during the run. */
  readonly hasCertificates: boolean;
  /** The present phase of that change; null before it begins. */
  readonly authorityPhase: RotationPhase | null;
  /**
   * Returns the authority that signed the certificate of the etcd on this host; null when none is
   * reached.
   */
  issuerAt(host: string): Issuer | null;
  /** Tells whether a connection between two hosts gets through, and fails in the TLS handshake. */
  distrusts(from: string, to: string): boolean;
  /** Resolves when this much time has passed. */
  passed(delayMs: number): Promise<void>;
}

/**
 * The point at which e2d dies: at one of its own effects, either before it is done, or after it and
 * before its result is known.
 */
export interface CrashPoint {
  /** The number of effects until e2d dies, the fatal one included. */
  left: number;
  readonly when: 'before' | 'after';
  /** True when only the effects of a restore count. */
  readonly isOfRestore?: boolean;
}

/** A machine as a run of e2d finds it: what is on its disk, and which faults it has now. */
export interface Machine {
  readonly name: string;
  readonly address: string;
  readonly config: NodeConfig;
  readonly world: SharedWorld;
  readonly random: SeededRandom;
  readonly disk: EtcdDisk;
  identity: Identity | null;
  certificates: CertificateFiles;
  tlsListing: TlsListing | null;
  unheard: ReadonlyMap<string, UnheardEtcd>;
  /** True once it is recorded, outside of the disk, that the data dir has a disk of its own. */
  knowsDisk: boolean;
  /**
   * The position in the log that the member is known to have reached, also recorded outside of the
   * disk; null when none is known.
   */
  reach: LogReach | null;
  /** How far its cluster was seen to have come in the store, recorded in the same place. */
  lastSeen: SeenSnapshot | undefined;
  etcd: EtcdProcess | null;
  /** The milliseconds that pass on e2d's clock in one true millisecond. */
  readonly clockRate: number;
  readonly wallSkewMs: number;
  readonly diskDelayMs: number;
  /** The share of etcd's answers that is lost; `answersLate` is the share that comes late. */
  readonly answersLost: number;
  readonly answersLate: number;
  /** Set while the chart gets the results of effects a second time, later. */
  readonly resultsTwice: boolean;
  /** The share of e2d's changes to its disk and its etcd that fails. */
  readonly effectsFail: number;
  /** True when only etcd notices damaged data, and e2d does not. */
  readonly isDamageHidden: boolean;
  /**
   * The way in which every etcd that is launched here ends at once; null when etcd starts normally.
   */
  readonly launchEnds: EtcdExitKind | null;
  crashPoint: CrashPoint | null;
  /** The version of the etcd installed here; null when it is that of all other machines. */
  readonly etcdVersion: string | null;
  /** The mark of the shared settings that its etcd was last started with. */
  etcdSettings: string | undefined;
  /** The failed settings that its etcd was started as a fallback from, as the pid file has them. */
  etcdFallback: FailedSettings | undefined;
  killE2d(): void;
}

/** A run of e2d as its host sees it. */
export interface E2dProcess {
  readonly machine: Machine;
  readonly time: ProcessTime;
  /** Does something to the world for this run; `isEffect` is true when it changes the world. */
  reach<T>(act: () => Promise<T>, isEffect: boolean): Promise<T>;
}
