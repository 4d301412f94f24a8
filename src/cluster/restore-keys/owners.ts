import type { RawKeys } from '../../adapters/etcd/client/raw-keys.ts';
import {
  type InspectedValue,
  isKubernetesValue,
  isMarkedForDeletion,
  type Owner,
  ownersOf,
} from '../../adapters/kubernetes/object-summary.ts';
import { parseObjectKey } from '../../adapters/kubernetes/storage-key.ts';
import {
  isCondemnedClaim,
  isPrerequisite,
  isReplaceable,
  restoreRank,
} from '../../adapters/kubernetes/undo-rules.ts';
import { readAdvice, rebindAdvice } from './advice.ts';
import {
  addNeed,
  addWarning,
  isRecreatedUnseen,
  isWritten,
  type KeyGroup,
  type PlannedKey,
  type RestoreOptions,
  refuseUnlessForced,
  valueAfter,
} from './key-plan.ts';
import { skip } from './key-verdict.ts';
import { LiveOwners } from './live-owners.ts';
import type { StoredValue } from './stored-values.ts';

type ByUid = ReadonlyMap<string | undefined, PlannedKey>;

/**
 * Orders keys for writing, and leaves out objects whose owners will not exist. Kubernetes' garbage
 * collector deletes an object that appears before its owner, and a controller replaces an object
 * that appears long after its owner. So owners come first, in one group with their dependents.
 * Only an owner whose edit has deleted some objects follows those.
 */
export function groupByOwner(
  keys: readonly PlannedKey[],
  others: OtherOwners,
  options: RestoreOptions,
): readonly KeyGroup[] {
  const { root } = options.selector;
  const objects = keys.filter(({ stored }) => stored.object !== undefined);
  const byUid: ByUid = new Map(
    objects.map((planned) => [planned.stored.object?.metadata.uid, planned]),
  );
  const encrypted = encryptedByName(keys, root);
  const byKey = new Map(
    keys.filter(({ key }) => options.outcomes?.get(key)?.isEffect).map((one) => [one.key, one]),
  );
  const deletedBy = ({ key }: PlannedKey) =>
    (options.outcomes?.get(key)?.effects ?? []).flatMap((effect) => byKey.get(effect) ?? []);
  const dependents = new Map<PlannedKey, PlannedKey[]>();
  const waitingFor = new Map<PlannedKey, number>();
  const ordered = inRestoreOrder(keys, root);
  for (const planned of ordered) {
    const namespace = parseObjectKey(planned.key, root)?.namespace;
    const owners = ownersOf(planned.stored)
      .flatMap(
        ({ uid, name }) =>
          byUid.get(uid) ?? encrypted.get(`${namespace}/${name}`) ?? encrypted.get(name) ?? [],
      )
      .filter((owner) => !followsDependents(owner, options))
      .concat(deletedBy(planned));
    // A volume is written with its claim, like a dependent.
    const claimUid = planned.stored.object?.spec?.claimRef?.uid;
    const claim = claimUid === undefined ? undefined : byUid.get(claimUid);
    if (claim !== undefined) owners.push(claim);
    if (owners.length > 0) waitingFor.set(planned, owners.length);
    for (const owner of owners) {
      if (!dependents.has(owner)) dependents.set(owner, []);
      dependents.get(owner)?.push(planned);
    }
  }
  const groupOf = (first: PlannedKey): KeyGroup => {
    const group = [first];
    waitingFor.delete(first);
    for (const member of group) {
      if (isWritten(member)) checkOwners(member, byUid, others, options);
      else if (isExchangeable(member)) {
        // Its conflict advises --overwrite, which must not end in another refusal.
        const trial: PlannedKey = { ...member, verdict: { action: 'overwrite' }, needs: [] };
        checkOwners(trial, byUid, others, options);
        if (trial.verdict.action === 'refuse') member.verdict = trial.verdict;
      }
      for (const dependent of dependents.get(member) ?? []) {
        const count = waitingFor.get(dependent);
        if (count === 1) {
          waitingFor.delete(dependent);
          group.push(dependent);
        } else if (count !== undefined) waitingFor.set(dependent, count - 1);
      }
    }
    return group.length === 1 ? first : group;
  };
  const groups = ordered.filter((planned) => !waitingFor.has(planned)).map(groupOf);
  // What remains are objects that own each other.
  for (const planned of waitingFor.keys()) groups.push(groupOf(planned));
  for (const [owner, owned] of dependents) {
    const hasOwner = ownersOf(owner.stored).some(
      ({ uid }) => byUid.get(uid)?.verdict.action === 'create',
    );
    const hasDependent = owned.some((one) => isWritten(one) && ownersOf(one.stored).length > 0);
    if (hasOwner && isWritten(owner) && hasDependent) addWarning(owner, chainWarning);
  }
  return groups;
}

/** Such an owner exists already, so its dependents need not wait for it. */
function followsDependents(
  { key, mounts, live }: PlannedKey,
  { outcomes }: RestoreOptions,
): boolean {
  return live !== undefined && (mounts ?? outcomes?.get(key)?.effects) !== undefined;
}

export const restartSteps =
  'On each control plane node, run "crictl stop $(crictl ps -q --name kube-controller-manager)", ' +
  'or restart the service of k3s. Deleting its pod with kubectl does not restart it.';

/**
 * If the garbage collector sees a dependent before its owner, it checks that owner's own owners,
 * against a cache of deleted objects. No order of writes prevents that.
 */
const chainWarning =
  'It has both an owner and dependents, so the garbage collector may delete it again. To ' +
  `prevent that, restart kube-controller-manager before the restore. ${restartSteps}`;

/**
 * The owners of an encrypted object are unknown, so it follows every object that could be one.
 * Owners are usually older than their dependents, but operators often adopt existing Secrets.
 */
function inRestoreOrder(keys: readonly PlannedKey[], root: string): readonly PlannedKey[] {
  const placeOf = (resource: string, { encryptionKey, createRevision }: StoredValue) => {
    const isLate = encryptionKey !== undefined && !isPrerequisite(resource);
    const stage = !isLate ? 0 : resource === 'secrets' ? 2 : 1;
    return { stage, age: isLate ? createRevision : 0, rank: restoreRank(resource) };
  };
  // Most keys of other applications sort equally, so `places` holds only the exceptions.
  const usual = { stage: 0, age: 0, rank: restoreRank('') };
  const places = new Map<PlannedKey, typeof usual>();
  for (const planned of keys) {
    const place = placeOf(parseObjectKey(planned.key, root)?.resource ?? '', planned.stored);
    if (place.stage !== usual.stage || place.rank !== usual.rank) places.set(planned, place);
  }
  return keys.toSorted((first, second) => {
    const a = places.get(first) ?? usual;
    const b = places.get(second) ?? usual;
    return (
      a.stage - b.stage || a.age - b.age || a.rank - b.rank || (first.key < second.key ? -1 : 1)
    );
  });
}

/** An encrypted owner has no visible UID, so a dependent waits for all objects with its name. */
function encryptedByName(keys: readonly PlannedKey[], root: string) {
  const byName = new Map<string, PlannedKey[]>();
  for (const planned of keys) {
    const parsed = parseObjectKey(planned.key, root);
    if (parsed === null || planned.stored.encryptionKey === undefined) continue;
    const name = parsed.namespace === null ? parsed.name : `${parsed.namespace}/${parsed.name}`;
    byName.set(name, [...(byName.get(name) ?? []), planned]);
  }
  return byName;
}

/** What has the name of each owner, by `ownerId`: a key of the plan, a live value, or nothing. */
type OtherOwners = ReadonlyMap<string, PlannedKey | InspectedValue | undefined>;

function ownerId({ uid }: Owner, { key }: PlannedKey, { selector }: RestoreOptions): string {
  return `${parseObjectKey(key, selector.root)?.namespace} ${uid}`;
}

/** Looks up the owners that the written objects name. It leaves out those of an unknown kind. */
export async function findOwners(
  keys: readonly PlannedKey[],
  cluster: Pick<RawKeys, 'read'>,
  options: RestoreOptions,
): Promise<OtherOwners> {
  const live = new LiveOwners(cluster, options.selector.root);
  const objects = new Map(
    keys.filter(({ stored }) => isKubernetesValue(stored)).map((one) => [one.key, one]),
  );
  const found = new Map<string, PlannedKey | InspectedValue | undefined>();
  for (const planned of objects.values()) {
    if (!isWritten(planned) && !isExchangeable(planned)) continue;
    for (const owner of ownersOf(planned.stored)) {
      const id = ownerId(owner, planned, options);
      for (const key of await live.keysOf(owner, planned.key)) {
        if (found.get(id) !== undefined) break;
        found.set(id, objects.get(key) ?? (await live.read(key)));
      }
    }
  }
  return found;
}

/** Tells whether a bound claim is refused because a new one has its name. */
function isExchangeable(planned: PlannedKey): boolean {
  const { verdict, stored } = planned;
  const isConflict = verdict.action === 'refuse' && verdict.reason === 'conflict';
  return isConflict && stored.object?.spec?.volumeName !== undefined && isReturning(planned);
}

function isReturning({ live, stored }: PlannedKey): boolean {
  if (live === undefined || isMarkedForDeletion(live)) return true;
  return live.object?.metadata.uid !== stored.object?.metadata.uid;
}

/** S39: the garbage collector deletes an object that has owners, if none of them exists. */
function checkOwners(
  planned: PlannedKey,
  byUid: ByUid,
  others: OtherOwners,
  options: RestoreOptions,
): void {
  const references = ownersOf(planned.stored);
  const ownerOf = (reference: Owner) =>
    byUid.get(reference.uid) ?? others.get(ownerId(reference, planned, options));
  const plannedOf = (reference: Owner) => {
    const owner = ownerOf(reference);
    return owner && 'key' in owner ? [owner] : [];
  };
  const fateOf = (reference: Owner) => {
    const owner = ownerOf(reference);
    if (owner === undefined && !others.has(ownerId(reference, planned, options))) return 'unknown';
    const value = owner && 'key' in owner ? valueAfter(owner) : owner;
    if (value === undefined || isMarkedForDeletion(value)) return 'gone';
    const [ofPlan] = plannedOf(reference);
    // An encrypted owner hides its UID, but the plan has the one from the dependent's time.
    if (ofPlan && !value.object && isWritten(ofPlan)) return 'exists';
    if (ofPlan?.verdict.action === 'refuse' && isRecreatedUnseen(ofPlan)) return 'replaced';
    if (!value.object) return 'unknown';
    return value.object?.metadata.uid === reference.uid ? 'exists' : 'replaced';
  };
  const fates = references.map(fateOf);
  const existing = references.filter((_, at) => fates[at] === 'exists');
  const returning = existing
    .flatMap(plannedOf)
    .filter((one) => isWritten(one) && (isReturning(one) || isRecreatedUnseen(one)));
  // One owner is enough, but a later check or the write can still refuse one that is not back yet.
  if (returning[0] && returning.length === existing.length) addNeed(planned, returning[0]);
  if (references.length === 0 || existing.length > 0) return;
  const names = references.map(({ kind, name }) => `${kind} ${name}`).join(', ');
  const { root, isExplicit } = options.selector;
  const { key, stored } = planned;
  const refuse = (message: string) =>
    refuseUnlessForced(planned, { reason: 'owner-missing', message }, options);
  const [{ verdict } = planned] = references.flatMap(({ uid }) => byUid.get(uid) ?? []);
  const isOwnerSkipped =
    verdict.action === 'skip' && ['recreated', 'terminating'].includes(verdict.reason);
  if (fates.includes('unknown')) {
    addWarning(
      planned,
      `Its owner ${names} was not checked, because it is encrypted or of an unknown kind. ` +
        'Kubernetes deletes this object again if the owner is gone.',
    );
  } else if (isOwnerSkipped && !isCondemnedClaim(key, root, stored.object)) {
    planned.verdict = verdict;
  } else if (!fates.includes('replaced') && !isReturning(planned)) {
    refuse(
      `Its old owner ${names} does not exist, so Kubernetes would delete it. Restore that owner ` +
        'first, or correct the other fields with kubectl.',
    );
  } else if (!fates.includes('replaced')) {
    refuse(
      `Its owner ${names} does not exist, so Kubernetes would delete it again. Restore the owner ` +
        `too. If an edit caused this, undo that edit instead. Its last change was at revision ${stored.modRevision}.`,
    );
  } else if (
    !isExplicit(key) &&
    isReplaceable(parseObjectKey(key, root)?.resource ?? '', stored.object)
  ) {
    planned.verdict = skip('recreated');
  } else {
    const volume = isReturning(planned) ? stored.object?.spec?.volumeName : undefined;
    const advice = volume
      ? rebindAdvice(planned, volume)
      : `${readAdvice(planned, options)}, and apply it without its ownerReferences.`;
    refuse(
      `Its owner ${names} was replaced by a new object, so Kubernetes would delete it again. ${advice}`,
    );
  }
}
