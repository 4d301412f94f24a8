import { isListedAsEncrypted } from '../../../machines/backup/encryption.ts';
import { hasLineage } from '../../../machines/backup/graph/graph.ts';
import { externalClusterOf, type History } from '../../../machines/backup/graph/histories.ts';
import type { SnapshotEntry } from '../../../machines/backup/snapshot-entry.ts';
import { isE2dEntry } from '../../../machines/backup/snapshot-order.ts';
import { resolvePaths } from '../../base/config/paths.ts';
import { E2dError } from '../../base/errors/e2d-error.ts';
import type { ReadContext } from '../../cluster/backup/key-history/keys-at.ts';
import { BackupReader, type RestoreRequester } from '../../cluster/backup/listing/backup-reader.ts';
import { findEntry } from '../../cluster/backup/listing/find.ts';
import { restoreTargetFor } from '../../cluster/backup/listing/restorable-points.ts';
import { hasEncryptionKey } from '../../cluster/backup/open-snapshots.ts';
import { askLocalStatus } from '../client/ask-reports.ts';
import type { Invocation } from '../command.ts';
import { byteProgress } from '../output/byte-progress.ts';
import type { Terminal } from '../output/terminal.ts';
import { commandFlag, namesExternalEtcd } from '../own-flags.ts';
import type { Session } from '../session.ts';
import { namedBackup } from './choose-store.ts';
import { inStore, printWarnings, type StoreSession } from './session.ts';

/** A store that never answers takes minutes to fail. */
const slowListingMs = 20_000;

/** Lists the backup store for the planner, and warns about anything that the listing skipped. */
export async function readBackup(
  { snapshots, signal }: Pick<StoreSession, 'snapshots' | 'signal'>,
  invocation: Pick<Invocation, 'terminal'>,
): Promise<BackupReader> {
  const notice = setTimeout(
    () => invocation.terminal.err('Still waiting for the backup store.\n'),
    slowListingMs,
  );
  const backup = await BackupReader.open(snapshots, { signal }).finally(() => clearTimeout(notice));
  printWarnings(backup.listing.problems, invocation);
  backup.requiresEncryption = hasEncryptionKey(snapshots);
  if (expectsEncryption(snapshots, backup)) {
    let hasWarned = false;
    backup.onUnencrypted = (warning) => {
      if (!hasWarned) printWarnings([warning], invocation);
      hasWarned = true;
    };
  }
  return backup;
}

/** S34: a CA key alone does not imply encryption, because TLS and gossip use it too. */
function expectsEncryption(snapshots: StoreSession['snapshots'], { listing }: BackupReader) {
  if (hasEncryptionKey(snapshots)) return true;
  const { isEncryptionTurnedOff, readKeyFiles } = snapshots.config;
  const hasEncrypted = listing.entries.some(isListedAsEncrypted);
  return (
    !isEncryptionTurnedOff && readKeyFiles.some(({ kind }) => kind !== 'ca-key' || hasEncrypted)
  );
}

/** One cluster's history in the backup store. */
export interface BackupHistory extends StoreSession {
  readonly backup: BackupReader;
  /** The lineage and etcd version for which the planner selects a snapshot. */
  readonly seeker: RestoreRequester;
  /** The cluster's timeline: the histories that it went through, the latest first. */
  readonly lived: readonly History[];
}

/**
 * Like `inStore`, for the cluster that `--lineage` names or else the local one. Throws
 * `E2D_SNAPSHOT_UNKNOWN` if that is ambiguous.
 */
export async function withBackupHistory(
  invocation: Invocation,
  work: (history: BackupHistory) => Promise<number>,
): Promise<number> {
  return inStore(invocation, async (session) => {
    const backup = await readBackup(session, invocation);
    const { showReplay, end } = byteProgress(invocation.terminal);
    backup.progress = { show: (done, total) => showReplay({ done, total }, 'Reading'), end };
    const lineage = await chosenLineage(invocation, session, backup);
    const requester = restoreTargetFor(lineage, backup);
    const histories = await backup.histories(requester);
    if ('kind' in histories) {
      const remedy = 'Pass the lineage, or one of its snapshot IDs, with --lineage.';
      throw new E2dError(histories.message, { code: 'E2D_SNAPSHOT_UNKNOWN', remedy });
    }
    return work({ ...session, backup, seeker: requester, lived: histories });
  });
}

/** Runs `read` with a progress line for the change log and for each snapshot that it downloads. */
export async function withReadProgress<T>(
  history: BackupHistory,
  terminal: Terminal,
  read: (context: BackupHistory & ReadContext) => Promise<T>,
): Promise<T> {
  const { show, showReplay, end } = byteProgress(terminal);
  const { backup } = history;
  const earlier = backup.progress;
  backup.progress = { show: (done, total) => showReplay({ done, total }, 'Reading'), end };
  const onDownload = (doneBytes: number, totalBytes: number) =>
    show({ what: 'Downloading', doneBytes, totalBytes });
  try {
    return await read({ ...history, onDownload });
  } finally {
    end();
    backup.progress = earlier;
  }
}

/** Returns the lineage that `--lineage` names, or else that of the local cluster. */
export async function chosenLineage(
  invocation: Invocation,
  session: Session,
  backup: BackupReader,
): Promise<string | null> {
  const named = commandFlag('lineage', invocation) as string | undefined;
  if (named !== undefined) return lineageNamed(named, backup.listing.entries);
  const isExternal = namesExternalEtcd(invocation);
  const report = await (isExternal ? namedBackup(session, invocation) : localStatus(session));
  const lineage = report?.cluster.lineage ?? null;
  if (!report?.backupOnly) return lineage;
  // The lineage of an `e2d backup` may lack the latest writes, so it is used only to choose among
  // several clusters.
  const lived = await backup.histories(restoreTargetFor(null, backup));
  const clusterId = 'kind' in lived ? null : externalClusterOf(lived)?.clusterId;
  return clusterId === report.cluster.id ? null : lineage;
}

/**
 * Returns the local cluster's lineage, or null if no node runs here or this user may not query it.
 * The backup store alone must then identify the cluster, as on any other machine.
 */
export async function localLineage(session: Session): Promise<string | null> {
  const report = await localStatus(session);
  // The lineage of an `e2d backup` need not be the one with the latest writes.
  return report?.backupOnly ? null : (report?.cluster.lineage ?? null);
}

function localStatus({ values, environment }: Session) {
  return askLocalStatus(resolvePaths(values, environment).stateDir).catch((problem) => {
    if (problem instanceof E2dError && problem.code === 'E2D_CONTROL_DENIED') return null;
    throw problem;
  });
}

function lineageNamed(text: string, entries: readonly SnapshotEntry[]): string {
  if (hasLineage(entries, text)) return text;
  if (text !== 'latest' && entries.length > 0 && !entries.some(({ id }) => id.startsWith(text))) {
    const names = entries.filter(isE2dEntry).map(({ record }) => record.lineage);
    const similar = names.find((name) => name.startsWith(text));
    throw new E2dError(`Lineage "${text}" was not found.`, {
      code: 'E2D_SNAPSHOT_UNKNOWN',
      remedy: similar ? `Did you mean ${similar}?` : 'Run "e2d snapshot list" to see the lineages.',
    });
  }
  const entry = findEntry(entries, text);
  return isE2dEntry(entry) ? entry.record.lineage : text;
}
