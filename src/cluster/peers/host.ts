import type { UngossipedEtcd } from '../shared/resources.ts';

/** The etcds of other clusters, by client URL, that a node without a cluster has found (S7). */
export interface UngossipedEtcdStore {
  read(): Promise<ReadonlyMap<string, UngossipedEtcd>>;
  /** Durable when it returns. */
  write(etcds: ReadonlyMap<string, UngossipedEtcd>): Promise<void>;
}

/** What the node remembers about its peers across restarts. */
export interface PeersHost {
  readonly ungossipedEtcds: UngossipedEtcdStore;
}
