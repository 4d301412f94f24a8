import type { StoredRevision } from '../../../../machines/backup/change-log-segments.ts';
import { damageMark } from '../etcd/damage.ts';
import { type Keyspace, withHash } from '../etcd/keyspace.ts';
import { writeName } from '../etcd/writes.ts';

const defaultLeaseSeconds = 60;

/** Replays the changes that a keyspace lacks. The keyspace may be newer than its record says. */
export function applyChanges(base: Keyspace, changes: readonly StoredRevision[]): Keyspace {
  const [keys, leases] = [new Map(base.keys), new Map(base.leases)];
  for (const { id, grantedSeconds } of changes.flatMap((change) => change.leases)) {
    leases.set(id, grantedSeconds ?? defaultLeaseSeconds);
  }
  const missingChanges = changes.filter(({ revision }) => revision > base.revision);
  for (const { revision: modRevision, events } of missingChanges) {
    for (const event of events) {
      const key = textOf(event.key);
      if (event.kind === 'delete') keys.delete(key);
      else {
        const { value, createRevision, version, leaseId = null } = event;
        keys.set(key, { value: textOf(value), createRevision, modRevision, version, leaseId });
      }
    }
  }
  const revision = missingChanges.at(-1)?.revision ?? base.revision;
  const writes = [...base.writes, ...writesOf(missingChanges)];
  // Two copies of a segment may list different leases, so the hash leaves them out.
  const replayed =
    missingChanges.length === 0
      ? base
      : withHash({ ...base, revision, keys: [...keys], leases: [], writes });
  return { ...replayed, leases: [...leases] };
}

/** Returns the writes among these changes, as the client made them and `writeName` names them. */
export function writesOf(changes: readonly StoredRevision[]): readonly string[] {
  return changes
    .flatMap(({ events }) => events)
    .flatMap((one) =>
      one.kind === 'put'
        ? writeName(textOf(one.key), textOf(one.value).replace(damageMark, ''))
        : [],
    );
}

function textOf(bytes: Uint8Array): string {
  return Buffer.from(bytes).toString();
}
