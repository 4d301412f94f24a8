import { restoreRank } from '../../kubernetes/resources.ts';
import { parseObjectKey } from '../../kubernetes/storage-key.ts';
import {
  isWritten,
  type PlannedKey,
  type RestoreOptions,
  refuseUnlessForced,
  valueAfter,
} from './key-plan.ts';

type ByUid = ReadonlyMap<string | undefined, PlannedKey>;

/**
 * Orders keys for writing, and leaves out objects whose owners will not exist. Kubernetes' garbage
 * collector deletes an object that appears before its owner, and a controller replaces an object
 * that appears long after its owner. So owners come first, in one group with their dependents.
 */
export function groupByOwner(
  keys: readonly PlannedKey[],
  options: RestoreOptions,
): readonly (readonly PlannedKey[])[] {
  const ranked = keys.map((planned) => {
    const resource = parseObjectKey(planned.key, options.selector.root)?.resource ?? '';
    return { planned, rank: restoreRank(resource) };
  });
  ranked.sort((a, b) => a.rank - b.rank || (a.planned.key < b.planned.key ? -1 : 1));
  const byUid: ByUid = new Map(keys.map((one) => [one.stored.object?.metadata.uid, one]));
  const dependents = new Map<PlannedKey, PlannedKey[]>();
  const waitingFor = new Map<PlannedKey, number>();
  for (const { planned } of ranked) {
    const owners = ownersOf(planned).flatMap(({ uid }) => byUid.get(uid) ?? []);
    waitingFor.set(planned, owners.length);
    for (const owner of owners) {
      if (!dependents.has(owner)) dependents.set(owner, []);
      dependents.get(owner)?.push(planned);
    }
  }
  const groupOf = (root: PlannedKey) => {
    const group = [root];
    waitingFor.delete(root);
    for (const member of group) {
      if (isWritten(member)) checkOwners(member, byUid, options);
      for (const dependent of dependents.get(member) ?? []) {
        const count = waitingFor.get(dependent);
        if (count === 1) {
          waitingFor.delete(dependent);
          group.push(dependent);
        } else if (count !== undefined) waitingFor.set(dependent, count - 1);
      }
    }
    return group;
  };
  const groups = [...waitingFor].filter(([, count]) => count === 0).map(([root]) => groupOf(root));
  // What remains are objects that own each other.
  for (const planned of waitingFor.keys()) groups.push(groupOf(planned));
  return groups;
}

function ownersOf({ stored }: PlannedKey) {
  return stored.object?.metadata.ownerReferences ?? [];
}

function checkOwners(planned: PlannedKey, byUid: ByUid, options: RestoreOptions): void {
  const references = ownersOf(planned);
  const owners = references.flatMap(({ uid }) => byUid.get(uid) ?? []);
  const willExist = (owner: PlannedKey) =>
    valueAfter(owner)?.object?.metadata.uid === owner.stored.object?.metadata.uid;
  if (references.length === 0 || owners.some(willExist)) return;
  const names = references.map(({ kind, name }) => `${kind} ${name}`).join(', ');
  const [{ verdict } = planned] = owners;
  if (owners.length < references.length) {
    planned.warnings.push(
      `Its owner ${names} was not checked, because it is encrypted or not selected. Kubernetes ` +
        'deletes this object again if the owner is gone.',
    );
  } else if (verdict.action === 'skip' && ['recreated', 'terminating'].includes(verdict.reason)) {
    planned.verdict = verdict;
  } else {
    const message =
      `Its owner ${names} is not restored, or was replaced by a new object. Kubernetes would ` +
      'delete it again. Restore the owner too, with --overwrite if it was replaced.';
    refuseUnlessForced(planned, { reason: 'owner-missing', message }, options);
  }
}
