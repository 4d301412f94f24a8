import { basename, join } from 'node:path';
import type { BackupFacts } from '../../../machines/backup/facts.ts';
import { identityPath } from '../../adapters/etcd/data-dir/identity-file.ts';
import type { Clock } from '../../base/clock/clock.ts';
import { startPolling } from '../../base/clock/polling.ts';
import { backupService } from '../../base/config/backup-service.ts';
import { explainDiskError } from '../../base/errors/disk-errors.ts';
import { E2dError, textOf } from '../../base/errors/e2d-error.ts';
import { inodeShortage } from '../../base/errors/inodes.ts';
import { writeFileAtomically } from '../../base/files/atomic-file.ts';
import { isKnownToExist } from '../../base/files/exists.ts';
import type { Log } from '../../base/log/create-log.ts';

const markerIn = (stateDir: string) => join(stateDir, 'backup-only');

/** Lets commands give the right advice after this process has exited. */
export function markBackupStateDir(stateDir: string): Promise<void> {
  return writeFileAtomically(markerIn(stateDir), '\n');
}

/** The service's directory has no marker if its options have never been valid. */
export async function isBackupStateDir(stateDir: string): Promise<boolean> {
  if (await isKnownToExist(identityPath(stateDir))) return false;
  return (
    basename(stateDir) === basename(backupService.stateDir) || isKnownToExist(markerIn(stateDir))
  );
}

/** Names the state dir in an error of the file system, and returns any other error unchanged. */
export function stateDirError(stateDir: string, thrown: unknown): unknown {
  const error = explainDiskError(thrown);
  if (!(error instanceof E2dError) || !['E2D_DISK', 'E2D_DATA_DIR'].includes(error.code)) {
    return error;
  }
  const { code, remedy, cause } = error;
  const message = `Cannot use the state directory ${stateDir} (--state-dir): ${textOf(cause)}.`;
  return new E2dError(message, { code, cause, ...(remedy !== undefined && { remedy }) });
}

const checkEveryMs = 5_000;

interface WatchDeps {
  readonly clock: Clock;
  readonly log: Pick<Log, 'warn'>;
  readonly context: () => BackupFacts;
}

/** Finds out whether the state dir is why changes cannot be buffered, or a restore test fails. */
export function watchStateDir(stateDir: string, { clock, log, context }: WatchDeps) {
  let warning: string | null = null;
  const check = async () => {
    const before = warning;
    const { backup, changes } = context();
    const isSuspect = changes?.followed?.isStuck || changes?.fault || backup.proofFault;
    const failure = isSuspect ? await markBackupStateDir(stateDir).catch(textOf) : undefined;
    const unwritable = failure
      ? `e2d cannot write to its state directory ${stateDir}: ${failure}`
      : null;
    warning = (await inodeShortage(stateDir)) ?? unwritable;
    if (warning !== null && before === null) log.warn({ rule: 'S19' }, `${warning}.`);
    return checkEveryMs;
  };
  const { stop } = startPolling(check, { clock, firstAfterMs: checkEveryMs });
  return { stop, warnings: () => (warning === null ? [] : [warning]) };
}
