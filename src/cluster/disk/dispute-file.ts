import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { z } from 'zod';
import { readSmallFile } from '../../adapters/etcd/data-dir/small-file.ts';
import { writeFileAtomically } from '../../base/files/atomic-file.ts';
import type { DisputeStore } from './host.ts';

const disputeSchema = z.object({ copies: z.array(z.string()) });

/**
 * Stores a dispute in the state dir: this member's data differs from another's, and it is unknown
 * which is right. An unreadable file still counts as a dispute.
 */
export function disputeFile(stateDir: string): DisputeStore {
  const path = join(stateDir, 'dispute.json');
  return {
    read: async () => {
      try {
        return disputeSchema.parse(JSON.parse(await readSmallFile(path))).copies;
      } catch (error) {
        return (error as NodeJS.ErrnoException).code === 'ENOENT' ? null : [];
      }
    },
    write: (copies) =>
      copies === null
        ? rm(path, { force: true })
        : writeFileAtomically(path, `${JSON.stringify({ copies })}\n`),
  };
}
