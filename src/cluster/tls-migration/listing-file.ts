import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { z } from 'zod';
import type { TlsListing } from '../../../machines/tls-migration/listing.ts';
import { readSmallFile } from '../../adapters/etcd/data-dir/small-file.ts';
import { writeFileAtomically } from '../../base/files/atomic-file.ts';

const listingSchema = z.object({
  /** This member's peer URLs in the member list. */
  ownPeerUrls: z.array(z.string()),
  /** The other members. `standing` is how far each one has got in the migration. */
  others: z.array(
    z.object({
      name: z.string(),
      standing: z.enum(['plain', 'prepared', 'switched', 'done']),
      clientUrls: z.array(z.string()).exactOptional(),
    }),
  ),
});

/**
 * Reads the migration's progress. Returns null if the file is missing or unreadable, and the node
 * must then be prepared again.
 */
export async function readTlsListing(stateDir: string): Promise<TlsListing | null> {
  try {
    const text = await readSmallFile(pathIn(stateDir));
    return listingSchema.parse(JSON.parse(text));
  } catch {
    return null;
  }
}

export async function writeTlsListing(stateDir: string, listing: TlsListing | null): Promise<void> {
  const path = pathIn(stateDir);
  if (listing === null) await rm(path, { force: true });
  else await writeFileAtomically(path, `${JSON.stringify(listing)}\n`);
}

function pathIn(stateDir: string): string {
  return join(stateDir, 'tls-migration.json');
}
