import type { Etcd3 } from 'etcd3';
import { expect } from 'vitest';
import type { StoredRevision } from '../../../../../machines/backup/change-log-segments.ts';

/** Returns the keys that exist after these revisions, each with its etcd metadata. */
function stateAfter(revisions: readonly StoredRevision[]) {
  const state = new Map<string, object>();
  for (const { revision, events } of revisions) {
    for (const event of events) {
      const name = Buffer.from(event.key).toString();
      if (event.kind === 'delete') state.delete(name);
      else {
        const { createRevision, version, value, leaseId = '0' } = event;
        const size = value.length;
        state.set(name, { revision, createRevision, version, size, leaseId });
      }
    }
  }
  return state;
}

/** Checks that the stored changes give exactly the keys that etcd has under the prefix. */
export async function expectChangesLeadTo(
  stored: readonly StoredRevision[],
  client: Etcd3,
  prefix = '',
): Promise<void> {
  const { kvs } = await client.getAll().prefix(prefix).exec();
  const live = kvs.map((pair) => [
    pair.key.toString(),
    {
      revision: Number(pair.mod_revision),
      createRevision: Number(pair.create_revision),
      version: Number(pair.version),
      size: pair.value.length,
      leaseId: pair.lease,
    },
  ]);
  const replayed = [...stateAfter(stored)].filter(([name]) => name.startsWith(prefix));
  expect(replayed.sort()).toEqual(live.sort());
}
