import type { ClusterRecord, Member, PinnedSnapshot } from '../../../machines/facts.ts';
import type { ClusterAffiliation } from '../../../machines/lifecycle/foreign-nodes.ts';
import type {
  ClusterVersions,
  VersionConflict,
} from '../../../machines/versions/version-conflicts.ts';
import type { EtcdEndpoint } from '../../adapters/etcd/client/endpoint.ts';
import type { NodeProcesses } from '../../adapters/etcd/process/node-processes.ts';
import type { DiskHost } from '../disk/host.ts';
import type { NodeResources } from '../shared/resources.ts';

/** What the membership lock needs to know about this machine. */
export interface LockHost {
  /** Absent on a host that cannot prove that an earlier e2d has exited. */
  readonly processes?: NodeProcesses;
}

/** What a node checks about its own etcd before it joins (S23). */
export interface JoinHost {
  /**
   * Returns why this host's etcd cannot join such a cluster, or null. Unless the operator chose an
   * etcd, it first switches to one with the cluster's minor version.
   */
  fitEtcd(cluster: ClusterVersions, signal: AbortSignal): Promise<VersionConflict | null>;
  /** Tells whether the selected etcd is a download that no built-in checksum has verified. */
  hasUnknownEtcd?(): boolean;
}

/** What follows on this machine when the cluster record is first written. */
export interface RecordHost {
  /** Records the result of a restore, once the restored cluster runs and has this record. */
  concludeRestore(
    record: ClusterRecord,
    restored: PinnedSnapshot,
    etcd: EtcdEndpoint,
  ): Promise<void>;
}

/** S38: what the backup has found out about the members. */
interface DamageHost {
  readonly snapshots: {
    damagedAmong(members: readonly Member[], cluster: ClusterAffiliation): readonly Member[];
  } | null;
}

export type MembershipResources = NodeResources<
  LockHost & JoinHost & RecordHost & DiskHost & DamageHost
>;
