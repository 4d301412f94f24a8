import type { HostCheck } from '../../../machines/disk-facts.ts';
import type { BootstrapPlan } from '../../../machines/facts.ts';
import { E2dError } from '../../base/errors/e2d-error.ts';

/**
 * S2: throws `E2D_DATA_AT_STAKE` if there is data that the plan does not discard. A lost disk may
 * have come back since the restore was decided.
 */
export function refuseDataInPlace({ data }: HostCheck, plan: BootstrapPlan, dataDir: string) {
  if (data.kind === 'none' || plan.snapshot?.replaces !== undefined) return;
  throw new E2dError(
    `Cannot restore: ${dataDir} has data that no operator has agreed to discard (S2).`,
    {
      code: 'E2D_DATA_AT_STAKE',
      remedy: 'Nothing was moved. To discard it, run "e2d restore" and confirm its lineage.',
    },
  );
}
