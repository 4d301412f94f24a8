import type { InspectReport } from '../../../machines/inspect-report.ts';

const restoreState = 'active.restoringFromSnapshot.';

/**
 * Tells whether a restore explains why this node does not serve. It is false as soon as a step has
 * failed or an operator is needed, so that a real fault never looks like a planned pause.
 */
export function isRestoring({ node, etcd, waitingFor }: InspectReport): boolean {
  if (etcd.alarms?.some((alarm) => alarm !== 'shut-out')) return false;
  if (node.state === `${restoreState}agreeing`) return (waitingFor?.command ?? null) === null;
  if (waitingFor !== null || node.state === `${restoreState}withdrawing`) return false;
  const isFirstStart = ['launching', 'starting'].includes(etcd.state) && !etcd.crashes?.total;
  // Between two steps of a rollback, the node decides again while its old etcd still runs.
  const isBetweenSteps = node.state.startsWith('active.deciding') && etcd.state === 'unhealthy';
  return (
    node.state.startsWith(restoreState) ||
    etcd.alarms?.includes('shut-out') === true ||
    (node.path === 'restore-from-snapshot' && (isFirstStart || isBetweenSteps))
  );
}
