import type { PlanStep } from '../../lifecycle/plan.ts';
import type { ContextOf, UpdateOf } from '../../runtime/chart-context.ts';
import { defineContext } from '../../runtime/chart-context.ts';
import { planView } from '../plan-steps.ts';

interface Private {
  readonly planStep: PlanStep | null;
  /** True once this node has tried to fetch what the coordinator is likely to choose. */
  readonly hasFetched: boolean;
  /** The plan whose snapshot is restored beside the data dir, ready to take its place. */
  readonly stagedPlan: string | null;
  /**
   * The plan that nothing speaks against just before its commit (S2): the cluster that goes back
   * has a last snapshot, or the lost one is still lost.
   */
  readonly securedPlan: string | null;
}

export const nothingPrepared: Private = {
  planStep: null,
  hasFetched: false,
  stagedPlan: null,
  securedPlan: null,
};

export const restoreContext = defineContext({
  publishes: { choice: null, fit: null, vouchedPlan: null, failedRestores: 0 },
  keeps: nothingPrepared,
  reads: [...planView, 'data', 'pid', 'adoptedPid', 'hasServed', 'fetchedEtcd'],
});

export type RestoreContext = ContextOf<typeof restoreContext>;
export type RestoreUpdate = UpdateOf<typeof restoreContext>;
