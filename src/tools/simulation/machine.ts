import type { Issuer, RotationPhase } from '../../../machines/certificates/progress.ts';
import type { LogHighWaterMark } from '../../../machines/disk-facts.ts';
import type { EtcdExitKind } from '../../../machines/exit-facts.ts';
import type { ClusterId, Identity } from '../../../machines/facts.ts';
import type { FailedSettings } from '../../../machines/rolling-restart/fallback.ts';
import type { TlsListing } from '../../../machines/tls-migration/listing.ts';
import type { NodeConfig } from '../../base/config/node-config.ts';
import type { MachineMarker } from '../../cluster/disk/machine-marker.ts';
import type { UngossipedEtcd } from '../../cluster/shared/resources.ts';
import type { CloudInstance } from './auto-scaling/instance.ts';
import type { CertificateFiles } from './certificates/trust.ts';
import type { EtcdDisk } from './etcd/disk.ts';
import type { EtcdModel } from './etcd/model.ts';
import type { EtcdProcess } from './etcd/process.ts';
import type { WorldEvent } from './events.ts';
import type { GossipNetwork } from './gossip-network.ts';
import type { EtcdImage } from './images/etcd-image.ts';
import type { Links } from './links.ts';
import type { ProcessTime } from './process-time.ts';
import type { SeededRandom } from './seeded-random.ts';
import type { SimulatedStore } from './store/simulated-store.ts';
import type { VirtualTime } from './virtual-time.ts';

/** The parts of a world that its machines share. */
export interface SharedWorld {
  readonly time: VirtualTime;
  readonly links: Links;
  readonly network: GossipNetwork;
  readonly etcd: EtcdModel;
  /** The backup store of all machines, or null if none is configured. */
  readonly store: SimulatedStore | null;
  /** How long it takes to read a whole database from etcd. */
  readonly scanMs: number;
  /** Clusters that an operator declared lost, and asked e2d to rebuild. */
  readonly replaced: ReadonlySet<ClusterId>;
  /** Tells whether another cluster of ours first ran after this one. */
  hasSuccessor(clusterId: ClusterId): boolean;
  /** Tells whether a disk has data of such a cluster from after its first election. */
  successorHadLeader(clusterId: ClusterId): boolean;
  /** Reports an event to the watchers of the world. */
  happened(event: WorldEvent): void;
  /** True only if the run includes a CA rotation. */
  readonly hasCertificates: boolean;
  /** The current CA rotation phase, or null before the rotation starts. */
  readonly rotationPhase: RotationPhase | null;
  /** Returns the CA that signed the certificate of this host's etcd, or null if none runs there. */
  issuerAt(host: string): Issuer | null;
  /** Checks whether a connection between two hosts is established but fails the TLS handshake. */
  distrusts(from: string, to: string): boolean;
  /** Resolves when this much time has passed. */
  passed(delayMs: number): Promise<void>;
}

/**
 * The point at which e2d dies: just before one of its effects, or after it but before the result
 * arrives.
 */
export interface CrashPoint {
  /** The number of effects until e2d dies, including the fatal one. */
  left: number;
  readonly when: 'before' | 'after';
  /** True when only the effects of a restore count. */
  readonly isOfRestore?: boolean;
}

/** A machine as an e2d process sees it: its disk contents and its active faults. */
export interface Machine {
  readonly name: string;
  readonly address: string;
  readonly config: NodeConfig;
  readonly world: SharedWorld;
  readonly random: SeededRandom;
  readonly disk: EtcdDisk;
  /** Null unless the machine is in an Auto Scaling group. */
  readonly instance: CloudInstance | null;
  identity: Identity | null;
  certificates: CertificateFiles;
  /** The stored progress of the migration to TLS, or null if there is none. */
  tlsListing: TlsListing | null;
  ungossipedEtcds: ReadonlyMap<string, UngossipedEtcd>;
  /** True once a marker outside the disk records that the data directory is on its own disk. */
  knowsDisk: boolean;
  /**
   * The log position that the member is known to have reached, or null if unknown. It is also
   * recorded outside the disk.
   */
  reach: LogHighWaterMark | null;
  /** The backup store and the latest snapshot seen in it, also recorded outside the disk. */
  knownStore: MachineMarker['store'];
  etcd: EtcdProcess | null;
  /** The speed of e2d's clock relative to true time. */
  readonly clockRate: number;
  readonly wallSkewMs: number;
  readonly diskDelayMs: number;
  /** The fraction of etcd's answers that are lost. `answersLate` is the fraction delayed. */
  readonly answersLost: number;
  readonly answersLate: number;
  /** While set, the chart gets the result of each effect a second time, after a delay. */
  readonly resultsTwice: boolean;
  /** The fraction of e2d's changes to its disk and its etcd that fail. */
  readonly effectsFail: number;
  /** True when only etcd notices damaged data, and e2d does not. */
  readonly isDamageHidden: boolean;
  /** If set, every etcd launched here exits immediately for this reason. */
  readonly launchEnds: EtcdExitKind | null;
  crashPoint: CrashPoint | null;
  /** The etcd version installed here, or null for the same one as on the other machines. */
  readonly etcdVersion: string | null;
  /** Null unless the run replaces images. */
  readonly image: EtcdImage | null;
  /** The fingerprint of the shared settings that its etcd was last started with. */
  etcdSettings: string | undefined;
  /** The failed settings that its etcd fell back from, as recorded in the pid file. */
  etcdFallback: FailedSettings | undefined;
  /** Every e2d process that has run here, oldest first. */
  readonly processes: readonly E2dProcess[];
  /** The number of processes that ran before the last boot, which the kernel has forgotten. */
  readonly processesBeforeBoot: number;
  killE2d(): void;
}

/** An e2d process as its host sees it. */
export interface E2dProcess {
  readonly machine: Machine;
  readonly time: ProcessTime;
  /** Performs I/O for this process. `isEffect` is true if it changes the world. */
  reach<T>(action: () => Promise<T>, isEffect: boolean): Promise<T>;
}

/** What the simulated backup store needs of a process, which may also be an `e2d backup`. */
export interface StoreProcess extends Omit<E2dProcess, 'machine'> {
  readonly machine: Pick<Machine, 'address' | 'random' | 'knownStore'> & {
    readonly identity: Pick<Identity, 'lineage'> | null;
    readonly disk: Pick<EtcdDisk, 'full'>;
    readonly world: Pick<SharedWorld, 'time' | 'scanMs'> & {
      readonly etcdPids?: readonly number[];
    };
  };
}
