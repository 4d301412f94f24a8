import type { KubernetesService } from '../../machines/k8s-endpoints/facts.ts';
import type { StoreSettings } from '../backup/store/store-settings.ts';
import type { DiscoveryMethod } from './discovery.ts';
/**
 * The complete configuration of one machine's e2d: nothing in it is optional, relative or still to
 * be looked up.
 */
export interface NodeConfig {
  /** The member name that was asked for; null: reuse the identity's name, else invent one. */
  readonly name: string | null;
  /** etcd's own data dir, absolute; `member/` lies directly in it. */
  readonly dataDir: string;
  /** e2d's own files, absolute: identity, control socket, pid file and log of etcd. */
  readonly stateDir: string;
  /** The address that stands in for unspecified ones, without brackets: an IP or a host name. */
  readonly host: string;
  readonly urls: EtcdUrls;
  readonly gossip: GossipConfig;
  /** Null: only this machine's own users reach e2d, by its socket. */
  readonly remoteControl: RemoteControlConfig | null;
  /** Where health and metrics are served over plain HTTP; null for nowhere. */
  readonly http: Endpoint | null;
  /** The seeds of gossip, to be tried forever; empty only where `requiredSize` is 1. */
  readonly bootstrapAddresses: readonly Endpoint[];
  /** Where else to look for other nodes, again and again. */
  readonly discovery: {
    readonly methods: readonly DiscoveryMethod[];
    readonly doToken: string | null;
  };
  /** What the machine may fail together with; null: what its cloud says, if anything. */
  readonly zone: string | null;
  /** The service by which clients in Kubernetes find the cluster; null: there is none. */
  readonly kubernetesService: KubernetesService | null;
  /** Nodes with another one, or none, do not hear this one in gossip, nor it them. */
  readonly gossipLabel: string | null;
  readonly requiredSize: ClusterSize;
  readonly healthCheckIntervalMs: number;
  /** The time that a member must be missing without interruption before it may be removed (S11). */
  readonly healthCheckTimeoutMs: number;
  readonly bootstrapTimeoutMs: number;
  /** The longest time that a learner may take to catch up before it is removed again (S13). */
  readonly learnerTimeoutMs: number;
  /** The most automatic removals in any hour, across the cluster; 0 forbids them (S14). */
  readonly maxRemovalsPerHour: number;
  /** The longest stall of a member for a defragmentation by itself; 0 leaves it to people. */
  readonly defragMaxStallMs: number;
  readonly etcd: EtcdConfig;
  /** Null: etcd speaks plain HTTP to its clients and its peers. */
  readonly tls: TlsFiles | null;
  /** The CA's private key (PEM), from which a gossip key is derived where no file gives one. */
  readonly caKeyFile: string | null;
  /**
   * The file of gossip keys, read again when it changes. Gossip is not encrypted when this and
   * `caKeyFile` are both null.
   */
  readonly gossipKeyFile: string | null;
  /** Null: no snapshots are taken, and none is restored. */
  readonly snapshots: SnapshotConfig | null;
  /**
   * The fate of etcd when e2d is stopped in order: it stops too, keeps running, or leaves the
   * cluster before it stops.
   */
  readonly onExit: 'stop-etcd' | 'keep-etcd' | 'leave';
  /** True for a shadow: it changes nothing, and records what e2d would do. */
  readonly observes: boolean;
  readonly logLevel: LogLevel;
  readonly logFormat: LogFormat;
  readonly verbose: boolean;
  /** Sentences for the log: what is accepted but deserves a look. */
  readonly warnings: readonly string[];
}

type ClusterSize = 1 | 3 | 5 | 7;
export type LogLevel = 'trace' | 'debug' | 'info' | 'warn' | 'error' | 'fatal';
export type LogFormat = 'json' | 'pretty' | 'journal';

/** A host without brackets (IPv4, IPv6 or name) and a port. */
export interface Endpoint {
  readonly host: string;
  readonly port: number;
}

/**
 * URLs as etcd takes them, without a trailing slash, IPv6 in brackets. Listen URLs hold IPs only.
 */
export interface EtcdUrls {
  readonly clientListen: readonly string[];
  readonly clientAdvertise: string;
  readonly peerListen: readonly string[];
  readonly peerAdvertise: string;
}

/**
 * The address that gossip binds (`host` is an IP, possibly unspecified), and the one it advertises
 * to peers (an IP).
 */
export interface GossipConfig extends Endpoint {
  readonly advertise: Endpoint;
}

/**
 * The address at which other machines reach e2d (`host` is an IP, possibly unspecified), and the
 * files for mutual TLS with them.
 */
export interface RemoteControlConfig extends Endpoint, KeyPairFiles {
  /** The authorities that clients' certificates are checked against. */
  readonly caCertFile: string;
}

interface EtcdConfig {
  /** A directory with etcd, etcdctl and etcdutl that outranks every other place; null: search. */
  readonly binDir: string | null;
  /** The parent of `<version>/` directories, absolute. */
  readonly cacheDir: string;
  /**
   * A pinned version such as `3.6.6`, or `3.6` for its newest patch; null: the newest one known.
   */
  readonly version: string | null;
  /** The base address of the release archives; null: the official one. */
  readonly releasesUrl: string | null;
  /** Passed to etcd behind e2d's own arguments; none of them is one that e2d sets. */
  readonly extraArgs: readonly string[];
  /** Names of environment variables that etcd may inherit besides the harmless ones. */
  readonly passEnv: readonly string[];
}

/** Absolute paths of PEM files that were readable when the configuration was loaded. */
export interface TlsFiles {
  /** The authorities of servers and clients, one or more of them. */
  readonly caCertFile: string;
  /** The authorities of members: `--peer-ca-cert`, else those of `caCertFile`. */
  readonly peerCaCertFile: string;
  /** True when clients of etcd must show a certificate; members always must. */
  readonly clientCertAuth: boolean;
  readonly server: KeyPairFiles;
  readonly peer: KeyPairFiles;
  /** The pair that e2d shows to etcd's client listeners: `--client-cert`, else the peer pair. */
  readonly client: KeyPairFiles;
  /** Null: TLS alone. */
  readonly migration: TlsMigrationStep | null;
}

/**
 * A step on the way from plain HTTP to TLS. `prepare`: etcd can talk TLS to the other members, but
 * still listens to them in plain HTTP. `switch`: it listens to them over TLS. In both steps clients
 * may use either.
 */
export type TlsMigrationStep = 'prepare' | 'switch';

export interface KeyPairFiles {
  readonly certFile: string;
  readonly keyFile: string;
}

/** The configuration of snapshots: their store, interval, form, retention, proofs and restores. */
export interface SnapshotConfig {
  /** The URL of the store as it was written; the store's own parser takes it apart. */
  readonly url: string;
  /** True when snapshots are compressed. Encrypted ones never are: they cannot be made smaller. */
  readonly compression: boolean;
  /** The key that new snapshots are encrypted with. Null when they are not encrypted. */
  readonly encryptionKeyFile: SnapshotKeyFile | null;
  /**
   * Every key that a snapshot in the store may need, the likeliest first. It is set even when new
   * snapshots are not encrypted, because older ones may be.
   */
  readonly readKeyFiles: readonly SnapshotKeyFile[];
  readonly intervalMs: number;
  /** Five fields of cron, in UTC, whose longest pause `intervalMs` then is; null for none. */
  readonly schedule: string | null;
  /** The time in which every change is to be in the store. Null: only snapshots are stored. */
  readonly backupDelayMs: number | null;
  /** The time between two full snapshots while changes are stored. */
  readonly fullIntervalMs: number;
  readonly retention: SnapshotRetention;
  /**
   * The time between two proofs, each of which restores a snapshot into a scratch etcd. Null: there
   * are no automatic proofs.
   */
  readonly verifyIntervalMs: number | null;
  /**
   * `auto`: a cluster that lost all its data restores by itself. `manual`: it waits for an
   * operator.
   */
  readonly restorePolicy: 'auto' | 'manual';
  /**
   * The time after which missing members of a lost cluster no longer hold back a restore. Null:
   * they hold it back for ever.
   */
  readonly presumeLostAfterMs: number | null;
  /** Whoever may write to the store orders the cluster about, as with etcd-manager. */
  readonly controlStore: boolean;
  readonly store: StoreSettings;
}

/** The absolute path of the CA's private key (PEM), of a 32-byte key, or of either of them. */
export interface SnapshotKeyFile {
  readonly kind: 'ca-key' | 'key-file' | 'either';
  readonly path: string;
}

/** The ages up to which all snapshots, one of each hour and one of each day are kept. */
export interface SnapshotRetention {
  readonly allMs: number;
  readonly hourlyMs: number;
  readonly dailyMs: number;
  /** Most snapshots to keep, whatever their age; null: no limit. */
  readonly count: number | null;
}
