import type { NodeContext } from '../../../machines/context.ts';
import { describeSplit, splitOf } from '../../../machines/lifecycle/split.ts';
import type { StatusReport, WaitReport } from '../../../machines/status-report.ts';

export function splitReport(context: NodeContext): Pick<StatusReport, 'split'> {
  const split = splitOf(context);
  if (split === null) return {};
  const { clusterId: otherClusterId, names: otherNodes } = split.other;
  return { split: { otherClusterId, otherNodes, staysReady: !split.yields } };
}

export function splitWait(context: NodeContext): WaitReport | null {
  const split = splitOf(context);
  if (split === null) return null;
  const { reason: sentence, ...advice } = describeSplit(split);
  return { rule: 'S33', sentence, ...advice };
}
