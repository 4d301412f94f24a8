import { isOwnData } from '../../../machines/backup/snapshot-id.ts';
import type { BootstrapPlan } from '../../../machines/facts.ts';
import { E2dError } from '../../base/errors/e2d-error.ts';

/** S28: the backup store never has the copy of a node's own data, so a lost one stays lost. */
export function refuseFetchOfOwnData({ snapshot }: BootstrapPlan): void {
  if (!isOwnData(snapshot?.id ?? '')) return;
  throw new E2dError("The copy of this node's data that the recovery needs is gone.", {
    code: 'E2D_RESTORE_COPY_GONE',
  });
}
