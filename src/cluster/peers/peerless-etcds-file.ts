import { join } from 'node:path';
import { z } from 'zod';
import { readSmallFile } from '../../adapters/etcd/data-dir/small-file.ts';
import { writeFileAtomically } from '../../base/files/atomic-file.ts';
import type { UngossipedEtcdStore } from './host.ts';

const etcdsSchema = z.array(
  z.tuple([z.string(), z.object({ clusterId: z.string().min(1).nullable() })]),
);

/**
 * Stores etcds without gossip in the state dir. A missing or unreadable file counts as empty,
 * because a member with data must start anyway.
 */
export function ungossipedEtcdFile(stateDir: string): UngossipedEtcdStore {
  const path = join(stateDir, 'unheard.json');
  return {
    read: async () => {
      try {
        return new Map(etcdsSchema.parse(JSON.parse(await readSmallFile(path))));
      } catch {
        return new Map();
      }
    },
    write: (etcds) => writeFileAtomically(path, `${JSON.stringify([...etcds])}\n`),
  };
}
