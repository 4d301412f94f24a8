import { type InspectedValue, ownersOf } from '../../../adapters/kubernetes/object-summary.ts';
import { resources } from '../../../adapters/kubernetes/resources.ts';
import { parseObjectKey } from '../../../adapters/kubernetes/storage-key.ts';
import { directoryOfKind } from '../../../adapters/kubernetes/type-names.ts';
import {
  containersOf,
  isShortLived,
  releaseOfRecord,
} from '../../../adapters/kubernetes/undo-rules.ts';
import { releaseOf } from '../../../adapters/kubernetes/value-content.ts';
import type { LiveOwners } from '../live-owners.ts';
import type { StoredValue } from '../stored-values.ts';
import type { Write } from './classify-writes.ts';
import type { KeyHistory } from './key-histories.ts';

/** Returns the given keys, and all deleted objects that went with one of them. */
export function withDependents(
  keys: Iterable<string>,
  histories: ReadonlyMap<string, KeyHistory>,
  root: string,
): Set<string> {
  const deleted = [...histories].filter(([, { digest, isMarked }]) => digest === null || isMarked);
  const byCause = new Map<string, string[]>();
  for (const [key, { before }] of deleted) {
    for (const cause of before === undefined ? [] : causesOf(key, before, root)) {
      if (!byCause.has(cause)) byCause.set(cause, []);
      byCause.get(cause)?.push(key);
    }
  }
  const found = new Set(keys);
  for (const key of found) {
    const {
      before,
      digest,
      isMarked,
      revisions = [],
      revivedAt = Infinity,
    } = histories.get(key) ?? {};
    if (before === undefined || (digest !== null && !isMarked)) continue;
    const causes = [key, before.object?.metadata.uid ?? key];
    for (const dependent of causes.flatMap((cause) => byCause.get(cause) ?? [])) {
      // What was deleted before the object, or after it had come back, did not go with it.
      const deletedAt = histories.get(dependent)?.revisions[0] ?? 0;
      if ((revisions[0] ?? 0) <= deletedAt && deletedAt < revivedAt) found.add(dependent);
    }
  }
  return found;
}

/**
 * Returns what Kubernetes deleted because of each edited object, and will not recreate with the same
 * content. That is what the object owned, also through others, and lost before its next edit.
 */
export async function effectsOfEdits(
  edited: readonly string[],
  histories: ReadonlyMap<string, KeyHistory>,
  { owners, root }: { readonly owners: LiveOwners; readonly root: string },
): Promise<ReadonlyMap<string, readonly string[]>> {
  const uidOf = (key: string) => histories.get(key)?.before?.object?.metadata.uid;
  const byUid = new Map([...histories.keys()].map((key) => [uidOf(key), key]));
  const editedKeys = new Set(edited);
  const effects = new Map<string, string[]>();
  for (const [key, history] of editedKeys.size > 0 ? histories : []) {
    const {
      before,
      edits,
      revisions: [deletedAt = 0],
    } = history;
    if (before === undefined || editedKeys.has(key)) continue;
    if (isShortLived(parseObjectKey(key, root)?.resource ?? '')) continue;
    // What a Pod or a Job owned from the start goes with that owner, whatever the edit.
    const ownerKinds = ownersOf(before).map(({ apiVersion = '', kind }) =>
      directoryOfKind(apiVersion, kind),
    );
    if (ownerKinds.some(({ directory }) => isShortLived(directory))) continue;
    const isAdopted = history.collectedByMs !== undefined;
    const line = [{ key, value: (isAdopted && edits?.[0]?.after) || (before as InspectedValue) }];
    for (const dependent of line) {
      for (const owner of ownersOf(dependent.value)) {
        const known = byUid.get(owner.uid);
        for (const ownerKey of known ? [known] : await owners.keysOf(owner, dependent.key)) {
          const value = known ? histories.get(known)?.before : await owners.read(ownerKey);
          if (value?.object?.metadata.uid !== owner.uid) continue;
          if (line.every((one) => one.key !== ownerKey)) line.push({ key: ownerKey, value });
        }
      }
    }
    const cause = line.find((one) => {
      const { revisions: [editAt = 0] = [], editedAt = Infinity } = histories.get(one.key) ?? {};
      const isInTime = before.createRevision < editAt && editAt < deletedAt && deletedAt < editedAt;
      return editedKeys.has(one.key) && isInTime;
    });
    if (cause === undefined) continue;
    if (!effects.has(cause.key)) effects.set(cause.key, []);
    effects.get(cause.key)?.push(key);
  }
  return effects;
}

/**
 * Returns the objects that Helm deleted during some writes. Its action lacks Jobs, Pods and what is
 * in other namespaces, because only an object's value names its release.
 */
export async function deletedByHelm(
  writes: readonly Write[],
  histories: ReadonlyMap<string, KeyHistory>,
  root: string,
): Promise<readonly string[]> {
  const spans = new Map<string, { first: number; last: number }>();
  for (const { key, revision } of writes) {
    const release = releaseOfRecord(parseObjectKey(key, root));
    if (release)
      spans.set(release, { first: spans.get(release)?.first ?? revision, last: revision });
  }
  if (spans.size === 0) return [];
  const found: string[] = [];
  for (const [
    key,
    {
      before,
      revisions: [deletedAt = 0],
    },
  ] of histories) {
    if (!before) continue;
    // A ReplicaSet inherits the annotations of its Deployment.
    if (ownersOf(before).length > 0) continue;
    const span = spans.get((await releaseOf(before.value)) ?? '');
    if (span && span.first <= deletedAt && deletedAt <= span.last) found.push(key);
  }
  return found;
}

/** Returns the keys and UIDs of the objects that this one must come back with. */
function causesOf(key: string, value: StoredValue, root: string): readonly string[] {
  const object = parseObjectKey(key, root);
  if (object === null) return [];
  return [
    containersOf(object, root),
    ownersOf(value).map(({ uid }) => uid),
    object.resource === resources.volumes ? (value.object?.spec?.claimRef?.uid ?? []) : [],
    volumeKeyOf(key, value, root) ?? [],
  ].flat();
}

/** Returns the key of a claim's volume. */
export function volumeKeyOf(
  key: string,
  { object }: StoredValue,
  root: string,
): string | undefined {
  const name = object?.spec?.volumeName;
  const isClaim = parseObjectKey(key, root)?.resource === resources.claims;
  return isClaim && name ? `${root}/${resources.volumes}/${name}` : undefined;
}
