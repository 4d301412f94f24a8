import { createHmac } from 'node:crypto';
import type { SnapshotEntry } from '../../../../machines/backup/snapshot-entry.ts';
import { isE2dEntry, takenAtMs } from '../../../../machines/backup/snapshot-order.ts';
import { createMarker } from '../../../adapters/object-stores/create-marker.ts';
import type { Bounds, ObjectStore } from '../../../adapters/object-stores/object-store.ts';
import type { SnapshotKey } from '../formats/snapshot-key.ts';

/** S34, S38, S40: these markers end a dispute or a loss, judge a member or retire a key. */
const markerPattern = /^(e2d\.(?:verdicts\/|retired-key-).*?)(?:\.hmac-[0-9a-f]{32})?$/;

export interface Signer extends Bounds {
  readonly keys: readonly SnapshotKey[];
}

/** Writes one object for each key, because the nodes' keys differ during a rotation. */
export async function createSignedMarker(
  objects: ObjectStore,
  name: string,
  { keys, signal }: Signer,
): Promise<void> {
  const names = keys.length === 0 ? [name] : keys.map((key) => signed(name, key));
  for (const one of names) await createMarker(objects, one, { signal });
}

/** Returns the names of the markers that one of `keys` has signed. Without keys, all count. */
export function trustedMarkers(
  objects: readonly { readonly key: string }[],
  keys: readonly SnapshotKey[],
): readonly string[] {
  const names = objects.flatMap((object) => {
    const [, name] = markerPattern.exec(object.key) ?? [];
    if (name === undefined) return [];
    return keys.length === 0 || keys.some((key) => signed(name, key) === object.key) ? name : [];
  });
  return [...new Set(names)];
}

/** Whoever encrypts the newest snapshot signs its markers, so a reader with that key can insist. */
export function opensNewest(keys: readonly SnapshotKey[], entries: readonly SnapshotEntry[]) {
  if (keys.length === 0) return false;
  const [newest] = entries.filter(isE2dEntry).toSorted((a, b) => takenAtMs(b) - takenAtMs(a));
  return keys.some(({ id }) => id === newest?.record.encryptionKeyId);
}

function signed(name: string, key: SnapshotKey): string {
  return `${name}.hmac-${signatureOf(name, key)}`;
}

export function signatureOf(text: string, key: SnapshotKey): string {
  // The backup key itself authenticates content, so signatures use a derived one.
  const derived = createHmac('sha256', key.bytes).update('e2d markers').digest();
  return createHmac('sha256', derived).update(text).digest('hex').slice(0, 32);
}
