import { gapAfter, hasSnapshot } from '../../../machines/backup/graph/timeline.ts';
import { revisions } from '../../../machines/backup/planner/refusals.ts';
import { shellQuote } from '../../../machines/shell-quote.ts';
import { isMarkedForDeletion } from '../../adapters/kubernetes/object-summary.ts';
import { isInNamespace, namespaceKey } from '../../adapters/kubernetes/storage-key.ts';
import { E2dError } from '../../base/errors/e2d-error.ts';
import { runWithPlan } from '../backup/change-log/follow-plan.ts';
import { keyNamed } from '../backup/key-history/key-names.ts';
import { catchUpWithCluster } from './await-backup.ts';
import { type BeforeDeletion, readBeforeDeletion } from './find-deletion.ts';
import type { KeyRow } from './key-plan.ts';
import {
  type KeyContext,
  nameOfValues,
  pointName,
  type RestoreContext,
  type RestoreRequest,
  readOnlyQuery,
} from './request.ts';
import { printableKey, type Selector } from './selector.ts';
import { readStoredValues, type StoredValues } from './stored-values.ts';

/** The values that `restore-keys` writes back. With `--at`, it has no `deletion`. */
export interface KeySource extends StoredValues, Partial<Omit<BeforeDeletion, keyof StoredValues>> {
  /** The backup that they were read from, which has caught up with the cluster. */
  readonly context: RestoreContext;
  /** The `--at` that selects the same restore point again. */
  readonly name: string;
  /** The `--at` that also undoes the previous deletion, if one was seen. */
  readonly earlierPoint?: string;
}

/** Reads the selected keys at a point in time, or else from before their most recent deletion. */
export async function readKeySource(
  request: RestoreRequest,
  listed: RestoreContext,
): Promise<KeySource> {
  const { selector, at } = request;
  const history = await catchUpWithCluster(request, listed, 'deletion');
  const found = await (at === null
    ? readBeforeDeletion(selector, history)
    : runWithPlan(history.backup, readOnlyQuery(at, history), (plan) =>
        readStoredValues(plan, selector, history),
      ));
  if (found === null) {
    throw new E2dError('The change log has no deletion of the selected keys.', {
      code: 'E2D_DELETION_UNKNOWN',
      remedy:
        'Check the key names. "e2d snapshot log --deletions --since 1h" lists recent deletions. ' +
        'To restore keys that were changed but not deleted, pass --at and --overwrite.',
    });
  }
  for (const warning of found.plan.warnings) history.warn(warning);
  if (found.unselected.length > 0) history.warn(unselectedWarning(found, selector));
  requireRestorable(found, selector);
  const source: KeySource = { ...found, context: history, name: nameOfValues(found, history) };
  warnOfGaps(source, history);
  const earlier = source.deletion?.previous?.start.revision;
  if (earlier === undefined) return source;
  return { ...source, earlierPoint: nameOfValues({ ...found, revision: earlier - 1 }, history) };
}

/** S26: says what the gaps around a deletion may hide. */
function warnOfGaps({ deletion, plan, revision }: KeySource, context: KeyContext): void {
  if (deletion === undefined) return;
  const { lived, backup, warn } = context;
  const gaps = lived.map((history) => gapAfter(history, backup.contents.logs));
  const index = lived.findIndex((history) => hasSnapshot(history, plan.entry));
  const { isInGap, seenMs } = deletion.end;
  if (isInGap) {
    warn(
      `The deletion fell into a gap in the backup, after revision ${deletion.end.revision - 1} and ` +
        `before ${new Date(seenMs).toISOString()}. These are the last known values, from revision ` +
        `${revision}. The keys may have changed in the gap before they were deleted.`,
    );
  }
  for (const gap of gaps.slice(1, index + 1)) {
    if (gap?.hides === 'restore') {
      warn(
        `This ${isInGap ? 'data' : 'deletion'} is from before the cluster was restored or reverted.`,
      );
    } else if (gap?.hides === 'writes' && gap.toMs !== seenMs) {
      warn(
        `The change log lacks ${revisions(gap.before.revision + 1, gap.after.revision)}, after ` +
          'this deletion. If the keys were written and deleted again there, those values are lost.',
      );
    }
  }
  const earlier = gaps[index + 1];
  if (earlier?.event !== 'gap' || !deletion.couldStartAt(earlier.toMs)) return;
  warn(
    `The deletion may have begun before the gap in the backup that ended at ` +
      `${earlier.after.entry.takenAt}. Keys that were deleted earlier are not restored. To list ` +
      `them, run the command again afterwards with --dry-run --at ${pointName(earlier.before, context)}.`,
  );
}

/** A mistyped selector must not go unnoticed because another one matches. */
export function unmatchedSelectors(
  { selection, namespace, root }: Selector,
  { values }: KeySource,
): KeyRow[] {
  const keys = [...values.keys()];
  const names = selection.names.map(keyNamed).filter((name) => !values.has(name));
  if (namespace !== null && !keys.some((key) => isInNamespace(key, namespace, root)))
    names.push(namespaceKey(namespace, root));
  const prefixes = selection.prefixes
    .map(keyNamed)
    .filter((prefix) => !keys.some((key) => key.startsWith(prefix)));
  const rowsOf = (missing: readonly string[], problem: string) => {
    const message = `${problem} at the restore point. Check the spelling, or pass another --at.`;
    const verdict = { action: 'refuse', reason: 'not-found', message } as const;
    return [...new Set(missing)].map((key) => ({ key, verdict, warnings: [] }));
  };
  return [...rowsOf(names, 'It did not exist'), ...rowsOf(prefixes, 'No key had this prefix')];
}

function unselectedWarning({ unselected }: StoredValues, { namespace, root }: Selector): string {
  const prefixes = new Set(unselected.map((key) => key.slice(0, key.lastIndexOf('/') + 1)));
  const flags = [...prefixes].map((prefix) => `--prefix ${shellQuote(printableKey(prefix))}`);
  return (
    `The namespace ${namespace} also has objects that are not stored directly under ${root}. ` +
    `They are not restored unless you add: ${flags.join(' ')}`
  );
}

function requireRestorable(
  { values, revision }: StoredValues,
  { namespace, root }: Selector,
): void {
  const remedy = 'Omit --at, or find an earlier revision with "e2d snapshot log".';
  if (values.size === 0) {
    const message = `None of the selected keys existed at revision ${revision}.`;
    throw new E2dError(message, { code: 'E2D_KEY_UNKNOWN', remedy });
  }
  if (namespace !== null && isMarkedForDeletion(values.get(namespaceKey(namespace, root)))) {
    const message = `The namespace ${namespace} was already being deleted at revision ${revision}.`;
    throw new E2dError(message, { code: 'E2D_KEY_TERMINATING', remedy });
  }
}
