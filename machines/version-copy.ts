/** Marks a snapshot as a copy of a cluster's keys for another etcd version. */
export interface VersionCopy {
  readonly etcdVersion: string;
  /**
   * The source cluster's last revision. If it has written more since, the copy does not replace it.
   */
  readonly ofRevision: number;
}
