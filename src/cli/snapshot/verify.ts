import { mkdir, mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { otherClustersOf } from '../../../machines/backup/copies.ts';
import type { SnapshotEntry } from '../../../machines/backup/snapshot-entry.ts';
import { snapshotsByLineage } from '../../../machines/backup/snapshot-order.ts';
import { systemClock } from '../../base/clock/clock.ts';
import { E2dError } from '../../base/errors/e2d-error.ts';
import type { BackupReader } from '../../cluster/backup/listing/backup-reader.ts';
import { findEntry } from '../../cluster/backup/listing/find.ts';
import { restoreTargetFor } from '../../cluster/backup/listing/restorable-points.ts';
import { reportedRestoreTest } from '../../cluster/backup/reports/restore-test-status.ts';
import { verifyStored } from '../../cluster/backup/snapshots/fetch-stored.ts';
import type { RestoreProgressCallbacks } from '../../cluster/restore/fetch-plan.ts';
import { isCorruptSnapshot } from '../../cluster/restore/offline/tool-failure.ts';
import { restoreTestEntry } from '../../cluster/restore/restore-test-entry.ts';
import type { Invocation } from '../command.ts';
import { byteProgress } from '../output/byte-progress.ts';
import { commandFlag, isOn, usageError } from '../own-flags.ts';
import { localLineage, readBackup } from './backup-history.ts';
import { locateEtcdFor } from './locate-etcd.ts';
import { inStore, type StoreSession } from './session.ts';

interface Verdict {
  readonly id: string;
  /** True if the snapshot passed. Null if it cannot be verified here, although it may be intact. */
  readonly sound: boolean | null;
  /** The message for the operator. */
  readonly sentence: string;
  /** The time from the download until etcd serves, or null if no restore was attempted. */
  readonly rtoMs: number | null;
}

/** Checks one entry. A rejection does not mean that the snapshot is bad. */
type Check = (entry: SnapshotEntry, progress: RestoreProgressCallbacks) => Promise<Verdict>;

export async function run(invocation: Invocation): Promise<number> {
  const all = isOn('all', invocation);
  if (all && invocation.argument !== undefined) {
    throw usageError('Pass a snapshot ID or --all, not both.', invocation);
  }
  return inStore(invocation, async (session) => {
    const backup = await readBackup(session, invocation);
    const { entries, problems } = backup.listing;
    const selected = all ? entries : await selectSnapshots(backup, invocation, session);
    const work: Work = (check) => checkEach(selected, check, invocation);
    const verdicts = await (isOn('restore', invocation)
      ? withRestoreTests(invocation, session, work)
      : work(checksumCheck(session)));
    if (isOn('json', invocation)) {
      invocation.terminal.out(`${JSON.stringify({ verdicts, problems }, null, 2)}\n`);
    }
    return verdicts.every(({ sound }) => sound === true) ? 0 : 1;
  });
}

/**
 * Returns the snapshots to check. `latest` is the newest, even if it failed a restore test before.
 * A restore test adds the one that a restore would start from.
 */
async function selectSnapshots(
  backup: BackupReader,
  invocation: Invocation,
  session: StoreSession,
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
  session: StoreSession,
): Promise<readonly SnapshotEntry[]> {
  const [newest] = entries;
  const others = newest?.kind === 'e2d' ? otherClustersOf(entries, newest.record.lineage) : [];
  if (others.length === 0) return entries.slice(0, 1);
  const own = snapshotsByLineage(entries).get((await localLineage(session)) ?? '');
  return own?.slice(0, 1) ?? [...entries.slice(0, 1), ...others];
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
    }).finally(() => progress.end());
    verdicts.push(verdict);
    if (isOn('json', invocation)) continue;
    const took = verdict.rtoMs === null ? '' : ` (${(verdict.rtoMs / 1000).toFixed(1)} s)`;
    terminal.out(`${verdictLabels.get(verdict.sound)}  ${entry.id}${took}  ${verdict.sentence}\n`);
  }
  return verdicts;
}

type Work = (check: Check) => Promise<readonly Verdict[]>;

/** Compares each snapshot's size and hash with the values recorded when it was taken. */
function checksumCheck({ snapshots, signal }: StoreSession): Check {
  return async (entry, { onProgress }) => {
    const { id, kind } = entry;
    try {
      await verifyStored(entry, snapshots, { signal, onProgress });
      const message =
        kind === 'e2d'
          ? 'Size and SHA-256 match. Use --restore to test its change log too.'
          : 'Readable, but it has no recorded checksum. Use --restore to test it.';
      return { id, sound: true, sentence: message, rtoMs: null };
    } catch (problem) {
      if (!isCorruptSnapshot(problem)) throw problem;
      return { id, sound: false, sentence: problem.message, rtoMs: null };
    }
  };
}

/** Restore-tests snapshots in a scratch etcd, and records the result in the backup store. */
async function withRestoreTests(
  invocation: Invocation,
  { snapshots, signal, environment }: StoreSession,
  work: Work,
): Promise<readonly Verdict[]> {
  const binaries = await locateEtcdFor(invocation, signal);
  const given = commandFlag('work-dir', invocation) as string | undefined;
  const parent = given === undefined ? tmpdir() : resolve(environment.cwd, given);
  await mkdir(parent, { recursive: true, mode: 0o700 });
  const directory = await mkdtemp(join(parent, 'e2d-proof-'));
  try {
    return await work(async (entry, progress) => {
      const workDir = await mkdtemp(join(directory, 'work-'));
      try {
        const deps = { snapshots, workDir, clock: systemClock, binaries, signal, ...progress };
        const { outcome, sentence, rtoMs } = reportedRestoreTest(
          entry.id,
          await restoreTestEntry(entry, deps),
        );
        const sound = outcome === 'inconclusive' ? null : outcome === 'proven';
        return { id: entry.id, sound, sentence, rtoMs };
      } catch (problem) {
        // Continue, because the other snapshots can still be tested.
        if (!(problem instanceof E2dError) || problem.code !== 'E2D_SNAPSHOT_NEWER') throw problem;
        const message = `Not restore-tested: ${problem.message}`;
        return { id: entry.id, sound: null, sentence: message, rtoMs: null };
      } finally {
        await rm(workDir, { recursive: true, force: true });
      }
    });
  } finally {
    await rm(directory, { recursive: true, force: true });
  }
}
