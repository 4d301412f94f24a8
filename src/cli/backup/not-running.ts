import { backupService } from '../../base/config/backup-service.ts';
import { E2dError } from '../../base/errors/e2d-error.ts';
import { isKnownToExist } from '../../base/files/exists.ts';
import { isBackupStateDir } from '../../node/backup-only/state-dir.ts';

/**
 * Returns the error for a state directory without a running `e2d backup`, or null if the directory
 * may be a node's. Advice to start a node would put a second etcd next to the existing one.
 */
export async function backupNotRunningError(
  stateDir: string,
  cause: unknown,
  serviceDir = backupService.stateDir,
): Promise<E2dError | null> {
  const code = 'E2D_NOT_RUNNING';
  if (await isBackupStateDir(stateDir)) {
    return new E2dError(`No e2d backup is running with the state directory ${stateDir}.`, {
      code,
      remedy:
        'Start it with "systemctl start e2d-backup" (or its previous command line, if it is not a ' +
        'service). If that fails, "journalctl -u e2d-backup" says why.',
      cause,
    });
  }
  if ((await isKnownToExist(stateDir)) || !(await isKnownToExist(serviceDir))) return null;
  return new E2dError(`No e2d uses the state directory ${stateDir}.`, {
    code,
    remedy:
      `For the e2d-backup service, pass --state-dir ${serviceDir}. For a node, start it, or pass ` +
      'its --config or --data-dir.',
    cause,
  });
}
