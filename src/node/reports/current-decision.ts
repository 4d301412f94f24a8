import type { InspectedDecision } from '../../../machines/inspect-report.ts';
import { decidedTo } from '../../../machines/node/current-decision.ts';
import type { NodeSnapshot } from '../../../machines/runtime/snapshot.ts';
import { inspectedDecision } from './inspect-steps.ts';

/** The reason for a restore says what will be discarded, which misleads once it is over. */
export function currentDecisionOf(snapshot: NodeSnapshot): InspectedDecision | null {
  const { context } = snapshot;
  if (context.decision === null) return null;
  const decision = inspectedDecision(context.decision);
  const hasRestored =
    decidedTo(context, 'restore-from-snapshot') && snapshot.matches({ active: 'running' });
  return hasRestored ? { ...decision, reason: 'the restore has finished on this node' } : decision;
}
