import { distrustOf } from '../../../../machines/backup/encryption.ts';
import { E2dError } from '../../../base/errors/e2d-error.ts';

/** S34: unlike damage, this never makes a restore fall back to an older snapshot. */
export class UnencryptedBackupError extends E2dError {
  constructor(
    subject: string,
    remedy = 'Only if you trust it, run "e2d restore" with its ID on a node.',
  ) {
    super(`${distrustOf(subject)} (rule S34).`, { code: 'E2D_SNAPSHOT_UNENCRYPTED', remedy });
  }
}

/** S34: not even an operator can restore it, because they would believe that it is encrypted. */
export class ForgedSnapshotError extends UnencryptedBackupError {
  constructor(snapshotId: string) {
    super(
      `Snapshot ${snapshotId} is listed as encrypted, but its data`,
      'e2d never writes such a snapshot. Use another one.',
    );
  }
}
