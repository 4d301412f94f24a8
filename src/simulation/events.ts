import type { BootstrapPlan, RestoreOrder } from '../../machines/facts.ts';
import type { ClientEndpoint } from '../../machines/kubernetes-facts.ts';
import type { Keyspace } from './etcd/keyspace.ts';

/** An event of a restore or of the snapshot store, as told to those who watch the whole world. */
export type WorldEvent =
  /** A coordinator chose the snapshot to restore. */
  | {
      readonly kind: 'chosen';
      readonly machine: string;
      readonly snapshotId: string;
      readonly keyspace: Keyspace;
      readonly order: RestoreOrder | null;
      /** The keys of the segments that the store showed when the choice began. */
      readonly shown?: readonly string[];
    }
  /** The data in the data dir is about to make way for restored data. */
  | { readonly kind: 'makingWay'; readonly machine: string; readonly plan: BootstrapPlan }
  | {
      readonly kind: 'installed';
      readonly machine: string;
      readonly plan: BootstrapPlan;
    }
  | {
      readonly kind: 'objectCreated' | 'objectRemoved';
      readonly key: string;
      /** The lineage of the cluster that e2d acts for. */
      readonly lineage: string;
    }
  /** Kubernetes was told where clients find the members. */
  | {
      readonly kind: 'endpointsPublished';
      readonly machine: string;
      readonly endpoints: readonly ClientEndpoint[];
    }
  | { readonly kind: 'ordered'; readonly machine: string; readonly order: RestoreOrder };
