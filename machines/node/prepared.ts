import type { StoreFact } from '../backup/snapshot-facts.ts';
import type { OwnData } from '../disk-facts.ts';
import type { Identity, Peer, Unheard } from '../facts.ts';
import type { FailedSettings } from '../rolling-restart/fallback.ts';
import type { ShutdownCheck } from '../shutdown/facts.ts';
import type { TlsListing } from '../tls-migration/listing.ts';

/** The facts that are read from the machine before anything is decided. */
export interface Prepared {
  readonly identity: Identity;
  readonly data: OwnData;
  /** As in `HostSurvey`. */
  readonly occupied?: string;
  readonly adoptedPid: number | null;
  /** The nodes that were met meanwhile; absent in event logs of earlier versions. */
  readonly peers?: readonly Peer[];
  /** As in the event `gossip.changed`. */
  readonly unheard?: Unheard;
  readonly undiscovered?: readonly string[];
  /** Absent where no etcd was adopted, or where its flags are the current ones. */
  readonly outdatedFlags?: string;
  /** The mark of the shared settings that the adopted etcd was started with; absent for none. */
  readonly startedWith?: string;
  /** Present if the adopted etcd was started as a fallback. */
  readonly fallback?: FailedSettings;
  readonly tlsListing?: TlsListing;
  readonly store: StoreFact;
  /** Pending for a member that has a backup store (S29). */
  readonly shutdownCheck?: ShutdownCheck;
  readonly etcdVersion: string;
  /** The version of the etcd that last ran on the data here; null where it is not known. */
  readonly lastEtcdVersion: string | null;
}
