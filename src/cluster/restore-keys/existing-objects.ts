import type { LiveValue } from '../../adapters/etcd/client/raw-keys.ts';
import type { KubernetesObject } from '../../adapters/kubernetes/decode.ts';
import {
  type Fields,
  fieldAt,
  hasUnknownField,
  listAt,
  UNKNOWN_FIELD,
} from '../../adapters/kubernetes/exact-json.ts';
import {
  changesBetween,
  type FieldChange,
  type FieldPath,
  fieldName,
  revertEdit,
} from '../../adapters/kubernetes/field-changes.ts';
import { combine, liveMetadata, withLiveState } from '../../adapters/kubernetes/live-state.ts';
import { isMarkedForDeletion, summaryOf } from '../../adapters/kubernetes/object-summary.ts';
import {
  claimsOnlyOf,
  harmOf,
  isAllocated,
  isAssigned,
  isImmutable,
  type LiveObject,
  transitionRules,
} from '../../adapters/kubernetes/one-way-edits.ts';
import { patchCommand } from '../../adapters/kubernetes/patch-command.ts';
import { resources } from '../../adapters/kubernetes/resources.ts';
import { decodeAsServed } from '../../adapters/kubernetes/served-version.ts';
import { parseObjectKey } from '../../adapters/kubernetes/storage-key.ts';
import { isBoundByUid, isReplaceable, undoRules } from '../../adapters/kubernetes/undo-rules.ts';
import { contentOf, essenceOf } from '../../adapters/kubernetes/value-content.ts';
import { dependentsNote, overwriteAdvice, overwriteOnlyIt, readAdvice } from './advice.ts';
import type { Definitions } from './definitions.ts';
import {
  addWarning,
  isWritten,
  lostFinalizer,
  needsPatch,
  type Outcome,
  type PlannedKey,
  type RestoreOptions,
  refuseUnlessForced,
} from './key-plan.ts';
import { skip } from './key-verdict.ts';

/** A planned key whose stored and live values are both objects that e2d can read. */
interface Existing extends LiveObject {
  readonly planned: PlannedKey;
  readonly old: KubernetesObject;
  readonly liveValue: Buffer;
  /** The live object has the name of the old one, but another UID. */
  readonly isReplaced: boolean;
}

const maxNamedFields = 5;

/**
 * S39: refines the verdict for an object that exists. e2d writes only content that the API server
 * has accepted before, and keeps the live status. Any other combination of fields becomes a patch.
 */
export async function planExistingObject(
  planned: PlannedKey,
  { value: liveValue }: LiveValue,
  definitions: Definitions,
  options: RestoreOptions,
): Promise<void> {
  const { key, stored, live, verdict } = planned;
  const isConflict = verdict.action === 'refuse' && verdict.reason === 'conflict';
  if (!stored.object || !live?.object || (verdict.action !== 'overwrite' && !isConflict)) return;
  const { root, isExplicit } = options.selector;
  const resource = parseObjectKey(key, root)?.resource;
  const [old, object] = [await decodeAsServed(stored.value), await decodeAsServed(liveValue)];
  if (resource === undefined || old === undefined || object === undefined) return;
  const isReplaced = stored.object.metadata.uid !== live.object.metadata.uid;
  const definition = await definitions(resource);
  const existing = { planned, old, object, liveValue, resource, definition, isReplaced };
  const outcome = options.outcomes?.get(key);
  if (isReplaced && !isExplicit(key) && isReplaceable(resource, stored.object)) {
    planned.verdict = skip('recreated');
  } else if (isConflict && isReplaced && hasOldVolume(existing) && !isMarkedForDeletion(live)) {
    planned.verdict = skip('unchanged');
    addWarning(planned, 'A new claim has its name, and is bound to its old volume, so that stays.');
  } else if (isMarkedForDeletion(live) || (isReplaced && isBoundByUid(resource))) {
    // The old object returns as a whole.
    if (resource === resources.definitions) checkHarm(existing, old, options);
    if (isConflict && isReplaced && resource === resources.claims)
      planned.verdict = { ...verdict, message: newClaimMessage(planned) };
  } else if (isConflict && outcome?.isMarked && lacksFinalizer(existing)) {
    // The controller's last pass has removed it, and no patch can change it.
    if (changesTo(old, existing).some(({ path }) => path[0] !== 'spec'))
      planned.verdict = lostFinalizer;
    else {
      planned.verdict = { action: 'overwrite' };
      await planWrite(existing, options);
    }
  } else if (outcome && !options.overwrite && (isConflict || needsApiServer(existing))) {
    await planPatch(existing, outcome, options);
  } else {
    await planWrite(existing, options);
  }
}

function hasOldVolume({ resource, old, object }: Existing): boolean {
  if (resource !== resources.claims || fieldAt(object, 'status', 'phase') !== 'Bound') return false;
  return fieldAt(object, 'spec', 'volumeName') === fieldAt(old, 'spec', 'volumeName');
}

function newClaimMessage(claim: PlannedKey): string {
  return (
    'A new claim has its name, and lacks its data. To return to the old volume, ' +
    `${overwriteAdvice(claim)}. What was written since stays on the new volume.`
  );
}

function lacksFinalizer({ resource, old, object, isReplaced }: Existing): boolean {
  const has = (one: KubernetesObject) => listAt(one, ['spec', 'finalizers']).includes('kubernetes');
  return resource === resources.namespaces && !isReplaced && has(old) && !has(object);
}

function needsApiServer(existing: Existing): boolean {
  const { old, object, isReplaced } = existing;
  if (isReplaced || old.apiVersion !== object.apiVersion) return true;
  return changesTo(old, existing).some((change) => transitionRules(existing, change).length > 0);
}

/** Returns the fields that an edit can change. */
function editableOf(version: KubernetesObject, { old, object }: Existing): Fields {
  const { metadata, ...fields } = essenceOf(version, undefined);
  const ofLive = liveMetadata(old, object).map((name) => [name, undefined]);
  return {
    ...fields,
    apiVersion: undefined,
    metadata: { ...metadata, ...Object.fromEntries(ofLive) },
  };
}

function changesTo(target: KubernetesObject, existing: Existing): readonly FieldChange[] {
  return changesBetween(editableOf(existing.object, existing), editableOf(target, existing));
}

/** Without a webhook, the versions of a custom kind differ only in their name. */
function hasSameFields({ apiVersion }: KubernetesObject, { object, definition }: Existing) {
  const conversion = fieldAt(definition, 'spec', 'conversion', 'strategy');
  return apiVersion === object.apiVersion || conversion === 'None';
}

async function planWrite(existing: Existing, options: RestoreOptions): Promise<void> {
  const { planned, old, object, liveValue, resource } = existing;
  const refuse = (message: string) =>
    refuseUnlessForced(planned, { reason: 'irreversible', message }, options);
  if (!hasSameFields(old, existing) || !(await withLiveState(planned.stored.value, liveValue))) {
    checkHarm(existing, old, options);
    refuse(
      'It is now stored in another version or format, so its old status and UID would return too. ' +
        `${readAdvice(planned, options)}, and apply its fields with kubectl.`,
    );
    return;
  }
  const changes = changesTo(old, existing);
  if (changes.length === 0) {
    planned.verdict = skip('unchanged');
    return;
  }
  planned.liveDigest = (await contentOf(liveValue)).digest;
  const result = combine(old, object);
  expectResult(existing, result, options);
  const reversed = { ...existing, object: result };
  planned.isOneWay =
    harmOf(reversed, object) !== undefined ||
    changesTo(object, reversed).some((one) => isImmutable(reversed, one));
  // The addresses of a Service have their own check.
  const fixed = changes.filter(
    (one) =>
      isImmutable(existing, one) || (resource !== resources.services && isAssigned(resource, one)),
  );
  if (fixed.length > 0) refuse(immutableMessage(fixed, existing));
}

async function planPatch(existing: Existing, outcome: Outcome, options: RestoreOptions) {
  const { planned, object, resource, isReplaced } = existing;
  const { laterChange, edits = [] } = outcome;
  const refuse = (reason: 'conflict' | 'irreversible', message: string) => {
    planned.verdict = { action: 'refuse', reason, message, laterChange };
  };
  const conflict = (cause: string) =>
    refuse(
      'conflict',
      `${cause} Correct it with kubectl. To discard all later changes to it instead, ${overwriteOnlyIt}.${dependentsNote(planned)}`,
    );
  if (edits.length === 0) return conflict('It was changed again since.');
  const conflicts: FieldPath[] = [];
  let reverted: unknown = object;
  for (const edit of edits.toReversed()) {
    const before = await decodeAsServed(edit.before.value);
    // The backup may not have seen yet what followed a deletion.
    const assumed = isReplaced ? object : before;
    const after = edit.after ? await decodeAsServed(edit.after.value) : assumed;
    if (!before || !after || ![before, after].every((one) => hasSameFields(one, existing)))
      return conflict('Its versions are stored in forms that e2d cannot compare.');
    reverted = revertEdit(
      [editableOf(before, existing), editableOf(after, existing), reverted],
      conflicts,
    );
  }
  const all = changesBetween(object, reverted).concat(
    conflicts.map((path) => ({ path, from: null, to: null })),
  );
  const assigned = isReplaced ? all.filter((one) => isAllocated(resource, one)) : [];
  const isLeft = (path: FieldPath) =>
    assigned.some((one) => fieldName(one.path) === fieldName(path));
  const clashes = conflicts.filter((path) => !isLeft(path));
  if (clashes.length > 0)
    return conflict(`Both this action and a later write changed ${namesOf(clashes)}.`);
  const target = withFieldsOf(object, assigned, reverted as KubernetesObject);
  const changes = changesBetween(object, target);
  const stays =
    assigned.length === 0
      ? ''
      : ` It keeps its new ${namesOf(assigned.map(({ path }) => path))}, which no patch can change.`;
  if (changes.length === 0) {
    planned.verdict = skip('unchanged');
    if (stays !== '') addWarning(planned, `It was replaced.${stays}`);
    return;
  }
  const isUnknown = ({ path, from, to }: FieldChange) =>
    String(path.at(-1)).startsWith(UNKNOWN_FIELD) || hasUnknownField([from, to]);
  if (changes.some(isUnknown))
    return conflict('e2d has no schema for some of its fields, so it cannot print a patch.');
  // The other checks treat a patch like a write, until `withholdPatches`.
  planned.verdict = { action: 'overwrite' };
  expectResult(existing, target, options);
  const fixed = changes.filter((one) => isImmutable(existing, one) || isAssigned(resource, one));
  if (fixed.length > 0) return refuse('irreversible', immutableMessage(fixed, existing));
  const cause = isReplaced
    ? `It was replaced, and the new object keeps its UID and its dependents.${stays}`
    : laterChange
      ? 'Other fields were changed since, and those changes stay.'
      : 'The API server must check this change.';
  // S20: a patch has the old and the new data.
  const isHidden = object.kind === 'Secret' && !options.showsSecrets;
  const message = isHidden
    ? `${cause} To get the kubectl patch that undoes it, which shows the Secret's data, pass --show-secrets.`
    : `${cause} A kubectl patch undoes only the fields of this action.`;
  const command = isHidden ? undefined : patchCommand(resource, object, changes);
  planned.patch = { message, command, laterChange, before: object, after: target };
}

/** Assigned fields are all directly in `spec`. */
function withFieldsOf(
  live: KubernetesObject,
  assigned: readonly FieldChange[],
  target: KubernetesObject,
): KubernetesObject {
  if (assigned.length === 0) return target;
  const kept = assigned.map(({ path: [, name] }) => [name, fieldAt(live, 'spec', String(name))]);
  return { ...target, spec: { ...Object(target['spec']), ...Object.fromEntries(kept) } };
}

/** Lets all later checks see the object as it will be. */
function expectResult(existing: Existing, result: KubernetesObject, options: RestoreOptions): void {
  const { planned, resource, object } = existing;
  const { stored } = planned;
  const { createRevision, modRevision, version, leaseId } = stored;
  planned.stored = {
    ...{ createRevision, modRevision, version, leaseId, object: summaryOf(result) },
    get value() {
      return stored.value;
    },
  };
  checkHarm(existing, result, options);
  if (resource === resources.statefulSets) planned.mounts = claimsOnlyOf(result, object);
}

function checkHarm(existing: Existing, result: KubernetesObject, options: RestoreOptions): void {
  const message = harmOf(existing, result);
  if (message !== undefined)
    refuseUnlessForced(existing.planned, { reason: 'irreversible', message }, options);
}

function immutableMessage(
  changes: readonly FieldChange[],
  { resource, planned }: Existing,
): string {
  const message = `These fields cannot be changed in Kubernetes: ${namesOf(changes.map(({ path }) => path))}.`;
  // S37: to delete any other object could destroy data, stop pods, or release an address.
  return undoRules.disposable.some((one) => one === resource)
    ? `${message} To get the old object back, delete this one with kubectl. Then ${overwriteAdvice(planned)}.`
    : `${message} Correct its other fields with kubectl.`;
}

function namesOf(paths: readonly FieldPath[]): string {
  const names = [...new Set(paths.map(fieldName))];
  const more = names.length > maxNamedFields ? ` and ${names.length - maxNamedFields} more` : '';
  return `${names.slice(0, maxNamedFields).join(', ')}${more}`;
}

/** Ends the planning of patches. e2d has no credentials for the API server, so they are left to do. */
export function withholdPatches(keys: readonly PlannedKey[]): void {
  for (const planned of keys) {
    if (planned.patch === undefined || !isWritten(planned)) continue;
    const { message, laterChange } = planned.patch;
    planned.verdict = { action: 'refuse', reason: 'needs-patch', message, laterChange };
  }
}

/** S39: returns a key's patch, but only after all that the patched object needs has been written. */
export function patchOf({
  verdict,
  patch,
  needs = [],
}: Pick<PlannedKey, 'verdict' | 'patch' | 'needs'>): string | undefined {
  return needsPatch({ verdict }) && needs.every((one) => isWritten(one) && one.writtenAt)
    ? patch?.command
    : undefined;
}

/**
 * Returns what to write for a key, given its live value. Null if more than its status has changed
 * since the plan.
 */
export async function valueToWrite(
  { stored, liveDigest }: PlannedKey,
  live: LiveValue | undefined,
): Promise<Uint8Array | null> {
  if (liveDigest === undefined) return stored.value;
  if (live === undefined || (await contentOf(live.value)).digest !== liveDigest) return null;
  return withLiveState(stored.value, live.value);
}
