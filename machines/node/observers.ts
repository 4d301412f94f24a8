import type { Seeker } from '../lifecycle/choose-cluster.ts';
import type { Reason } from './effects.ts';

/** The streams of facts the chart listens to, each while a state lasts. */
export interface NodeObservers {
  observePeers: null;
  observeLoop: null;
  /** Polls this node's disks (S1). Data that etcd has rejected is also read in full, once. */
  surveyHost: { readonly isRejected: true } | null;
  surveyCluster: Seeker;
  /** As `surveyCluster`, but now and then: our cluster may have been rebuilt without us (S15). */
  surveySuccessor: Seeker;
  /**
   * Asks the nodes of a cluster that was restored from ours, although ours has quorum (S15), and
   * our own members.
   */
  surveyRivals: { readonly seeker: Seeker; readonly clientUrls: readonly string[] };
  /** Nothing is read where `isNeeded` is false: whoever has data does not ask the store (S9). */
  observeStore: { readonly isNeeded: boolean; readonly lineages: readonly string[] };
  /** Watches all keys of our etcd from a full snapshot on, and writes what comes to disk. */
  followChanges: { readonly snapshotId: string };
  /** Claims the shutdown record for a returning member (S29). */
  claimShutdown: { readonly lineage: string; readonly memberId: string; readonly reason: Reason };
  observeCertificates: null;
  /** The control files of the store, beside what a cluster of this lineage says itself. */
  observeControl: { readonly lineage: string };
  observeEtcd: null;
  observeMembers: null;
  /** `pid` is 0 where no etcd runs. */
  watchEtcd: { readonly pid: number };
}
