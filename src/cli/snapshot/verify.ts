import { mkdir, mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { distrustOf, isListedAsEncrypted } from '../../../machines/backup/encryption.ts';
import { otherClustersOf } from '../../../machines/backup/graph/copies.ts';
import { snapshotsOf } from '../../../machines/backup/graph/graph.ts';
import type { SnapshotEntry } from '../../../machines/backup/snapshot-entry.ts';
import type { EtcdBinaries } from '../../adapters/etcd/binaries/etcd-binaries.ts';
import { systemClock } from '../../base/clock/clock.ts';
import { E2dError, textOf } from '../../base/errors/e2d-error.ts';
import { BackupReader } from '../../cluster/backup/listing/backup-reader.ts';
import { findEntry } from '../../cluster/backup/listing/find.ts';
import { restoreTargetFor } from '../../cluster/backup/listing/restorable-points.ts';
import { lastLossWarnings } from '../../cluster/backup/reports/data-loss.ts';
import { reportedRestoreTest } from '../../cluster/backup/reports/restore-test-status.ts';
import {
  verifyForeignDatabase,
  verifyRecordedDatabase,
} from '../../cluster/backup/snapshots/verify-database.ts';
import type { RestoreProgressCallbacks } from '../../cluster/restore/fetch-plan.ts';
import { restoreTestEntry } from '../../cluster/restore/restore-test-entry.ts';
import type { Invocation } from '../command.ts';
import { byteProgress } from '../output/byte-progress.ts';
import { commandFlag, isOn, usageError } from '../own-flags.ts';
import { chosenLineage, localLineage, readBackup } from './backup-history.ts';
import { isConfirmation, storeConfirmation } from './confirmations.ts';
import { etcdMinorOf, locateEtcdFor } from './locate-etcd.ts';
import { inStore, printWarnings, type StoreSession } from './session.ts';
import { checkAge, renderAge } from './verify-age.ts';

interface Verdict {
  readonly id: string;
  /** True if the snapshot passed. Null if it cannot be verified here, although it may be intact. */
  readonly sound: boolean | null;
  /** The message for the operator. */
  readonly sentence: string;
  /** The time from the download until etcd serves, or null if no restore was attempted. */
  readonly rtoMs: number | null;
  /** S35: the revision at which a restore test matched etcd's digest, or null. */
  readonly verifiedRevision: number | null;
}

/** Checks one entry. A rejection does not mean that the snapshot is bad. */
type Check = (entry: SnapshotEntry, progress: RestoreProgressCallbacks) => Promise<Verdict>;

export async function run(invocation: Invocation): Promise<number> {
  if (isConfirmation(invocation)) return storeConfirmation(invocation);
  const all = isOn('all', invocation);
  if (all && invocation.argument !== undefined) {
    throw usageError('Pass a snapshot ID or --all, not both.', invocation);
  }
  const maxAgeMs = commandFlag('max-age', invocation) as number | undefined;
  return inStore(invocation, async (session) => {
    const backup = await readBackup(session, invocation);
    const { entries, problems } = backup.listing;
    // With --max-age, an empty backup store is a finding, not a mistake in the command.
    const isEmpty = entries.length === 0 && maxAgeMs !== undefined;
    const isNamed = commandFlag('lineage', invocation) !== undefined && !isEmpty;
    const lineage = isNamed ? await chosenLineage(invocation, session, backup) : null;
    const selected =
      all || isEmpty ? entries : await selectSnapshots(backup, invocation, { ...session, lineage });
    // S34: a planted backup passes every check.
    const plain = selected.find((entry) => entry.kind === 'e2d' && !isListedAsEncrypted(entry));
    if (plain) backup.onUnencrypted?.(`${distrustOf(`Backup ${plain.id}`)}.`);
    if (maxAgeMs === undefined) printWarnings(lastLossWarnings(entries), invocation);
    const judgeAge = async (listed: BackupReader) =>
      maxAgeMs === undefined ? null : checkAge(listed, { maxAgeMs, lineage, nowMs: Date.now() });
    // The downloads can take minutes, which must not count as the backup's age.
    let age = await judgeAge(backup);
    const verdicts = await checkEach(selected, checkFor(invocation, session), invocation);
    // A restore test stores its result, which counts for the backup's health.
    if (age !== null && isOn('restore', invocation))
      age = await judgeAge(await BackupReader.open(session.snapshots, session));
    if (isOn('json', invocation)) {
      const result = { verdicts, problems, ...(age && { backup: age }) };
      invocation.terminal.out(`${JSON.stringify(result, null, 2)}\n`);
    } else if (age !== null) invocation.terminal.out(renderAge(age));
    return verdicts.every(({ sound }) => sound === true) && age?.healthy !== false ? 0 : 1;
  });
}

/** `lineage` is the one that `--lineage` names, or null. */
type Selection = StoreSession & { readonly lineage: string | null };

/**
 * Returns the snapshots to check. `latest` is the newest, even if it failed a restore test before.
 * A restore test adds the one that a restore would start from.
 */
async function selectSnapshots(
  backup: BackupReader,
  invocation: Invocation,
  session: Selection,
): Promise<readonly SnapshotEntry[]> {
  const { entries } = backup.listing;
  const { argument = 'latest' } = invocation;
  if (argument !== 'latest' || entries.length === 0) return [findEntry(entries, argument)];
  const selected: SnapshotEntry[] = [];
  for (const newest of await newestSnapshots(entries, session)) {
    selected.push(newest);
    if (newest.kind !== 'e2d' || !isOn('restore', invocation)) continue;
    const plan = await backup.plan(
      { kind: 'latest', from: newest.id },
      restoreTargetFor(null, backup),
    );
    if (plan.kind === 'plan' && plan.entry.id !== newest.id) selected.push(plan.entry);
  }
  return selected;
}

/** S33: in a shared backup store, returns the newest snapshot of this cluster, or of each. */
async function newestSnapshots(
  entries: readonly SnapshotEntry[],
  session: Selection,
): Promise<readonly SnapshotEntry[]> {
  const named = snapshotsOf(entries, session.lineage);
  if (named.length > 0) return named.slice(0, 1);
  const [newest] = entries;
  const others = newest?.kind === 'e2d' ? otherClustersOf(entries, newest.record.lineage) : [];
  if (others.length === 0) return entries.slice(0, 1);
  const [own] = snapshotsOf(entries, await localLineage(session));
  return own ? [own] : [...entries.slice(0, 1), ...others];
}

const verdictLabels: ReadonlyMap<boolean | null, string> = new Map([
  [true, 'ok  '],
  [false, 'BAD '],
  [null, '-   '],
]);

async function checkEach(
  entries: readonly SnapshotEntry[],
  check: Check,
  invocation: Invocation,
): Promise<readonly Verdict[]> {
  const { terminal } = invocation;
  const verdicts: Verdict[] = [];
  for (const entry of entries) {
    const progress = byteProgress(terminal);
    const [what, totalBytes] = [`Reading ${entry.id}`, entry.storedBytes];
    const verdict = await check(entry, {
      onProgress: (doneBytes) => progress.show({ what, doneBytes, totalBytes }),
      onReplay: progress.showReplay,
    })
      .catch((problem: unknown) => {
        throw asIncomplete(entry, problem);
      })
      .finally(() => progress.end());
    verdicts.push(verdict);
    if (isOn('json', invocation)) continue;
    const took = verdict.rtoMs === null ? '' : ` (${(verdict.rtoMs / 1000).toFixed(1)} s)`;
    terminal.out(`${verdictLabels.get(verdict.sound)}  ${entry.id}${took}  ${verdict.sentence}\n`);
  }
  return verdicts;
}

/** The snapshot was listed, so the URL of the backup store is not to blame for a missing object. */
function asIncomplete({ id }: SnapshotEntry, cause: unknown): unknown {
  if (!(cause instanceof E2dError) || cause.code !== 'E2D_STORE_MISSING') return cause;
  return new E2dError(`Snapshot ${id} is incomplete. ${cause.message}`, {
    code: cause.code,
    remedy: 'If this is a replica, wait for the replication. Otherwise the object was deleted.',
    cause,
  });
}

/** Returns the check that the flags ask for. */
function checkFor(invocation: Invocation, session: StoreSession): Check {
  const given = commandFlag('work-dir', invocation) as string | undefined;
  const parent = given === undefined ? tmpdir() : resolve(session.environment.cwd, given);
  const inWorkDir: InWorkDir = async (use) => {
    await mkdir(parent, { recursive: true, mode: 0o700 });
    const directory = await mkdtemp(join(parent, 'e2d-proof-'));
    return use(directory).finally(() => rm(directory, { recursive: true, force: true }));
  };
  return isOn('restore', invocation)
    ? restoreTestCheck(invocation, session, inWorkDir)
    : contentCheck(session, inWorkDir);
}

type InWorkDir = <T>(use: (directory: string) => Promise<T>) => Promise<T>;

/** Maps an error code to the result's `sound` field. Other errors stop the command. */
const soundByCode: ReadonlyMap<string, false | null> = new Map([
  ['E2D_SNAPSHOT_CORRUPT', false],
  ['E2D_SNAPSHOT_EMPTY', false],
  ['E2D_SNAPSHOT_FORMAT', null],
  ['E2D_SNAPSHOT_KEY', null],
]);

/** Checks that each snapshot is an etcd database, and has the size and hash of its record. */
function contentCheck({ snapshots, signal }: StoreSession, inWorkDir: InWorkDir): Check {
  const describe = async (entry: SnapshotEntry, onProgress: (bytes: number) => void) => {
    const bounds = { signal, onProgress };
    if (entry.kind !== 'e2d') {
      await inWorkDir((directory) =>
        verifyForeignDatabase(entry, snapshots, { ...bounds, to: join(directory, 'content') }),
      );
      return 'It is an etcd database, but has no recorded checksum. Use --restore to test it.';
    }
    const content = (await verifyRecordedDatabase(entry, snapshots, bounds))
      ? 'It is an etcd database.'
      : 'It was an etcd database when it was encrypted; pass its key to check that again.';
    return `Size and SHA-256 match. ${content} Use --restore to test its digest and change log too.`;
  };
  return async (entry, { onProgress }) => {
    const verdict = { id: entry.id, rtoMs: null, verifiedRevision: null };
    try {
      return { ...verdict, sound: true, sentence: await describe(entry, onProgress) };
    } catch (problem) {
      const sound = problem instanceof E2dError ? soundByCode.get(problem.code) : undefined;
      if (sound === undefined) throw problem;
      return { ...verdict, sound, sentence: textOf(problem) };
    }
  };
}

/** Restore-tests each snapshot in a scratch etcd, and records the result in the backup store. */
function restoreTestCheck(
  invocation: Invocation,
  { snapshots, signal }: StoreSession,
  inWorkDir: InWorkDir,
): Check {
  const located = new Map<string | undefined, EtcdBinaries>();
  return (entry, progress) =>
    inWorkDir(async (workDir) => {
      const minor = etcdMinorOf(entry);
      const binaries = located.get(minor) ?? (await locateEtcdFor(invocation, signal, minor));
      located.set(minor, binaries);
      try {
        const deps = { snapshots, workDir, clock: systemClock, binaries, signal, ...progress };
        const {
          outcome,
          sentence,
          rtoMs,
          verifiedRevision = null,
        } = reportedRestoreTest(entry.id, await restoreTestEntry(entry, deps));
        const sound = outcome === 'inconclusive' ? null : outcome === 'proven';
        return { id: entry.id, sound, sentence, rtoMs, verifiedRevision };
      } catch (problem) {
        // Continue, because the other snapshots can still be tested.
        if (!(problem instanceof E2dError) || problem.code !== 'E2D_SNAPSHOT_NEWER') throw problem;
        const message = `Not restore-tested: ${problem.message}`;
        return {
          id: entry.id,
          sound: null,
          sentence: message,
          rtoMs: null,
          verifiedRevision: null,
        };
      }
    });
}
