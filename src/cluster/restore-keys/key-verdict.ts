import { shellQuote } from '../../../machines/shell-quote.ts';
import type { LiveValue } from '../../adapters/etcd/client/raw-keys.ts';
import {
  describeFinalizers,
  type InspectedValue,
  isKubernetesValue,
  isMarkedForDeletion,
} from '../../adapters/kubernetes/object-summary.ts';
import { parseObjectKey } from '../../adapters/kubernetes/storage-key.ts';
import {
  isKubernetesKey,
  isReplaceable,
  isStoppedWhenMarked,
} from '../../adapters/kubernetes/undo-rules.ts';
import { contentAt } from '../../adapters/kubernetes/value-content.ts';
import { dependentsNote, overwriteOnlyIt } from './advice.ts';
import type {
  LiveSummary,
  Outcome,
  PlannedKey,
  RestoreOptions,
  SkipReason,
  Verdict,
} from './key-plan.ts';
import { printableKey } from './selector.ts';

/** Millions of keys can have the same verdict, so they share one object. */
const create: Verdict = { action: 'create' };
const overwriteLive: Verdict = { action: 'overwrite' };
const remove: Verdict = { action: 'delete' };
const expiring: Verdict = {
  action: 'refuse',
  reason: 'held',
  message:
    'It had no lease, and now expires with a live one. If it is not a lock, select it by its full name.',
};
const skips = new Map<SkipReason, Verdict>();

export function skip(reason: SkipReason): Verdict {
  const verdict = skips.get(reason) ?? { action: 'skip', reason };
  skips.set(reason, verdict);
  return verdict;
}

type Compared = Omit<PlannedKey, 'verdict' | 'warnings'>;

/** Returns the verdict for a single key. Conflicts with other keys are checked later. */
export async function verdictOf(
  compared: Compared,
  found: LiveValue | undefined,
  options: RestoreOptions,
): Promise<Verdict> {
  const { stored, live, leaseId } = compared;
  const outcome = options.outcomes?.get(compared.key);
  const obstacle =
    outcome === undefined
      ? checkRestore(compared, found?.value, options)
      : await checkUndo(compared, found, outcome, options);
  if (obstacle !== skip('unchanged') && isHeld(compared, found, options)) {
    if (outcome?.isCreated && obstacle?.action === 'refuse') return obstacle;
    return stored.leaseId === undefined && obstacle?.action !== 'skip' ? expiring : skip('held');
  }
  if (obstacle !== null) return obstacle;
  if (stored.leaseId !== leaseId && !options.includeExpired) return skip('lease-expired');
  return live === undefined ? create : (checkAmbiguity(live, options) ?? overwriteLive);
}

/**
 * S39: tells whether the write would take a key away from a live lease. That key may be a lock, whose
 * holder would lose it. etcd deletes a key with its lease, so the lease of a live key is live too.
 */
function isHeld(
  { key, stored }: Compared,
  found: LiveValue | undefined,
  { selector, outcomes }: RestoreOptions,
): boolean {
  if (found?.leaseId === undefined || isKubernetesKey(key, selector.root)) return false;
  const keepsLease = found.leaseId === stored.leaseId && !outcomes?.get(key)?.isCreated;
  return !keepsLease && !selector.isNamed(key);
}

/**
 * S39: if a key was created again after its deletion and then changed, the mistake may be either.
 * The value from before the deletion can be one that was removed on purpose, so this asks.
 */
function checkAmbiguity(
  { createRevision = '0', modRevision }: LiveSummary,
  { chosenPoint }: RestoreOptions,
): Verdict | null {
  if (chosenPoint === undefined || Number(createRevision) <= chosenPoint.revision) return null;
  const message =
    `Cannot tell which value you want: it was deleted, created again at revision ${createRevision}, ` +
    `and changed at revision ${modRevision}. For the value before its last ` +
    `change, pass --at ${Number(modRevision) - 1}. For the value before the deletion, pass ` +
    `--at ${chosenPoint.name}. If you selected other keys too, leave them out, because --at ` +
    'applies to all of them.';
  return { action: 'refuse', reason: 'ambiguous', message };
}

/** Returns null if the stored value can be written. */
function checkRestore(
  { key, stored, live }: Compared,
  liveValue: Buffer | undefined,
  { selector, overwrite, isDisputed }: RestoreOptions,
): Verdict | null {
  if (isMarkedForDeletion(stored)) {
    if (!selector.isExplicit(key)) return skip('terminating');
    const message = 'It was already marked for deletion. Pass an earlier --at.';
    return { action: 'refuse', reason: 'terminating', message };
  }
  // S38: etcd may answer from memory while the value in its file is damaged.
  const isDoubtful = isDisputed && overwrite && selector.isNamed(key);
  if (liveValue?.equals(stored.value) && !isDoubtful) return skip('unchanged');
  if (live === undefined || overwrite) return null;
  return isMarkedForDeletion(live) ? stillDeleting(key, live, selector.root) : skip('exists');
}

/** S39: compares three versions: before the action, after it, and now. */
async function checkUndo(
  { key, stored, live }: Compared,
  found: LiveValue | undefined,
  outcome: Outcome,
  { selector: { root, isExplicit }, overwrite, deletesCreated }: RestoreOptions,
): Promise<Verdict | null> {
  const { isCreated, isDependent, laterChange } = outcome;
  const now = await liveDigestOf(key, found, root);
  const isUntouched = isAsLeft(now, outcome);
  const conflict = (message: string) =>
    ({ action: 'refuse', reason: 'conflict', message, laterChange }) as const;
  if (isCreated) {
    if (live === undefined) return skip('unchanged');
    if (mayBelongToKubernetes(key, stored, root))
      return skip(isKubernetesValue(stored) ? 'created-object' : 'created-in-kubernetes');
    if (!deletesCreated) return skip('created');
    return isUntouched ? remove : conflict('It was created, and changed since, so it is kept.');
  }
  if (isMarkedForDeletion(stored)) {
    const message =
      live && !isMarkedForDeletion(live)
        ? 'It was being deleted before this action. To delete it again, use kubectl.'
        : 'Its deletion began earlier. Undo the action that began it.';
    return isDependent ? skip('terminating') : { action: 'refuse', reason: 'terminating', message };
  }
  if (now === (await contentAt(key, stored, root)).digest) return skip('unchanged');
  // A client has written the old value again, with a lease of its own choice.
  if (!isUntouched && found?.value.equals(stored.value)) return skip('unchanged');
  if (live && isMarkedForDeletion(live) && isStoppedWhenMarked(key, root))
    return stillDeleting(key, live, root);
  if (isUntouched || overwrite) return null;
  // A controller can create its dependents again while it is being deleted, so they go twice.
  const resource = parseObjectKey(key, root)?.resource ?? '';
  if (live === undefined && !isExplicit(key) && isReplaceable(resource, stored.object))
    return skip('recreated');
  return conflict(conflictMessage({ key, stored, live }, outcome));
}

function conflictMessage({ key, stored, live }: Compared, { deletedAt }: Outcome): string {
  if (deletedAt !== undefined && (live === undefined || isMarkedForDeletion(live))) {
    const selection = `${deletedAt - 1}..${deletedAt} --key ${shellQuote(printableKey(key))}`;
    return (
      'It was changed, and then deleted. If it should exist, first undo only that deletion: ' +
      `pass "${selection}" instead of your IDs and selection. Then repeat this command.`
    );
  }
  const hidden =
    stored.encryptionKey === undefined
      ? ''
      : ' It is encrypted, so that may be only its status. If that write is a part of the mistake, pass its ID too.';
  return `It was changed again since, and that change stays.${hidden} To discard the change, ${overwriteOnlyIt}.${dependentsNote({ stored })}`;
}

async function liveDigestOf(key: string, found: LiveValue | undefined, root: string) {
  return found === undefined ? null : (await contentAt(key, found, root)).digest;
}

/** The backup lags, so only the live value shows the most recent changes. */
function isAsLeft(now: string | null, { digest, isMarked, laterChange }: Outcome): boolean {
  return laterChange === undefined && (now === digest || (now === null && isMarked));
}

/** Tells whether an undo that writes this key discards a later change. */
export async function discardsChange(
  key: string,
  found: LiveValue | undefined,
  { outcomes, overwrite, selector: { root } }: RestoreOptions,
): Promise<boolean> {
  const outcome = overwrite ? outcomes?.get(key) : undefined;
  if (outcome?.withEdits) return true;
  return outcome !== undefined && !isAsLeft(await liveDigestOf(key, found, root), outcome);
}

/** S39: a deletion in etcd would skip the finalizers, and leak a volume or a load balancer. */
export function mayBelongToKubernetes(key: string, value: InspectedValue, root: string): boolean {
  return isKubernetesValue(value) || isKubernetesKey(key, root);
}

/** S37: waiting can lose a volume, so it is advised only for a Pod, which the kubelet stops anyway. */
export function stillDeleting(key: string, live: LiveSummary, root: string): Verdict {
  const advice = isStoppedWhenMarked(key, root)
    ? 'The deletion of a Pod cannot be cancelled. Wait until it is gone.'
    : `To cancel the deletion now, run "e2d undo", or ${overwriteOnlyIt}. If it finishes, data may be destroyed.`;
  const message = `Kubernetes is still deleting it.${describeFinalizers(live)} ${advice}`;
  return { action: 'refuse', reason: 'terminating', message };
}
