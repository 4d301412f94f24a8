import { mkdir } from 'node:fs/promises';
import type { SnapshotRestoreTest } from '../../../machines/backup/snapshot-facts.ts';
import type { Clock } from '../../clock/clock.ts';
import type { EtcdBinaries } from '../../etcd/binaries/etcd-binaries.ts';
import { findEntry } from '../catalogue/find.ts';
import type { OpenSnapshots } from '../snapshots/open-snapshots.ts';
import { reportedRestoreTest } from '../snapshots/restore-test-status.ts';
import { clearRestoreTestDir, restoreTestDirOf } from './restore-test-dir.ts';
import { restoreTestEntry } from './restore-test-entry.ts';

interface RunRestoreTestDeps {
  readonly snapshots: OpenSnapshots;
  readonly stateDir: string;
  readonly clock: Clock;
  readonly binaries: (signal: AbortSignal) => Promise<EtcdBinaries>;
}

/** Restores a snapshot into a scratch directory, checks the result, and removes the directory. */
export async function runRestoreTest(
  snapshotId: string,
  { snapshots, stateDir, clock, binaries: findBinaries }: RunRestoreTestDeps,
  signal: AbortSignal,
): Promise<SnapshotRestoreTest> {
  const { entries } = await snapshots.catalogue.list({ signal });
  const binaries = await findBinaries(signal);
  const workDir = restoreTestDirOf(stateDir);
  await clearRestoreTestDir(stateDir);
  await mkdir(workDir, { recursive: true, mode: 0o700 });
  try {
    const deps = { snapshots, workDir, clock, binaries, signal };
    return reportedRestoreTest(
      snapshotId,
      await restoreTestEntry(findEntry(entries, snapshotId), deps),
    );
  } finally {
    await clearRestoreTestDir(stateDir);
  }
}
