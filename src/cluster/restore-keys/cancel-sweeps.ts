import { decodeExactly } from '../../adapters/kubernetes/decode.ts';
import { isSame } from '../../adapters/kubernetes/exact-json.ts';
import { inspectValue, isMarkedForDeletion } from '../../adapters/kubernetes/object-summary.ts';
import { resources } from '../../adapters/kubernetes/resources.ts';
import { parseObjectKey } from '../../adapters/kubernetes/storage-key.ts';
import { containersOf, isSwept, undoRules } from '../../adapters/kubernetes/undo-rules.ts';
import { essenceOf } from '../../adapters/kubernetes/value-content.ts';
import { systemClock } from '../../base/clock/clock.ts';
import { pause } from '../../base/clock/pause.ts';
import { latin1Of } from '../backup/key-history/key-selection.ts';
import {
  cancelsDeletion,
  changedSincePreview,
  isWritten,
  type KeyGroup,
  type PlannedKey,
  type RestoreOptions,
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
const maxWaits = 30;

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
    if (swept.length + finished.length === 0) break;
    await writeKeys(swept, context.keys);
    cancelled = cancelled.concat(swept.filter(isWritten));
    const keys = cancelled.concat(swept, finished).map(({ key }) => key);
    const isContent = (key: string) => {
      const object = parseObjectKey(key, root);
      return (
        object !== null && [key, ...containersOf(object, root)].some((one) => keys.includes(one))
      );
    };
    const endedAt = await (swept.length > 0
      ? awaitLastPass(isContent, context)
      : liveRevision(context));
    for (const one of cancelled) await restoreFinalizers(one, root, context);
    const source = await reread({ keys, endedAt });
    const shown = new Map(previewed.flat().map((one) => [one.key, one]));
    const values = [...source.values].filter(
      ([key]) =>
        (shown.has(key) || parseObjectKey(key, root)) && !cancelled.some((one) => one.key === key),
    );
    const fresh = { ...options, ...(source.outcomes && { outcomes: source.outcomes }) };
    groups = await planKeys(new Map(values), context.keys, fresh, context.signal);
    for (const planned of groups.flat()) keepToPreview(planned, shown.get(planned.key), isContent);
  }
  return cancelled.length === 0 ? groups : [cancelled, ...groups];
}

/** S39: the operator has confirmed the preview. Only the cancelled deletion may add to it. */
function keepToPreview(
  planned: PlannedKey,
  shown: PlannedKey | undefined,
  isContent: (key: string) => boolean,
): void {
  if (!isWritten(planned)) return;
  const isDeleted = planned.live === undefined || cancelsDeletion(planned);
  if (isDeleted && (shown === undefined || isContent(planned.key))) return;
  const isAsShown =
    planned.liveDigest === undefined
      ? planned.live?.modRevision === shown?.live?.modRevision
      : planned.liveDigest === shown?.liveDigest;
  if (shown !== undefined && !isWritten(shown)) planned.verdict = shown.verdict;
  else if (!isAsShown) planned.verdict = changedSincePreview;
}

/** Waits until nothing more is deleted, and returns the revision at that time. */
async function awaitLastPass(
  isContent: (key: string) => boolean,
  context: Context,
): Promise<number> {
  context.inform('Waiting for Kubernetes to notice that the deletion is cancelled.');
  const timeoutMs = undoRules.sweep.passMs;
  let last = await liveRevision(context);
  for (let waits = 0; waits < maxWaits; waits++) {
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
    if (!isActive) return last;
  }
  context.warn(
    'Objects in it are still being deleted. Afterwards, look at the list of "e2d undo".',
  );
  return last;
}

/**
 * At the end of its pass, the controller removes its finalizer from the namespace, even if that is
 * no longer marked. The next deletion of that namespace would then leave its contents behind.
 */
async function restoreFinalizers(
  namespace: PlannedKey,
  root: string,
  { keys, warn }: Context,
): Promise<void> {
  const { key, stored } = namespace;
  if (parseObjectKey(key, root)?.resource !== resources.namespaces) return;
  const live = (await keys.read([key])).get(key);
  if (live === undefined || isMarkedForDeletion(await inspectValue(live.value))) return;
  const [old, now] = [await decodeExactly(stored.value), await decodeExactly(live.value)];
  if (!old || !now || isSame(old['spec'], now['spec'])) return;
  if (!isSame(essenceOf(old, undefined).metadata, essenceOf(now, undefined).metadata))
    return warn(
      `The namespace ${now.metadata['name']} has lost its finalizer, and was changed since. Put "kubernetes" back into spec.finalizers through its subresource "finalize".`,
    );
  [namespace.live, namespace.writtenAt] = [
    { ...namespace.live, modRevision: live.modRevision },
    undefined,
  ];
  await writeKeys([namespace], keys);
}
