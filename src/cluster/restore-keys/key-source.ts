import {
  type History,
  historiesOfLineage,
  historyIndexAt,
} from '../../../machines/backup/histories.ts';
import { takenAtMs } from '../../../machines/backup/snapshot-order.ts';
import { shellQuote } from '../../../machines/shell-quote.ts';
import { isMarkedForDeletion } from '../../adapters/kubernetes/object-summary.ts';
import { isInNamespace, namespaceKey } from '../../adapters/kubernetes/storage-key.ts';
import { E2dError } from '../../base/errors/e2d-error.ts';
import { runWithPlan } from '../backup/change-log/follow-plan.ts';
import { latin1Of } from '../backup/key-history/key-selection.ts';
import { catchUpWithCluster } from './await-backup.ts';
import { type BeforeDeletion, readBeforeDeletion } from './find-deletion.ts';
import type { KeyRow } from './key-plan.ts';
import {
  type KeyContext,
  type RestoreContext,
  type RestoreRequest,
  readOnlyQuery,
} from './request.ts';
import { printableKey, type Selector } from './selector.ts';
import { readStoredValues, type StoredValues } from './stored-values.ts';

/** The values that `restore-keys` writes back. With `--at`, it has no `deletion`. */
export interface KeySource extends StoredValues, Partial<Omit<BeforeDeletion, keyof StoredValues>> {
  /** The flags that select the same restore point again. Empty if there are none. */
  readonly pinFlags: readonly string[];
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
  const latest = history.lived[0]?.snapshots ?? [];
  const isOfLatestHistory = latest.some(({ id }) => id === found.plan.entry.id);
  const pinFlags = isOfLatestHistory ? [`--at ${found.revision}`] : pinOlder(found, history);
  if (at === null && !isOfLatestHistory) {
    requireNoLaterGap(found, history, pinFlags);
    history.warn('This deletion is from before the cluster was restored or rolled back.');
  }
  const source = { ...found, pinFlags };
  if (isOfLatestHistory) warnOfEarlierGap(source, history);
  return source;
}

/** The deletion may have begun while no copy of `e2d backup` was connected. */
function warnOfEarlierGap({ deletion }: KeySource, { lived, warn }: RestoreContext) {
  const { heir, lineage } = lived[1] ?? {};
  if (heir?.record.external === undefined || !deletion?.couldStartAt(takenAtMs(heir))) return;
  warn(
    `The deletion may have begun before this lineage did, at ${heir.takenAt}. Keys that were ` +
      `deleted earlier are not restored. To find them, run the command again with "--lineage ` +
      `${lineage}" and --at.`,
  );
}

/** S26: between two lineages of `e2d backup`, the keys may have been written and deleted again. */
function requireNoLaterGap(
  { plan }: StoredValues,
  { lived }: KeyContext,
  pinFlags: readonly string[],
): void {
  const history = lived.find(({ snapshots }) => snapshots.some(({ id }) => id === plan.entry.id));
  if (history?.heir?.record.external === undefined) return;
  throw new E2dError(
    `Cannot determine the most recent deletion. The last one in the backup is in the earlier ` +
      `lineage ${history.lineage}, and the writes between two lineages are not backed up.`,
    {
      code: 'E2D_DELETION_UNKNOWN',
      remedy: `To restore the keys from before that deletion, pass ${pinFlags.join(' ') || '--at'}.`,
    },
  );
}

/** After a rollback, a later history can have a revision with the same number. */
function pinOlder({ revision, plan: { entry } }: StoredValues, history: KeyContext): string[] {
  const resolvesIn = (histories: readonly History[]) => {
    const resolved = histories[historyIndexAt({ kind: 'revision', revision }, histories)];
    return resolved?.snapshots.some(({ id }) => id === entry.id);
  };
  if (resolvesIn(history.lived)) return [`--at ${revision}`];
  if (entry.kind !== 'e2d') return [];
  const { lineage } = entry.record;
  if (!resolvesIn(historiesOfLineage(history.backup.listing.entries, lineage))) return [];
  return [`--at ${revision}`, `--lineage ${shellQuote(lineage)}`];
}

/** A mistyped selector must not go unnoticed because another one matches. */
export function unmatchedSelectors(
  { selection, namespace, root }: Selector,
  { values }: KeySource,
): KeyRow[] {
  const keys = [...values.keys()];
  const names = selection.names.map(latin1Of).filter((name) => !values.has(name));
  if (namespace !== null && !keys.some((key) => isInNamespace(key, namespace, root)))
    names.push(namespaceKey(namespace, root));
  const prefixes = selection.prefixes
    .map(latin1Of)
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
