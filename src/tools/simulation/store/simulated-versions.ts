import { corruptError } from '../../../base/errors/format-errors.ts';
import { dataKey } from '../../../cluster/backup/listing/layout.ts';
import type { ReadVersions } from '../../../cluster/backup-only/data-loss/read-versions.ts';
import { eventOf, KeyHistory } from '../etcd/key-history.ts';
import type { StoreProcess } from '../machine.ts';
import type { SimulatedStore } from './simulated-store.ts';
import { StoreAccess } from './store-access.ts';

/** A simulated snapshot has only the last version of each key, like a compacted one. */
export function simulatedVersionReader(
  e2dProcess: StoreProcess,
  store: SimulatedStore,
): ReadVersions {
  const access = new StoreAccess(e2dProcess, store);
  return async ({ id }, bounds, visit) => {
    const body = await access.read(dataKey(id), bounds);
    if (body.kind !== 'data' || body.damage !== null) throw corruptError('its hash differs');
    const { keys, revision } = body.keyspace;
    const history = new KeyHistory();
    history.restore(keys, revision);
    for (const change of history.keptAt(revision).changes) visit(change.revision, eventOf(change));
  };
}
