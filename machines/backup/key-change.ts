import { type EncryptedEntry, isListedAsEncrypted } from './encryption.ts';
import { snapshotsOf } from './graph/graph.ts';
import { lineagesLeadingTo } from './graph/succession.ts';
import type { SnapshotEntry } from './snapshot-entry.ts';
import { takenAtMs } from './snapshot-order.ts';

/** An operator's confirmation that e2d no longer needs an encryption key. */
export interface RetiredKey {
  readonly keyId: string;
  /** The time of the key's last snapshot. If the key is used again, it counts again. */
  readonly upToMs: number;
}

export interface KeyListing {
  readonly entries: readonly SnapshotEntry[];
  readonly retiredKeys?: readonly RetiredKey[];
}

/** The fact is in the object's name, so a listing is enough. */
export function nameOfRetiredKey({ keyId, upToMs }: RetiredKey): string {
  return `e2d.retired-key-${keyId}-${upToMs}.json`;
}

export function parseRetiredKeyName(name: string): RetiredKey | null {
  const [, keyId, time] = /^e2d\.retired-key-(\w+)-(\d{1,15})\.json$/.exec(name) ?? [];
  return keyId === undefined ? null : { keyId, upToMs: Number(time) };
}

/** Returns the snapshots whose key is neither among `keyIds` nor retired. */
export function snapshotsWithoutKey(
  { entries, retiredKeys = [] }: KeyListing,
  keyIds: readonly string[],
): readonly EncryptedEntry[] {
  return entries.filter(isListedAsEncrypted).filter((entry) => {
    const needed = entry.record.encryptionKeyId;
    const retires = ({ keyId, upToMs }: RetiredKey) =>
      keyId === needed && takenAtMs(entry) <= upToMs;
    return !keyIds.includes(needed) && !retiredKeys.some(retires);
  });
}

/**
 * S34: returns the keys that a lineage lacks for its own backup, or for the one that it found.
 * What an unrelated cluster has stored since then does not count.
 */
export function missingKeyIds(
  listing: KeyListing,
  lineage: string,
  keyIds: readonly string[],
): readonly string[] {
  const closed = snapshotsWithoutKey(listing, keyIds);
  if (closed.length === 0) return [];
  const own = new Set(lineagesLeadingTo(listing.entries, lineage).map(({ name }) => name));
  const first = snapshotsOf(listing.entries, lineage).at(-1);
  const sinceMs = first ? (first.record.lineageSinceMs ?? takenAtMs(first)) : Infinity;
  const found = closed.filter(
    (entry) => own.has(entry.record.lineage) || takenAtMs(entry) <= sinceMs,
  );
  return [...new Set(found.map(({ record }) => record.encryptionKeyId))].sort();
}

/**
 * S34: returns the last backup of each replaced key that is missing, with the reason to keep it.
 * It shows the change, and may be all that the operator's copy of the key opens.
 */
export function lastBeforeKeyChange(
  listing: KeyListing,
  request: {
    readonly lineage: string;
    readonly keyIds: readonly string[];
    /** The IDs of the snapshots that have a change log. */
    readonly chained: ReadonlySet<string>;
  },
): ReadonlyMap<string, string> {
  const { lineage, keyIds, chained } = request;
  const kept = new Map<string, string>();
  const current = snapshotsOf(listing.entries, lineage)[0]?.record.encryptionKeyId;
  if (!current) return kept;
  const closed = snapshotsWithoutKey(listing, [current, ...keyIds]);
  for (const keyId of new Set(closed.map(({ record }) => record.encryptionKeyId))) {
    const ofKey = closed.filter(({ record }) => record.encryptionKeyId === keyId);
    const reason = `Last backup with key ${keyId}, which is neither configured nor retired (S34).`;
    for (const entry of [ofKey[0], ofKey.find(({ id }) => chained.has(id))])
      if (entry) kept.set(entry.id, reason);
  }
  return kept;
}
