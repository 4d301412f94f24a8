/** Why an etcd process exited, derived from its exit status and its log. */
export interface EtcdExitReason {
  readonly kind: EtcdExitKind;
  /** A message for the operator that says what happened and what it means. */
  readonly sentence: string;
  /** The operating system refused to read the data, which may be temporary. */
  readonly mayPass?: true;
}

export type EtcdExitKind =
  /** etcd exited for an unknown reason. It is restarted with back-off. */
  | 'crashed'
  /** etcd was killed by a signal other than a graceful stop. It is restarted. */
  | 'killed'
  /** etcd shut down gracefully on request. */
  | 'stopped'
  /** Disk space, the address or the peers may come back, so these are retried slowly. */
  | 'disk-full'
  | 'port-taken'
  | 'peers-unreachable'
  /** These persist until an operator changes something. */
  | 'bad-flags'
  | 'data-dir-permissions'
  | 'corrupt-data'
  /** The data differs from another member's. e2d's own comparison decides which is wrong. */
  | 'disputed-data'
  | 'newer-data'
  | 'removed-from-cluster'
  | 'member-mismatch';
