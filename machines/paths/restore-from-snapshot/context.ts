import type { EtcdSettings } from '../../desired-state.ts';
import type { PlanStep } from '../../lifecycle/plan.ts';
import { type ContextOf, defineContext, type UpdateOf } from '../../runtime/chart-context.ts';
import { planView } from '../plan-steps.ts';

interface Private {
  readonly planStep: PlanStep | null;
  /** True once this node has tried to download the coordinator's likely choice. */
  readonly hasFetched: boolean;
  /** The plan whose snapshot is restored next to the data directory, ready to be installed. */
  readonly stagedPlan: string | null;
  /** The etcd settings in that plan's database. */
  readonly stagedSettings: EtcdSettings | null;
  /**
   * The plan that has passed the last check before its commit (S2). For a rollback, a final
   * snapshot exists. For a lost cluster, it is still lost.
   */
  readonly securedPlan: string | null;
}

export const nothingPrepared: Private = {
  planStep: null,
  hasFetched: false,
  stagedPlan: null,
  stagedSettings: null,
  securedPlan: null,
};

export const restoreContext = defineContext({
  publishes: { choice: null, fit: null, vouchedPlan: null, failedRestores: 0 },
  privateFields: nothingPrepared,
  reads: [...planView, 'data', 'pid', 'adoptedPid', 'hasServed', 'fetchedEtcd', 'wayBackIsGone'],
});

export type RestoreContext = ContextOf<typeof restoreContext>;
export type RestoreUpdate = UpdateOf<typeof restoreContext>;
