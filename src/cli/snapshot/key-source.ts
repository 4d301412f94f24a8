import {
  type History,
  historiesOfLineage,
  historyIndexAt,
} from '../../../machines/backup/histories.ts';
import { historiesOf } from '../../../machines/backup/planner/plan-restore.ts';
import { shellQuote } from '../../../machines/shell-quote.ts';
import { awaitBackupOfDeletions } from '../../backup/restore-keys/await-backup.ts';
import {
  type BeforeDeletion,
  readBeforeDeletion,
} from '../../backup/restore-keys/find-deletion.ts';
import type { Selector } from '../../backup/restore-keys/selector.ts';
import { readStoredValues, type StoredValues } from '../../backup/restore-keys/stored-values.ts';
import { runWithPlan } from '../../backup/snapshots/follow-plan.ts';
import { E2dError } from '../../errors/e2d-error.ts';
import { ignoreAuthError } from '../../etcd/client/etcd-error.ts';
import { readClusterRecord } from '../../etcd/membership/cluster-record.ts';
import { isMarkedForDeletion } from '../../kubernetes/object-summary.ts';
import { namespaceKey } from '../../kubernetes/storage-key.ts';
import type { Invocation } from '../command.ts';
import { withOwnEtcd } from '../etcd/own-cluster.ts';
import { commandFlag } from '../own-flags.ts';
import { type BackupHistory, queryFor } from './backup-history.ts';
import { toPointInTime } from './point-in-time.ts';
import type { GivenTime } from './point-in-time-flags.ts';
import { printWarnings } from './session.ts';

/** The values that `restore-keys` writes back. With `--at`, it has no `deletion`. */
export interface KeySource extends StoredValues, Partial<Omit<BeforeDeletion, keyof StoredValues>> {
  /** The flags that select the same restore point again. Empty if there are none. */
  readonly pinFlags: readonly string[];
}

/** Reads the selected keys at `--at`, or else from before their most recent deletion. */
export async function readKeySource(
  selector: Selector,
  listed: BackupHistory,
  invocation: Invocation,
): Promise<KeySource> {
  const at = commandFlag('at', invocation) as GivenTime | { readonly revision: number } | undefined;
  const history = await compareWithCluster(selector, listed, invocation);
  const found = await (at === undefined
    ? readBeforeDeletion(selector, history)
    : runWithPlan(history.backup, queryFor(toPointInTime(at), history, '--at'), (plan) =>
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
  printWarnings(found.plan.warnings, invocation);
  requireRestorable(found, selector);
  const latest = history.lived[0]?.snapshots ?? [];
  const isOfLatestHistory = latest.some(({ id }) => id === found.plan.entry.id);
  if (at === undefined && !isOfLatestHistory) {
    const warning = 'This deletion is from before the cluster was restored or rolled back.';
    printWarnings([warning], invocation);
  }
  const pinFlags = isOfLatestHistory ? [`--at ${found.revision}`] : pinOlder(found, history);
  return { ...found, pinFlags };
}

/** After a rollback, a later history can have a revision with the same number. */
function pinOlder({ revision, plan: { entry } }: StoredValues, history: BackupHistory): string[] {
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

/** Warns if the backup is of another cluster. Without `--at`, it waits for recent deletions. */
function compareWithCluster(
  selector: Selector,
  history: BackupHistory,
  invocation: Invocation,
): Promise<BackupHistory> {
  return withOwnEtcd(invocation, history, async (etcd) => {
    const record = await readClusterRecord(etcd, { signal: history.signal }).catch(ignoreAuthError);
    const [running, stored] = [record?.lineage, history.lived[0]?.lineage];
    if (stored === undefined) return history;
    // The record may have been deleted with the other keys, or this user may not read it.
    if (running !== undefined && running !== stored) {
      const warning = `The backup is of lineage ${stored}, but the cluster is lineage ${running}.`;
      printWarnings([warning], invocation);
      return history;
    }
    if (commandFlag('at', invocation) !== undefined) return history;
    const backup = await awaitBackupOfDeletions(selector, history, {
      etcd,
      timeoutMs: commandFlag('wait', invocation) as number,
      onWait: (revision) =>
        invocation.terminal.err(`Waiting for the backup to reach revision ${revision}.\n`),
    });
    const histories = historiesOf(backup.listing.entries, history.seeker);
    return { ...history, backup, lived: 'kind' in histories ? history.lived : histories };
  });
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
