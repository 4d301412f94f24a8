import type { BootstrapPlan, OperatorRestoreRequest } from '../../../machines/facts.ts';
import type { ClientEndpoint } from '../../../machines/k8s-endpoints/facts.ts';
import type { RevisionRange } from '../../../machines/recovery/rank-sources.ts';
import type { Keyspace } from './etcd/keyspace.ts';
import type { StoreChange } from './store/simulated-store.ts';

/**
 * The revisions that a confirmation says will be lost; null if it names none. The range ends at
 * infinity if the confirmation warns that an unknown amount is lost.
 */
export type StatedLoss = RevisionRange | null;

/** A restore or backup store event, reported to the watchers of the world. */
export type WorldEvent =
  /** A coordinator chose the snapshot to restore. */
  | {
      readonly kind: 'chosen';
      readonly machine: string;
      readonly snapshotId: string;
      readonly keyspace: Keyspace;
      /** The operator's request. */
      readonly order: OperatorRestoreRequest | null;
      /** The keys that the backup store listed when the choice started. */
      readonly shown?: readonly string[];
    }
  /** The data in the data directory is about to be replaced by restored data. */
  | { readonly kind: 'makingWay'; readonly machine: string; readonly plan: BootstrapPlan }
  /** The restored data was moved into the data directory. */
  | {
      readonly kind: 'installed';
      readonly machine: string;
      readonly plan: BootstrapPlan;
    }
  | StoreChange
  /** The members' client endpoints were published to Kubernetes. */
  | {
      readonly kind: 'endpointsPublished';
      readonly machine: string;
      readonly endpoints: readonly ClientEndpoint[];
    }
  /** e2d completed its launch hook, or let AWS terminate its instance, or a hook timed out. */
  | {
      readonly kind: 'launchCompleted' | 'instanceReleased' | 'hookTimedOut';
      readonly machine: string;
    }
  /** The faults are over, and the operator starts to repair the cluster. */
  | { readonly kind: 'operatorArrived' }
  /** The operator accepted the loss that a command announced. */
  | { readonly kind: 'confirmed'; readonly loss: StatedLoss }
  /** An operator submitted a restore request on this machine. */
  | { readonly kind: 'ordered'; readonly machine: string; readonly order: OperatorRestoreRequest };
