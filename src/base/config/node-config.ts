import type { DiscoveryMethod } from './discovery.ts';
import type { ConfigFields } from './fields.ts';
import type { StoreSettings } from './store-settings.ts';

/**
 * The complete configuration of one e2d. All defaults are applied, paths are absolute, and nothing
 * is left to resolve. A field that only copies an option is declared with that option.
 */
export interface NodeConfig extends ConfigFields<'node'> {
  /** The absolute path of etcd's data dir, which directly contains `member/`. */
  readonly dataDir: string;
  /** The absolute path of `--wal-dir`. Null if the WAL belongs in the data dir. */
  readonly walDir: string | null;
  /**
   * The absolute path of e2d's own files: identity, control socket, and etcd's pid file and log.
   */
  readonly stateDir: string;
  /** The IP address or host name that replaces unspecified ones, without brackets. */
  readonly host: string;
  readonly urls: EtcdUrls;
  readonly gossip: GossipConfig;
  /** Addresses of this node's host names that have no listener, because the machine lacks them. */
  readonly absentHosts?: readonly string[];
  /** If null, e2d is reachable only by local users, through its socket. */
  readonly remoteControl: RemoteControlConfig | null;
  /** The address for health checks and metrics, or null if they are not served. */
  readonly http: Endpoint | null;
  /** The gossip seeds, which are retried forever. Empty only if `requiredSize` is 1. */
  readonly bootstrapAddresses: readonly Endpoint[];
  /** Further sources of other nodes, which are polled repeatedly. */
  readonly discovery: {
    readonly methods: readonly DiscoveryMethod[];
    readonly doToken: string | null;
  };
  readonly healthCheckIntervalMs: number;
  readonly etcd: EtcdConfig;
  /** If null, etcd uses plain HTTP for clients and peers. */
  readonly tls: TlsFiles | null;
  /** Absent if e2d has no password for etcd. */
  readonly login?: EtcdLogin;
  /** The CA's private key (PEM). The gossip key is derived from it unless a key file is given. */
  readonly caKeyFile: string | null;
  /**
   * The file of gossip keys, read again when it changes. Gossip is not encrypted when this and
   * `caKeyFile` are both null.
   */
  readonly gossipKeyFile: string | null;
  /** If null, no snapshots are taken or restored. */
  readonly snapshots: SnapshotConfig | null;
  /** Absent without `--restore-from`. */
  readonly restoreFrom?: RestoreFromConfig;
  readonly logLevel: LogLevel;
  readonly logFormat: LogFormat;
  /** Log messages about settings that are accepted but should be checked. */
  readonly warnings: readonly string[];
}

export type LogLevel = 'trace' | 'debug' | 'info' | 'warn' | 'error' | 'fatal';
export type LogFormat = 'json' | 'pretty' | 'journal';

/** A host without brackets (IPv4, IPv6 or name) and a port. */
export interface Endpoint {
  readonly host: string;
  readonly port: number;
}

/**
 * URLs as etcd takes them, without a trailing slash, IPv6 in brackets. Listen URLs hold IPs, or
 * name Unix sockets.
 */
export interface EtcdUrls {
  readonly clientListen: readonly string[];
  readonly clientAdvertise: string;
  readonly peerListen: readonly string[];
  readonly peerAdvertise: string;
  /** The listen IPs that are further addresses of a host name. etcd can run without them. */
  readonly otherHosts?: readonly string[];
}

/**
 * The address that gossip binds (`host` is an IP, possibly unspecified), and the one it advertises
 * to peers (an IP).
 */
export interface GossipConfig extends Endpoint {
  readonly advertise: Endpoint;
  /** Further IPs of the same host name, which gossip also binds. */
  readonly otherHosts?: readonly string[];
}

/**
 * The listen address of the remote admin API (`host` is an IP, possibly unspecified), and its files
 * for mutual TLS.
 */
export interface RemoteControlConfig extends Endpoint, KeyPairFiles {
  /** Further IPs of the same host name, which the API also binds. */
  readonly otherHosts?: readonly string[];
  /** The CAs that verify client certificates. */
  readonly caCertFile: string;
}

interface EtcdConfig {
  /** A directory with etcd, etcdctl and etcdutl that takes precedence. If null, e2d searches. */
  readonly binDir: string | null;
  /** The parent of `<version>/` directories, absolute. */
  readonly cacheDir: string;
  /**
   * A pinned version such as `3.6.6`, or `3.6` for its newest patch. Null means the newest known.
   */
  readonly version: string | null;
  /** Set if the cluster changes to the etcd version that all its nodes have installed. */
  readonly followsInstalled?: true;
  /** The base URL of the release archives. Null means the official one. */
  readonly releasesUrl: string | null;
  /** Passed to etcd after e2d's own arguments. They include no flag that e2d sets. */
  readonly extraArgs: readonly string[];
  /** The environment variables that etcd may inherit, in addition to the harmless ones. */
  readonly passEnv: readonly string[];
  /** Whether etcd serves its JSON gateway. If absent, that depends on the TLS setup. */
  readonly grpcGateway?: boolean;
}

/** An etcd user, and the absolute path of the file with its password. */
export interface EtcdLogin {
  readonly user: string;
  readonly passwordFile: string;
  /** Replaces the file. It is a function, so that no serialized copy has the password (S20). */
  readonly password?: () => string;
  /** Set if a new cluster starts with authentication enabled. */
  readonly isInitial?: true;
}

/** Absolute paths of PEM files that were readable when the configuration was loaded. */
export interface TlsFiles {
  /** One or more CAs for servers and clients. */
  readonly caCertFile: string;
  /** The CAs for members: `--peer-ca-cert`, or else the same as `caCertFile`. */
  readonly peerCaCertFile: string;
  /** True if etcd clients must present a certificate. Members always must. */
  readonly clientCertAuth: boolean;
  /** Set if etcd does not take the CN of a client certificate as the user name. */
  readonly ignoresCommonNames?: true;
  readonly server: KeyPairFiles;
  readonly peer: KeyPairFiles;
  /**
   * The pair that e2d presents to etcd's client listeners: `--client-cert`, or else the peer pair.
   */
  readonly client: KeyPairFiles;
  /** Null means TLS only. */
  readonly migration: TlsMigrationStep | null;
}

/**
 * A step of the migration from plain HTTP to TLS. With `prepare`, etcd can connect to other members
 * over TLS, but still listens for them over HTTP. With `switch`, it listens for them over TLS. In
 * both steps, clients may use either.
 */
export type TlsMigrationStep = 'prepare' | 'switch';

export interface KeyPairFiles {
  readonly certFile: string;
  readonly keyFile: string;
}

/**
 * The backup configuration: backup store, schedule, format, retention, restore tests and restores.
 */
export interface SnapshotConfig extends ConfigFields<'snapshots'> {
  /** The backup store's URL as it was given. The backup store's own parser splits it. */
  readonly url: string;
  /** The key that new snapshots are encrypted with. Null when they are not encrypted. */
  readonly encryptionKeyFile: SnapshotKeyFile | null;
  /** S34: set for a command whose node encrypts the backups in this store. */
  readonly isEncryptedByNode?: boolean;
  /** S34: set if the operator has turned encryption off, as opposed to not turning it on. */
  readonly isEncryptionTurnedOff?: true;
  /**
   * Every key that a snapshot in the store may need, the likeliest first. It is set even when new
   * snapshots are not encrypted, because older ones may be.
   */
  readonly readKeyFiles: readonly SnapshotKeyFile[];
  /** With a `schedule`, this is its longest gap. */
  readonly intervalMs: number;
  /**
   * The time within which every change should reach the backup store. Null means snapshots only.
   */
  readonly backupDelayMs: number | null;
  readonly retention: SnapshotRetention;
  /** Called while the backup is healthy. The whole URL is a secret (S20). */
  readonly heartbeatUrl?: string;
  readonly store: StoreSettings;
}

/** The source from which a new cluster starts, instead of being empty. */
export interface RestoreFromConfig {
  /** Only its URL, its keys and its `store` apply. */
  readonly snapshots: SnapshotConfig;
  /** The value of `--restore-point`. */
  readonly point: string;
}

/** The absolute path of a file with the CA's private key (PEM), a 32-byte key, or either. */
export interface SnapshotKeyFile {
  readonly kind: 'ca-key' | 'key-file' | 'either';
  readonly path: string;
}

/** The ages up to which all snapshots, hourly snapshots and daily snapshots are kept. */
export interface SnapshotRetention extends ConfigFields<'retention'> {
  /** Also prunes the lineages that the cluster was restored from. */
  readonly prunesAncestors?: boolean;
}
