import type { RawKeys } from '../../adapters/etcd/client/raw-keys.ts';
import { decodeExactly } from '../../adapters/kubernetes/decode.ts';
import { fieldAt, listAt } from '../../adapters/kubernetes/exact-json.ts';
import {
  type InspectedValue,
  inspectValue,
  isMarkedForDeletion,
  ownersOf,
} from '../../adapters/kubernetes/object-summary.ts';
import { claimsOnlyOf } from '../../adapters/kubernetes/one-way-edits.ts';
import { resources } from '../../adapters/kubernetes/resources.ts';
import { parseObjectKey } from '../../adapters/kubernetes/storage-key.ts';
import { isCondemnedClaim } from '../../adapters/kubernetes/undo-rules.ts';
import {
  addNeed,
  addWarning,
  cancelsDeletion,
  isRecreatedUnseen,
  isWritten,
  type PlannedKey,
  type RefusalReason,
  type RestoreOptions,
  refuseUnlessForced,
  valueAfter,
} from './key-plan.ts';
import { printableKey } from './selector.ts';

type Cluster = Pick<RawKeys, 'read' | 'scan'>;

/**
 * S39: an edit goes back only after what Kubernetes deleted because of it, or its controller would
 * create empty objects in their place. This check comes last, because any other can refuse those.
 */
export async function checkDependents(
  keys: readonly PlannedKey[],
  cluster: Cluster,
  options: RestoreOptions,
): Promise<void> {
  const { root } = options.selector;
  const objects = new Map(
    keys.filter(({ key }) => key.startsWith(`${root}/`)).map((one) => [one.key, one]),
  );
  const claimKeys = [...objects.keys()].filter((key) =>
    key.startsWith(`${root}/${resources.claims}/`),
  );
  const refuse = (planned: PlannedKey, problem: string) => {
    const verb = planned.live === undefined ? 'restore' : 'undo';
    const message = `${problem} To ${verb} it anyway, pass --force, which also overrides the checks of all other keys in this preview.`;
    refuseUnlessForced(planned, { reason: 'dependent-missing', message }, options);
  };
  for (const planned of objects.values()) {
    if (!isWritten(planned)) continue;
    if (isEncryptedEdit(planned, root)) {
      planned.isOneWay = true;
      refuse(planned, encryptedSetProblem);
    }
    const { storedAt = Infinity, deletedClaims } = options.outcomes?.get(planned.key) ?? {};
    const { lost, unclear, isUnselected } = await checkClaims(planned, storedAt, {
      objects,
      claimKeys: deletedClaims ? [...new Set([...claimKeys, ...deletedClaims])] : claimKeys,
      cluster,
      root,
    });
    if (lost.length === 0 && unclear.length > 0) refuse(planned, unclearClaimProblem(unclear));
    if (lost.length > 0) {
      const claims =
        lost.length > 1 ? `${lost[0]} and ${lost.length - 1} more are` : `${lost[0]} is`;
      const remedy = isUnselected
        ? ' Select its claims too, with an ID or a period that has their deletion.'
        : '';
      refuse(
        planned,
        `Its pods would start on new, empty volumes, because the claim ${claims} deleted, and not restored.${remedy}`,
      );
    }
    for (const key of options.outcomes?.get(planned.key)?.effects ?? []) {
      const effect = objects.get(key);
      if (effect !== undefined && isWritten(effect)) addNeed(planned, effect);
      else if (effect?.verdict.action === 'refuse' && lost.length === 0)
        refuse(
          planned,
          `Kubernetes deleted ${printableKey(key)} because of this edit, and that cannot be restored.`,
        );
    }
    await namePods(planned, cluster, root);
  }
  refuseWithoutNeeds([...objects.values()], 'dependent-missing');
}

/** S39: without its owner or its claim, Kubernetes deletes an object, or destroys its data. */
export function refuseWithoutNeeds(keys: readonly PlannedKey[], reason: RefusalReason): void {
  for (let isSpreading = true; isSpreading;) {
    isSpreading = false;
    for (const planned of keys) {
      const missing = planned.needs?.find((needed) => !isWritten(needed));
      if (missing === undefined || !isWritten(planned)) continue;
      const [name, uid] = [printableKey(missing.key), missing.stored.object?.metadata.uid];
      const message = ownersOf(planned.stored).some((owner) => owner.uid === uid)
        ? `Its owner ${name} is not restored, so Kubernetes would delete it. Resolve the owner's problem first.`
        : `It needs ${name}, which is not restored.`;
      planned.verdict = { action: 'refuse', reason, message };
      isSpreading = true;
    }
  }
}

const encryptedSetProblem =
  'It is encrypted, so e2d cannot see whether its replicas would change. More pods may start on ' +
  'empty volumes, and with fewer, Kubernetes may delete claims. Check its claims, and correct it with kubectl.';

const unseenClaimsWarning =
  'It is encrypted, so e2d cannot see whether it has claims. If they were deleted, restore them ' +
  'with it, or its pods start on new, empty volumes.';

function isEncryptedEdit({ key, stored, live }: PlannedKey, root: string): boolean {
  if (live === undefined || !key.startsWith(`${root}/${resources.statefulSets}/`)) return false;
  return (stored.encryptionKey ?? live.encryptionKey) !== undefined;
}

interface Surroundings {
  readonly objects: ReadonlyMap<string, PlannedKey>;
  readonly claimKeys: readonly string[];
  readonly cluster: Cluster;
  readonly root: string;
}

function unclearClaimProblem([name]: readonly string[]): string {
  return (
    `Its claim ${name} is encrypted, and was written after this action. That write may make ` +
    'Kubernetes delete the claim, so undo it too: pass its ID, or a period that includes it.'
  );
}

/**
 * Returns the claims that the new pods of a StatefulSet would lack, and the encrypted ones that it
 * may have given up after the revision `storedAt`.
 */
async function checkClaims(
  set: PlannedKey,
  storedAt: number,
  { objects, claimKeys, cluster, root }: Surroundings,
) {
  const [lost, unclear]: [string[], string[]] = [[], []];
  if (!set.key.startsWith(`${root}/${resources.statefulSets}/`)) return { lost, unclear };
  const prefix = `${root}/${resources.claims}/${parseObjectKey(set.key, root)?.namespace}/`;
  const mounts = set.mounts ?? (await formerClaims(set, namesUnder(prefix, claimKeys)));
  if (mounts.length === 0 && set.live === undefined && set.stored.encryptionKey !== undefined)
    addWarning(set, unseenClaimsWarning);
  const live = await cluster.read(mounts.map((name) => prefix + name));
  for (const name of mounts) {
    const key = prefix + name;
    const [planned, found] = [objects.get(key), live.get(key)];
    const claim: InspectedValue | undefined = planned
      ? valueAfter(planned)
      : found && (await inspectValue(found.value));
    const isOther =
      planned?.verdict.action === 'refuse' &&
      claim?.object?.metadata.uid !== planned.stored.object?.metadata.uid;
    const isGoing = isMarkedForDeletion(claim) || isCondemnedClaim(key, root, claim?.object);
    if (!claim || isOther || isGoing) lost.push(name);
    else if (planned !== undefined && isWritten(planned)) addNeed(set, planned);
    const isStored = planned !== undefined && planned.verdict.action !== 'refuse';
    const writtenAt = Number((isStored ? planned.stored : found)?.modRevision);
    if (claim?.encryptionKey !== undefined && writtenAt > storedAt) unclear.push(name);
  }
  return { lost, unclear, isUnselected: lost.some((name) => !objects.has(prefix + name)) };
}

function namesUnder(prefix: string, keys: readonly string[]): readonly string[] {
  return keys.filter((key) => key.startsWith(prefix)).map((key) => key.slice(prefix.length));
}

/** Returns the claims of a StatefulSet that comes back. A pod that it never created had none. */
async function formerClaims(set: PlannedKey, planned: readonly string[]) {
  const returns = set.live === undefined || cancelsDeletion(set);
  if (!returns) return [];
  const old = await decodeExactly(set.stored.value);
  // Without the templates of an encrypted one, only the names of its claims show them.
  const suffix = `-${set.key.split('/').at(-1)}-`;
  if (!old) return planned.filter((name) => name.replace(/\d+$/, '').endsWith(suffix));
  const scaledTo = (replicas: unknown) => ({ ...old, spec: { ...Object(old['spec']), replicas } });
  const unused = new Set(claimsOnlyOf(old, scaledTo(fieldAt(old, 'status', 'replicas') ?? 0)));
  return claimsOnlyOf(old, scaledTo(0)).filter(
    (name) => planned.includes(name) || !unused.has(name),
  );
}

const unseenPods = 'every pod that mounts it';

/** A running pod keeps the volume that it has mounted, also after its claim was exchanged. */
async function namePods(claim: PlannedKey, cluster: Cluster, root: string): Promise<void> {
  const { resource, namespace, name } = parseObjectKey(claim.key, root) ?? {};
  const uid = claim.live?.object?.metadata.uid;
  const isExchanged =
    isRecreatedUnseen(claim) || (uid && uid !== claim.stored.object?.metadata.uid);
  if (resource !== resources.claims || !isExchanged) return;
  claim.isOneWay = true;
  const pods: unknown[] = [];
  for await (const [, { value }] of cluster.scan(`${root}/${resources.pods}/${namespace}/`)) {
    const pod = await decodeExactly(value);
    const volumes = listAt(pod, ['spec', 'volumes']);
    if (volumes.some((one) => fieldAt(one, 'persistentVolumeClaim', 'claimName') === name))
      pods.push(pod?.metadata['name']);
    else if (pod === undefined && !pods.includes(unseenPods)) pods.push(unseenPods);
  }
  if (pods.length === 0) return;
  addWarning(
    claim,
    `Its pods keep the new volume until they restart. When this command has finished, delete them: ${pods.join(', ')}.`,
  );
}
