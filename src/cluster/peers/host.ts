import type { UngossipedEtcd } from '../shared/resources.ts';

/** The etcds of other clusters, by client URL, that a node without a cluster has found (S7). */
export interface UngossipedEtcdStore {
  read(): Promise<ReadonlyMap<string, UngossipedEtcd>>;
  /** Durable when it returns. */
  write(etcds: ReadonlyMap<string, UngossipedEtcd>): Promise<void>;
}

/** S33: to which cluster of a split this node's cluster leaves the clients. */
export interface SplitChoiceStore {
  read(ownId: string): Promise<string | null>;
  /** Stores a change in the background. Null means that this cluster does not yield. */
  keep(ownId: string, readyId: string | null): void;
}

/** What the node remembers about its peers across restarts. */
export interface PeersHost {
  readonly ungossipedEtcds: UngossipedEtcdStore;
  readonly splitChoice?: SplitChoiceStore;
}
