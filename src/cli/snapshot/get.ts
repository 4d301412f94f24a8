import { stat } from 'node:fs/promises';
import { resolve } from 'node:path';
import { distrustOf } from '../../../machines/backup/encryption.ts';
import type { RestorePlan } from '../../../machines/backup/planner/types.ts';
import type { RevisionBump } from '../../../machines/backup/revision-bump.ts';
import type { SnapshotEntry } from '../../../machines/backup/snapshot-entry.ts';
import { parseRestorePointName, utcSeconds } from '../../../machines/backup/snapshot-id.ts';
import { countOf } from '../../../machines/phrases.ts';
import { shellQuote } from '../../../machines/shell-quote.ts';
import { anySignal } from '../../base/clock/deadline.ts';
import { E2dError } from '../../base/errors/e2d-error.ts';
import { requirePlan, runWithPlan } from '../../cluster/backup/change-log/follow-plan.ts';
import { nameOfPlan } from '../../cluster/backup/change-log/point-names.ts';
import type { BackupReader } from '../../cluster/backup/listing/backup-reader.ts';
import { findEntry } from '../../cluster/backup/listing/find.ts';
import { restoreTargetFor } from '../../cluster/backup/listing/restorable-points.ts';
import { requireSpaceForFile } from '../../cluster/backup/snapshots/disk-space.ts';
import type { FetchRequest } from '../../cluster/backup/snapshots/fetch-snapshot.ts';
import { fetchStored } from '../../cluster/backup/snapshots/fetch-stored.ts';
import { laterChangesWarnings, previewPlan } from '../../cluster/recovery/restore-point.ts';
import { describeVerification } from '../../cluster/restore/describe-verification.ts';
import type { RestoreProgressCallbacks } from '../../cluster/restore/fetch-plan.ts';
import type { Invocation } from '../command.ts';
import { formatAge, formatSize } from '../output/amounts.ts';
import { byteProgress } from '../output/byte-progress.ts';
import { commandLineWith } from '../output/command-line.ts';
import { commandFlag, isOn, usageError } from '../own-flags.ts';
import { pinnedTo, requestOf } from '../restore/restore-point.ts';
import { listenForHangUp } from '../stop-signals.ts';
import { chosenLineage, readBackup } from './backup-history.ts';
import { type BuildRequest, buildExport } from './build-export.ts';
import { unfinishedExportWarnings } from './export-directory.ts';
import { pointInTimeOf } from './point-in-time.ts';
import { inStore, printWarnings, type StoreSession } from './session.ts';

type GetRequest = FetchRequest & RestoreProgressCallbacks & Pick<BuildRequest, 'onDefragment'>;

export async function run(invocation: Invocation): Promise<number> {
  const output = commandFlag('output', invocation) as string | undefined;
  if (output === undefined) {
    throw usageError('--output FILE is required.', invocation);
  }
  // The default reaction to a closed terminal would leave the unencrypted data behind.
  const { hangUp, release } = listenForHangUp();
  return save(output, invocation, hangUp.signal).finally(release);
}

function save(output: string, invocation: Invocation, hangUp: AbortSignal): Promise<number> {
  return inStore(invocation, async (opened) => {
    const session = { ...opened, signal: anySignal([opened.signal, hangUp]) };
    const { terminal } = invocation;
    const path = resolve(session.environment.cwd, output);
    // Any other problem with the path is reported when the file is created.
    if ((await stat(path).catch(() => null))?.isDirectory()) {
      throw new E2dError(`Cannot write ${path}: it is a directory.`, {
        code: 'E2D_OUTPUT_FILE',
        remedy: 'Pass a file name to --output.',
      });
    }
    printWarnings(await unfinishedExportWarnings(path), invocation);
    const progress = byteProgress(terminal);
    const requestFor = ({ storedBytes: totalBytes }: SnapshotEntry): GetRequest => ({
      to: path,
      signal: session.signal,
      onProgress: (doneBytes) => progress.show({ what: 'Fetching', doneBytes, totalBytes }),
      onReplay: progress.showReplay,
      onDefragment: (doneBytes, totalBytes) =>
        progress.show({ what: 'Defragmenting', doneBytes, totalBytes }),
    });
    const backup = await readBackup(session, invocation);
    const context = {
      ...session,
      invocation,
      backup,
      lineage: await chosenLineage(invocation, session, backup),
      requestFor,
    };
    const get = isOn('as-stored', invocation) ? getStored : getPlanned;
    const { id, point, verification, ...written } = await get(context)
      .catch((error: unknown) => {
        throw pointInTimeOf(invocation) === null ? error : withCommands(error, invocation);
      })
      .finally(() => progress.end());
    if (isOn('json', invocation)) {
      terminal.out(`${JSON.stringify({ id, path, ...written }, null, 2)}\n`);
      return 0;
    }
    const keys = written.keys === null ? '' : `${countOf(written.keys, 'key')}, `;
    terminal.out(
      `Saved snapshot ${id} to ${path}\n  ${point}\n  ${verification}\n${describeBump(written)}` +
        `  ${keys}${formatSize(written.sizeBytes)}, SHA-256 ${written.sha256}\n` +
        nextStep(path, written),
    );
    return 0;
  });
}

/** Adds the full command for each point that an error offers, `without` these options. */
export function withCommands(
  error: unknown,
  invocation: Invocation,
  without: readonly string[] = [],
): unknown {
  if (!(error instanceof E2dError) || error.restorePoints.length === 0) return error;
  const { message, code, remedy = '', restorePoints, cause } = error;
  const commands = restorePoints.map(
    (name) => `\n  ${commandLineWith('', pinnedTo(name, invocation), without).trimEnd()}`,
  );
  const advice = `${remedy} Run${commands.length > 1 ? ' one of' : ''}:${commands.join('')}`;
  return new E2dError(message, { code, remedy: advice, restorePoints, cause });
}

interface Written extends Partial<RevisionBump> {
  /** The snapshot's id, or `ID@REVISION`. */
  readonly id: string;
  /** The revision and the age of the data. */
  readonly point: string;
  readonly verification: string;
  readonly verifiedRevision: number | null;
  /** Null if the bytes are in their stored form, or damaged. */
  readonly keys: number | null;
  readonly sizeBytes: number;
  readonly sha256: string;
  /** Null if the bytes are in their stored form. */
  readonly hasTrailer: boolean | null;
}

/** S5: the backup store cannot know of a restore that happened while nothing was backed up. */
function describeBump({ revision, highestStoredRevision }: Partial<RevisionBump>): string {
  if (revision === undefined) return '';
  return (
    `  bumped to revision ${revision}; the highest in the backup store is ${highestStoredRevision}\n` +
    `  if you restored the cluster after its last backup, check that its current revision is far below ${revision}\n`
  );
}

/**
 * Returns the etcdutl command that restores the file. Snapshots from the original e2d lack etcd's
 * hash, so that check is skipped. Empty if the bytes are in their stored form.
 */
function nextStep(path: string, { hasTrailer }: Pick<Written, 'hasTrailer'>): string {
  if (hasTrailer === null) return '';
  const skip = hasTrailer ? '' : ' --skip-hash-check';
  return `  to restore it: etcdutl snapshot restore ${shellQuote(path)}${skip} --data-dir DIR\n`;
}

/** S24: `latest` is old if the backup has stopped, so the age is always shown. */
function describePoint(entry: SnapshotEntry, changedAtMs?: number): string {
  const revision = entry.kind === 'e2d' ? `revision ${entry.record.revision}, ` : '';
  const atMs = changedAtMs ?? Date.parse(entry.takenAt);
  const event = changedAtMs === undefined ? 'taken' : 'last write';
  return `${revision}${event} ${formatAge(Date.now() - atMs)} ago (${utcSeconds(atMs)})`;
}

export async function describePlan(plan: RestorePlan, backup: BackupReader): Promise<string> {
  const { shown, changedAtMs } = await previewPlan(plan, backup);
  return describePoint(shown, changedAtMs);
}

interface GetContext extends StoreSession {
  readonly invocation: Invocation;
  readonly backup: BackupReader;
  readonly lineage: string | null;
  readonly requestFor: (entry: SnapshotEntry) => GetRequest;
}

async function getStored({
  invocation,
  backup,
  lineage,
  snapshots,
  requestFor,
}: GetContext): Promise<Written> {
  const name = invocation.argument ?? '';
  if (pointInTimeOf(invocation) !== null || parseRestorePointName(name).revision !== null) {
    throw usageError(
      '--as-stored downloads only a snapshot, and cannot be used with a time or revision.',
      invocation,
    );
  }
  if (commandFlag('bump-revision', invocation) !== undefined) {
    throw usageError('Pass --as-stored or --bump-revision, not both.', invocation);
  }
  const entry = findEntry(backup.listing.entries, name, lineage);
  // S40: the planner words the question.
  if (name === 'latest' && entry.kind === 'e2d' && entry.record.dataLoss)
    await requirePlan(backup, {
      request: { kind: 'latest' },
      seeker: restoreTargetFor(lineage, backup),
    });
  if (backup.onUnencrypted && (await backup.unencryptedIn({ entry, ranges: [] })))
    backup.onUnencrypted(`${distrustOf(`Backup ${entry.id}`)}.`);
  const request = requestFor(entry);
  await requireSpaceForFile(request.to, entry.storedBytes);
  const { storedBytes, storedSha256 } = await fetchStored(entry, snapshots, request);
  const point = describePoint(entry);
  return {
    id: entry.id,
    point,
    sizeBytes: storedBytes,
    sha256: storedSha256,
    hasTrailer: null,
    verification: describeVerification(null, null),
    verifiedRevision: null,
    keys: null,
  };
}

async function getPlanned({
  invocation,
  backup,
  lineage,
  snapshots,
  requestFor,
}: GetContext): Promise<Written> {
  const { argument } = invocation;
  if (argument === undefined && pointInTimeOf(invocation) === null) {
    throw usageError('Pass a snapshot ID, "latest", --to-time or --to-revision.', invocation);
  }
  const query = {
    request: requestOf(invocation, backup),
    seeker: restoreTargetFor(lineage, backup),
  };
  return runWithPlan(backup, query, async (plan) => {
    const request = requestFor(plan.entry);
    const id = nameOfPlan(plan);
    const point = await describePlan(plan, backup);
    printWarnings(plan.warnings, invocation);
    printWarnings(await laterChangesWarnings(plan, backup), invocation);
    const built = await buildExport(plan, { ...request, snapshots, backup, invocation });
    const verification = describeVerification(built.verifiedRevision, plan.revision);
    return { id, point, verification, ...built };
  });
}
