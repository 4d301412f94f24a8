import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { z } from 'zod';
import { writeFileAtomically } from '../etcd/data-dir/atomic-file.ts';
import { readSmallFile } from '../etcd/data-dir/small-file.ts';
import type { DisputeMemory } from '../runtime/host.ts';

const disputeSchema = z.object({ copies: z.array(z.string()) });

/** The memory of a real host, in the state dir. A file that cannot be read still tells of one. */
export function disputeFile(stateDir: string): DisputeMemory {
  const path = join(stateDir, 'dispute.json');
  return {
    read: async () => {
      try {
        return disputeSchema.parse(JSON.parse(await readSmallFile(path))).copies;
      } catch (problem) {
        return (problem as NodeJS.ErrnoException).code === 'ENOENT' ? null : [];
      }
    },
    write: (copies) =>
      copies === null
        ? rm(path, { force: true })
        : writeFileAtomically(path, `${JSON.stringify({ copies })}\n`),
  };
}
