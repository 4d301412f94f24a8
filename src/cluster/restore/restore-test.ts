import { mkdir } from 'node:fs/promises';
import type { SnapshotRestoreTest } from '../../../machines/backup/snapshot-facts.ts';
import type { EtcdBinaries } from '../../adapters/etcd/binaries/etcd-binaries.ts';
import type { Clock } from '../../base/clock/clock.ts';
import { findEntry } from '../backup/listing/find.ts';
import type { OpenSnapshots } from '../backup/open-snapshots.ts';
import { reportedRestoreTest } from '../backup/reports/restore-test-status.ts';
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
