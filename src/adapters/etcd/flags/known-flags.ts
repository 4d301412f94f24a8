/** The flags of each etcd release, from `etcdmain/config.go` and `embed/config.go`. */

export interface KnownFlag {
  /** A config file gives a duration in nanoseconds. A switch takes no separate value. */
  readonly type: 'switch' | 'duration' | 'other';
  /** False if the config file has no top-level key of this name. */
  readonly isFileKey: boolean;
}

/** In the lists below, `!` marks a switch, `~` a duration, and `^` a flag that is no file key. */
const flagsByMinors: readonly (readonly [first: number, last: number, flags: string])[] = [
  [
    4,
    Number.POSITIVE_INFINITY,
    `name data-dir wal-dir listen-peer-urls listen-client-urls listen-client-http-urls
    listen-metrics-urls initial-advertise-peer-urls advertise-client-urls max-snapshots max-wals
    snapshot-count heartbeat-interval election-timeout initial-election-tick-advance!
    quota-backend-bytes backend-batch-interval~ backend-batch-limit max-txn-ops max-request-bytes
    max-concurrent-streams grpc-keepalive-min-time~ grpc-keepalive-interval~ grpc-keepalive-timeout~
    discovery-srv discovery-srv-name discovery-fallback initial-cluster initial-cluster-token
    initial-cluster-state strict-reconfig-check! pre-vote! cipher-suites tls-min-version
    tls-max-version cors host-whitelist logger log-outputs log-level auto-compaction-retention
    auto-compaction-mode enable-pprof! metrics auth-token bcrypt-cost auth-token-ttl
    enable-grpc-gateway! unsafe-no-fsync! force-new-cluster! cert-file^ key-file^ client-cert-file^
    client-key-file^ client-cert-auth!^ trusted-ca-file^ auto-tls!^ client-crl-file^
    client-cert-allowed-hostname^ peer-cert-file^ peer-key-file^ peer-client-cert-file^
    peer-client-key-file^ peer-client-cert-auth!^ peer-trusted-ca-file^ peer-auto-tls!^
    peer-crl-file^ peer-cert-allowed-cn^ peer-cert-allowed-hostname^`,
  ],
  [4, 4, 'log-output debug! log-package-levels experimental-backend-bbolt-freelist-type'],
  [
    4,
    5,
    `enable-v2! experimental-enable-v2v3 proxy proxy-failure-wait proxy-refresh-interval
    proxy-dial-timeout proxy-write-timeout proxy-read-timeout`,
  ],
  [
    4,
    6,
    `discovery discovery-proxy experimental-initial-corrupt-check! experimental-corrupt-check-time~
    experimental-enable-lease-checkpoint! experimental-enable-lease-checkpoint-persist!
    experimental-compaction-batch-limit experimental-compaction-sleep-interval~
    experimental-watch-progress-notify-interval~ experimental-warning-apply-duration~
    experimental-peer-skip-client-san-verification!`,
  ],
  [
    5,
    6,
    `experimental-compact-hash-check-enabled! experimental-compact-hash-check-time~
    experimental-stop-grpc-service-on-defrag! experimental-enable-distributed-tracing!
    experimental-distributed-tracing-address experimental-distributed-tracing-service-name
    experimental-distributed-tracing-instance-id experimental-distributed-tracing-sampling-rate
    experimental-downgrade-check-time~ experimental-memory-mlock!
    experimental-txn-mode-write-with-shared-buffer!
    experimental-bootstrap-defrag-threshold-megabytes experimental-snapshot-catchup-entries^`,
  ],
  [
    5,
    Number.POSITIVE_INFINITY,
    `socket-reuse-port!^ socket-reuse-address!^ raft-read-timeout~^ raft-write-timeout~^
    self-signed-cert-validity backend-bbolt-freelist-type v2-deprecation enable-log-rotation!
    log-rotation-config-json`,
  ],
  [6, 6, 'experimental-warning-unary-request-duration~'],
  [
    6,
    Number.POSITIVE_INFINITY,
    `feature-gates log-format enable-distributed-tracing! distributed-tracing-address
    distributed-tracing-service-name distributed-tracing-instance-id
    distributed-tracing-sampling-rate corrupt-check-time~ compact-hash-check-time~
    compaction-batch-limit compaction-sleep-interval~ watch-progress-notify-interval~
    downgrade-check-time~ warning-apply-duration~ warning-unary-request-duration~ memory-mlock!
    bootstrap-defrag-threshold-megabytes max-learners snapshot-catchup-entries
    peer-skip-client-san-verification!^ discovery-endpoints^ discovery-token^
    discovery-dial-timeout~^ discovery-request-timeout~^ discovery-keepalive-time~^
    discovery-keepalive-timeout~^ discovery-insecure-transport!^
    discovery-insecure-skip-tls-verify!^ discovery-cert^ discovery-key^ discovery-cacert^
    discovery-user^ discovery-password^`,
  ],
];

/** Returns 5 for `3.5.16`. */
export function minorNumber(version: string): number {
  return Number(version.split('.')[1]);
}

/** Returns the flags that any patch of this version's minor has, or of all versions for null. */
export function knownFlags(version: string | null): ReadonlyMap<string, KnownFlag> {
  const minor = version === null ? null : minorNumber(version);
  const words = flagsByMinors
    .filter(([first, last]) => minor === null || (first <= minor && minor <= last))
    .flatMap(([, , flags]) => flags.split(/\s+/));
  return new Map(
    words.map((word) => {
      const type = word.includes('!') ? 'switch' : word.includes('~') ? 'duration' : 'other';
      return [word.replace(/[!~^]+$/, ''), { type, isFileKey: !word.includes('^') }];
    }),
  );
}

/** The etcd binary whose rules apply. */
export interface EtcdBuild {
  /** Null while it is unknown. The flags of all versions are then accepted. */
  readonly version: string | null;
  /**
   * Checks whether the binary contains this text. Patch releases add flags and file keys, and a
   * binary contains the name of each one that it knows.
   */
  readonly contains: (text: string) => boolean;
}

/** A configuration as the flags that have the same effect, by name. Switches are true or false. */
export interface GivenFlags {
  readonly flags: ReadonlyMap<string, string>;
  /** The flags, variables and file keys that are set, but that this etcd does not read. */
  readonly ignored: readonly string[];
}
