import { join } from 'node:path';

/** The paths and the user that `docs/deploy/e2d-backup.service` names. */
export interface BackupService {
  readonly configDir: string;
  readonly stateDir: string;
  readonly user: string;
}

export const backupService: BackupService = {
  configDir: '/etc/e2d-backup',
  stateDir: '/var/lib/e2d-backup',
  user: 'e2d',
};

export function environmentFileOf({ configDir }: BackupService): string {
  return join(configDir, 'env');
}
