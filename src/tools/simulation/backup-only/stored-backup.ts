import type { RestorePlan } from '../../../../machines/backup/planner/types.ts';
import {
  anyEtcdVersion,
  BackupReader,
  type RestoreRequester,
} from '../../../cluster/backup/listing/backup-reader.ts';
import { dataKey } from '../../../cluster/backup/listing/layout.ts';
import { Catalogue } from '../../../cluster/backup/listing/read-catalogue.ts';
import type { Keyspace } from '../etcd/keyspace.ts';
import type { StoreProcess } from '../machine.ts';
import { ProcessTime } from '../process-time.ts';
import { SeededRandom } from '../seeded-random.ts';
import { replayPlan } from '../store/replay-plan.ts';
import { SimulatedStore } from '../store/simulated-store.ts';
import { StoreAccess } from '../store/store-access.ts';
import type { BackupWorld } from './world.ts';

/** Returns the requester of a command, with or without `--lineage`. */
export function requesterOf(lineage: string | null): RestoreRequester {
  const named =
    lineage === null ? { lineages: [] } : { lineages: [lineage], isLineageCertain: true };
  return { ...named, etcdVersion: anyEtcdVersion };
}

/** Opens the backup store as a command would, but without faults, and while time stands still. */
export function openBackup(world: BackupWorld): Promise<BackupReader> {
  const copy = new SimulatedStore({ passed: async () => undefined, onChange: () => undefined });
  for (const [key, body] of world.store.objects) copy.put(key, body);
  const idle = { identity: null, knownStore: null, disk: { full: false } };
  const command: StoreProcess = {
    machine: { ...idle, address: 'operator', random: new SeededRandom(0), world },
    time: new ProcessTime(world.time),
    reach: (action) => action(),
  };
  const catalogue = new Catalogue(new StoreAccess(command, copy));
  return BackupReader.open({ catalogue, keys: [] }, new AbortController());
}

/** Replays a plan. Returns null if the snapshot is past the point, which a real restore refuses. */
export async function restore(
  plan: RestorePlan,
  backup: BackupReader,
  { store }: BackupWorld,
): Promise<Keyspace | null> {
  const { entry, revision, isPinned } = plan;
  const data = store.objects.get(dataKey(entry.id));
  if (data?.kind !== 'data') throw new Error(`The plan names ${entry.id}, which has no data.`);
  if (isPinned && revision !== null && data.keyspace.revision > revision) return null;
  // The list of all writes is only needed for managed nodes, and is slow to hash.
  return replayPlan(plan, { ...data.keyspace, writes: [] }, backup);
}
