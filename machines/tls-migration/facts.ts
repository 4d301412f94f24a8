import type { TlsListing } from './listing.ts';

export interface TlsMigrationFacts {
  /** The state of the migration to TLS, as stored in the state directory for the next start. */
  readonly tlsListing: TlsListing | null;
}
