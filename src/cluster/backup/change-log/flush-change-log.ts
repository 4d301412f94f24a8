import type { RestorePlan } from '../../../../machines/backup/planner/types.ts';
import { type E2dEntry, isE2dEntry } from '../../../../machines/backup/snapshot-order.ts';
import type { EtcdEndpoint } from '../../../adapters/etcd/client/endpoint.ts';
import { flushKey } from '../../../adapters/etcd/e2d-keys/keys.ts';
import type { Bounds } from '../../../adapters/object-stores/object-store.ts';
import type { Timers } from '../../../base/clock/clock.ts';
import { pause } from '../../../base/clock/pause.ts';
import { storedDigestAt } from '../digests/proof-reader.ts';
import { anyEtcdVersion, BackupReader } from '../listing/backup-reader.ts';
import type { Listing } from '../listing/read-catalogue.ts';
import type { StoreView } from '../open-snapshots.ts';

const pollMs = 150;

interface FlushRequest extends Bounds {
  readonly lineage: string;
  readonly endpoint: Pick<EtcdEndpoint, 'put' | 'transact'>;
  /** A random value. Another history can have the same revision, but not this write. */
  readonly token: string;
  readonly clock: Timers;
}

export interface FlushedLog {
  /** The snapshot whose change log has the write. */
  readonly base: E2dEntry;
  readonly listing: Listing;
}

/**
 * Writes a key that makes the backup's writer upload at once, whichever node that is. Resolves once
 * a restore of `latest` would replay that write and has etcd's digest for it (S26, S35), or to null
 * if waiting will not help. `signal` must have a deadline, because there may be no writer.
 */
export async function flushChangeLog(
  store: StoreView,
  { lineage, endpoint, token, clock, signal }: FlushRequest,
): Promise<FlushedLog | null> {
  const revision = Number(await endpoint.put(flushKey, token, { signal }));
  const success = [{ kind: 'delete', key: flushKey }] as const;
  await endpoint.transact({ conditions: [], success }, { signal });
  const requester = { lineages: [lineage], isLineageCertain: true, etcdVersion: anyEtcdVersion };
  for (;;) {
    await pause(pollMs, clock, signal);
    const backup = await BackupReader.open(store, { signal });
    const plan = await backup.plan({ kind: 'latest' }, requester);
    if (plan.kind === 'refusal' && plan.reason === 'unverified') continue;
    if (plan.kind === 'refusal' || !isUndisputed(plan)) return null;
    if ((plan.revision ?? plan.entry.record.revision) < revision) continue;
    const range = plan.ranges.find(({ first, last }) => first <= revision && revision <= last);
    const base = backup.listing.entries.find(({ id }) => id === range?.snapshotId);
    if (range === undefined || base === undefined || !isE2dEntry(base)) return null;
    const source = { objects: store.catalogue.store.objects, keys: store.keys, signal };
    const digest = await storedDigestAt(await backup.logOf(base), range.chain, revision, source);
    if (digest === null) continue;
    const changes = backup.changes([{ ...range, first: revision, last: revision }]);
    let isOwnWrite = false;
    for await (const { events } of changes)
      isOwnWrite ||= events.some((one) => one.kind === 'put' && hasValue(one, token));
    return isOwnWrite ? { base, listing: backup.listing } : null;
  }
}

function isUndisputed(plan: RestorePlan): plan is RestorePlan & { readonly entry: E2dEntry } {
  return isE2dEntry(plan.entry) && plan.skipped.length === 0 && plan.branch === undefined;
}

function hasValue({ value }: { readonly value: Uint8Array }, token: string): boolean {
  return Buffer.from(token).equals(value);
}
