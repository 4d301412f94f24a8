import { decodeExactly } from '../../adapters/kubernetes/decode.ts';
import { isSame } from '../../adapters/kubernetes/exact-json.ts';
import {
  inspectValue,
  isMarkedForDeletion,
  ownersOf,
} from '../../adapters/kubernetes/object-summary.ts';
import { resources } from '../../adapters/kubernetes/resources.ts';
import { parseObjectKey } from '../../adapters/kubernetes/storage-key.ts';
import { isSwept, isSweptWith, undoRules } from '../../adapters/kubernetes/undo-rules.ts';
import { essenceOf } from '../../adapters/kubernetes/value-content.ts';
import { systemClock } from '../../base/clock/clock.ts';
import { pause } from '../../base/clock/pause.ts';
import { latin1Of } from '../backup/key-history/key-selection.ts';
import {
  cancelsDeletion,
  changedSincePreview,
  isStillSwept,
  isWritten,
  type KeyGroup,
  lostFinalizer,
  type PlannedKey,
  type RestoreOptions,
  type Verdict,
} from './key-plan.ts';
import { liveRevision, visitLiveEvents } from './live-changes.ts';
import { planKeys } from './plan-keys.ts';
import { writeKeys } from './put-back.ts';
import type { RestoreContext } from './request.ts';
import type { StoredValue } from './stored-values.ts';

type Context = Pick<RestoreContext, 'keys' | 'etcd' | 'signal' | 'warn' | 'inform'>;

/** Namespaces and definitions whose deletion was cancelled, and the revision by which it had ended. */
export interface CancelledSweeps {
  readonly keys: readonly string[];
  readonly endedAt: number;
}

interface Source extends Pick<RestoreOptions, 'outcomes'> {
  readonly values: ReadonlyMap<string, StoredValue>;
}

export type Reread = (cancelled: CancelledSweeps) => Promise<Source>;

/** The cancellation fails if the controller has just reported its progress. */
const maxAttempts = 3;
const stillSwept: Verdict = {
  action: 'refuse',
  reason: 'terminating',
  message:
    'Its deletion is cancelled, but objects in it are still being deleted. To get those back, ' +
    'undo its deletion again.',
};

/**
 * A controller that empties a namespace or a definition notices a cancellation only between two
 * passes. So this cancels such deletions first, waits for the pass that is under way, and returns a
 * new plan, which also has what was deleted meanwhile.
 */
export async function cancelSweeps(
  previewed: readonly KeyGroup[],
  { options, reread }: { readonly options: RestoreOptions; readonly reread: Reread },
  context: Context,
): Promise<readonly KeyGroup[]> {
  const { root } = options.selector;
  let groups = previewed;
  let cancelled: readonly PlannedKey[] = [];
  for (let attempts = 0; attempts < maxAttempts; attempts++) {
    const swept = groups.flat().filter((one) => cancelsDeletion(one) && isSwept(one.key));
    // A deletion that has finished since the values were read has removed more than they have.
    const finished = groups
      .flat()
      .filter(
        ({ key, verdict }) =>
          attempts === 0 &&
          verdict.action === 'create' &&
          isSwept(key) &&
          options.outcomes?.get(key)?.isMarked,
      );
    const resumed = groups.flat().filter((one) => attempts === 0 && isStillSwept(one, options));
    if (swept.length + finished.length + resumed.length === 0) break;
    await writeKeys(swept, context.keys);
    cancelled = cancelled.concat(swept.filter(isWritten), resumed);
    const keys = cancelled.concat(swept, finished).map(({ key }) => key);
    const isContent = (key: string) => isSweptWith(key, keys, root);
    const hasEnded =
      swept.length + resumed.length === 0 || (await awaitLastPass(isContent, context));
    const endedAt = await liveRevision(context);
    for (const one of cancelled) {
      await restoreFinalizers(one, root, context);
      if (!hasEnded) one.verdict = stillSwept;
    }
    const source = await reread({ keys, endedAt });
    const shown = new Map(previewed.flat().map((one) => [one.key, one]));
    const ofSweep = withWhatFollows(source.values, isContent);
    const values = [...source.values].filter(
      ([key]) => (shown.has(key) || ofSweep.has(key)) && !cancelled.some((one) => one.key === key),
    );
    const fresh = { ...options, ...(source.outcomes && { outcomes: source.outcomes }) };
    groups = await planKeys(new Map(values), context.keys, fresh, context.signal);
    for (const planned of groups.flat()) {
      const outcome = fresh.outcomes?.get(planned.key);
      const hidesMark = planned.live?.encryptionKey && outcome?.isMarked && !outcome.laterChange;
      const isDeleted = planned.live === undefined || cancelsDeletion(planned) || hidesMark;
      if (!isDeleted || !ofSweep.has(planned.key)) keepToPreview(planned, shown.get(planned.key));
    }
  }
  return cancelled.length === 0 ? groups : [cancelled, ...groups];
}

/** Returns the keys of the contents, of their dependents, and of the volumes of their claims. */
function withWhatFollows(
  values: Source['values'],
  isContent: (key: string) => boolean,
): ReadonlySet<string> {
  const byCause = new Map<string | undefined, string[]>();
  for (const [key, value] of values) {
    const claim = value.object?.spec?.claimRef;
    for (const { uid } of [...ownersOf(value), ...(claim?.uid ? [claim] : [])]) {
      if (!byCause.has(uid)) byCause.set(uid, []);
      byCause.get(uid)?.push(key);
    }
  }
  const found = new Set([...values.keys()].filter(isContent));
  for (const key of found)
    for (const one of byCause.get(values.get(key)?.object?.metadata.uid) ?? []) found.add(one);
  return found;
}

/** S39: the operator has confirmed the preview. Only the cancelled deletion may add to it. */
function keepToPreview(planned: PlannedKey, shown: PlannedKey | undefined): void {
  if (!isWritten(planned)) return;
  const isAsShown =
    planned.liveDigest === undefined
      ? planned.live?.modRevision === shown?.live?.modRevision
      : planned.liveDigest === shown?.liveDigest;
  if (shown !== undefined && !isWritten(shown)) planned.verdict = shown.verdict;
  else if (!isAsShown) planned.verdict = changedSincePreview;
}

/** Waits until nothing more is deleted. Returns false if that takes too long. */
async function awaitLastPass(
  isContent: (key: string) => boolean,
  context: Context,
): Promise<boolean> {
  context.inform('Waiting for Kubernetes to notice that the deletion is cancelled.');
  const { passMs: timeoutMs, maxPasses } = undoRules.sweep;
  let last = await liveRevision(context);
  for (let waits = 0; waits < maxPasses; waits++) {
    await pause(timeoutMs, systemClock, context.signal);
    const first = last + 1;
    last = await liveRevision(context);
    let isActive = false;
    await visitLiveEvents(
      { first, last, timeoutMs },
      ({ kind, key }) => {
        isActive ||= kind === 'delete' && isContent(latin1Of(key));
      },
      context,
    );
    if (!isActive) return true;
  }
  return false;
}

/**
 * At the end of its pass, the controller removes its finalizer from the namespace, even if that is
 * no longer marked. The next deletion of that namespace would then leave its contents behind.
 */
async function restoreFinalizers(
  namespace: PlannedKey,
  root: string,
  { keys }: Context,
): Promise<void> {
  const { key, stored, verdict } = namespace;
  if (parseObjectKey(key, root)?.resource !== resources.namespaces) return;
  if (verdict.action === 'refuse') return;
  const live = (await keys.read([key])).get(key);
  if (live === undefined || isMarkedForDeletion(await inspectValue(live.value))) return;
  const [old, now] = [await decodeExactly(stored.value), await decodeExactly(live.value)];
  if (!old || !now || isSame(old['spec'], now['spec'])) return;
  if (!isSame(essenceOf(old, undefined).metadata, essenceOf(now, undefined).metadata)) {
    namespace.verdict = lostFinalizer;
    return;
  }
  namespace.live = { ...namespace.live, modRevision: live.modRevision };
  [namespace.verdict, namespace.writtenAt] = [{ action: 'overwrite' }, undefined];
  await writeKeys([namespace], keys);
}
