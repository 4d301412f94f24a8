import type { TlsListing } from '../../../machines/tls-migration/listing.ts';

/** Where the node keeps the progress of its migration to or from TLS. */
export interface TlsMigrationHost {
  /** Reads the progress of the migration to TLS from the state dir; null when there is none. */
  readTlsListing(): Promise<TlsListing | null>;
  /** Stores the progress of the migration to TLS. Null removes it. */
  writeTlsListing(listing: TlsListing | null): Promise<void>;
}
