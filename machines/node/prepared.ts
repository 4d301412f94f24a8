import type { StoreFact } from '../backup/snapshot-facts.ts';
import type { OwnData } from '../disk-facts.ts';
import type { EtcdWithoutGossip, Identity, Peer } from '../facts.ts';
import type { FailedSettings } from '../rolling-restart/fallback.ts';
import type { ShutdownCheck } from '../shutdown/facts.ts';
import type { TlsListing } from '../tls-migration/listing.ts';

/** The facts that are read from the machine before anything is decided. */
export interface Prepared {
  readonly identity: Identity;
  readonly data: OwnData;
  /** As in `HostCheck`. */
  readonly occupied?: string;
  /** As in `OwnProbe`. */
  readonly databaseBytes?: number;
  readonly adoptedPid: number | null;
  /** The peers found so far. Absent in event logs of earlier versions. */
  readonly peers?: readonly Peer[];
  /** The other cluster of a split, if it had the clients when this node last ran (S33). */
  readonly yieldedTo?: string;
  /** As in the event `gossip.changed`. */
  readonly unheard?: EtcdWithoutGossip;
  readonly undiscovered?: readonly string[];
  /** Absent if no etcd was adopted, or if its flags are current. */
  readonly outdatedFlags?: string;
  /** The hash of the cluster-wide settings that the adopted etcd was started with, if any. */
  readonly startedWith?: string;
  /** Present if the adopted etcd was started as a fallback. */
  readonly fallback?: FailedSettings;
  /** The members' URLs as last saved during a migration to TLS. */
  readonly tlsListing?: TlsListing;
  readonly store: StoreFact;
  /** Pending for a member that has a backup store (S29). */
  readonly shutdownCheck?: ShutdownCheck;
  readonly etcdVersion: string;
  /** The etcd version that last ran on this data, or null if it is unknown. */
  readonly lastEtcdVersion: string | null;
}
