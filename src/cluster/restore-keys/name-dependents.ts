import { namespaceKey, parseObjectKey } from '../../adapters/kubernetes/storage-key.ts';
import { isReaction, isReleaseRecord } from '../../adapters/kubernetes/undo-rules.ts';
import { E2dError } from '../../base/errors/e2d-error.ts';
import { markedWarning } from './advice.ts';
import { addWarning, isWritten, type PlannedKey } from './key-plan.ts';
import type { KeySource } from './key-source.ts';
import { printableKey } from './selector.ts';
import { withDependents } from './undo/dependents.ts';
import { findDeletions } from './undo/find-deletions.ts';
import { readKeyHistories } from './undo/key-histories.ts';
import { afterRevision, startAfter } from './undo/timeline-changes.ts';

const maxNamed = 20;
const releaseWarning =
  'After "helm uninstall", it may come back as uninstalling, and cluster-scoped objects of the ' +
  'release stay missing. To get the whole release back, use "e2d undo" instead.';

/** Warns about what was deleted with the restored objects, but is not selected. */
export async function nameDependents(
  { deletion, revision, values, context }: KeySource,
  keys: readonly PlannedKey[],
  root: string,
): Promise<void> {
  const objects = keys.filter((one) => isWritten(one) && parseObjectKey(one.key, root));
  if (deletion === undefined || deletion.end.isInGap || objects.length === 0) return;
  const restored = new Set(objects.map(({ key }) => key));
  for (const planned of objects) {
    const object = parseObjectKey(planned.key, root);
    if (isReleaseRecord(object) && !restored.has(namespaceKey(object?.namespace ?? '', root)))
      addWarning(planned, releaseWarning);
  }
  const isOmitted = (key: string) => {
    const object = parseObjectKey(key, root);
    return !values.has(key) && object !== null && !isReaction(object, false);
  };
  try {
    if (await startAfter(afterRevision(revision), context)) return;
    const first = revision + 1;
    const span = { first, endMs: deletion.end.seenMs, deleted: [] };
    const { steps, hiddenMarks, mayBeMarked } = await findDeletions(span, root, context);
    for (const one of objects) {
      const { encryptionKey, modRevision, version } = one.stored;
      const isUnclear = mayBeMarked.has(one.key) && encryptionKey !== undefined && version > 1;
      if (isUnclear || hiddenMarks.has(modRevision)) addWarning(one, markedWarning(one));
    }
    if (![...steps.keys()].some(isOmitted)) return;
    const histories = await readKeyHistories(
      steps,
      { first, root, hiddenMarks },
      { ...context, warn: () => {} },
    );
    const omitted = [...withDependents(restored, histories, root)].filter(isOmitted);
    const live = await context.keys.read(omitted);
    const missing = omitted.filter((key) => !live.has(key));
    if (missing.length === 0) return;
    const more = missing.length > maxNamed ? ` and ${missing.length - maxNamed} more` : '';
    context.warn(
      'These objects were deleted with the selected ones, and are not restored: ' +
        `${missing.slice(0, maxNamed).map(printableKey).join(', ')}${more}. Select them too, or ` +
        'use "e2d undo".',
    );
  } catch (error) {
    if (!(error instanceof E2dError) || context.signal.aborted) throw error;
    context.warn(`Cannot check what was deleted with the selected objects: ${error.message}`);
  }
}
