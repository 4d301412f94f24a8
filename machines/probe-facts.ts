import type { ClusterOrders } from './cluster-orders.ts';
import type { ClusterRecord, Fault, MemberStatus } from './facts.ts';
import type { DataVerdict } from './membership/judge-data.ts';
import type { SeenPause } from './pause-facts.ts';

/** One probe of the node's own etcd. A field that failed holds its fault. */
export interface OwnProbe {
  readonly status: MemberStatus | Fault;
  readonly linearizable: 'ok' | Fault;
  readonly serializable: 'ok' | Fault;
  readonly alarms: readonly string[];
  /** Absent while the cluster is not paused, and where the read through quorum failed. */
  readonly pause?: SeenPause;
  /** As the cluster's record says; absent where there is none, or it could not be read. */
  readonly size?: RecordedOrders;
  /** etcd does not let this e2d read whether there is one. */
  readonly pauseIsHidden?: true;
  /** For long, no new snapshot has come into the store, though the cluster has written on. */
  readonly snapshotsAreMissed?: true;
  /** When the latest time of the schedule of snapshots had come; absent for none. */
  readonly scheduledAtMs?: number;
  /** Whose data differs; absent while no alarm says that some does, and until it was compared. */
  readonly dataVerdict?: DataVerdict;
  /** The free space on the disk of the data directory, rounded down. Absent if unknown. */
  readonly diskFreeBytes?: number;
  /** Where this node is in its cloud, if the cloud says so only after the start of e2d. */
  readonly place?: CloudPlace;
}

/** The orders in a cluster's record, and the lineage that this is the record of. */
export type RecordedOrders = ClusterOrders & Pick<ClusterRecord, 'lineage'>;

/** What a cloud says of one of its machines. */
export interface CloudPlace {
  /** The id of the machine, by which the cloud can say later that it is gone for good. */
  readonly machine?: string;
  /** The cloud is asked for that id, and has yet to tell it. */
  readonly machineIsUnknown?: true;
  /** The zone that it is in: machines of one may fail together. */
  readonly zone?: string;
}
