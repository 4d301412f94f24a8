import { effect } from '../runtime/declare.ts';
import type { TlsListing } from './listing.ts';

interface StoredListing {
  /** Null if no migration is in progress. */
  readonly tlsListing: TlsListing | null;
}

export const tlsMigrationActors = {
  rememberListing: effect<StoredListing, StoredListing>(
    'Saves the URL schemes under which this member is listed, for the next start.',
  ),
};
