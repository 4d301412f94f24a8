import { words } from '../../../machines/advice/wording.ts';
import type { NodeContext } from '../../../machines/context.ts';
import { rivalsOf } from '../../../machines/lifecycle/rival-clusters.ts';
import { etcdIsNotRunning, nodesWithQuorum } from '../../../machines/local-member/status.ts';
import { runsWithQuorum } from '../../../machines/quorum.ts';
import { advise, takeAction } from '../../../machines/remedy.ts';
import type { WaitReport } from '../../../machines/status-report.ts';
import type { UnmanagedSuccessor } from '../../cluster/shared/resources.ts';

/**
 * Returns a warning if another cluster of the same origin accepts writes or soon may, with the
 * names of its nodes. Otherwise null.
 */
export function rivalWarning(context: NodeContext): string | null {
  const rivals = rivalsOf(context);
  if (rivals.length === 0 || !ownClusterMayServe(context)) return null;
  const named = rivals.map(({ name, clusterId }) => `${name} (cluster ${clusterId})`).join(', ');
  const when = rivals.some(runsWithQuorum)
    ? 'accepts writes'
    : 'will accept writes once it has quorum';
  return (
    `another cluster of the same origin is running and ${when} (split brain, rule S15): ` +
    `${named}. A cluster that an operator replaced stops automatically once the new one ` +
    'confirms this. If neither stops, stop the one that you do not want'
  );
}

/** S15: asks for the other cluster's e2d, which is needed to choose between the two. */
export function unmanagedSuccessorWait(
  successors: readonly UnmanagedSuccessor[] = [],
): WaitReport | null {
  if (successors.length === 0) return null;
  const named = successors.map(({ url, clusterId }) => `${url} (cluster ${clusterId})`).join(', ');
  const start = takeAction(
    'start-members',
    words`Keep clients away from one of the clusters, and ${{ action: 'revive-e2d', on: successors.map(({ name }) => name) }}. Status then says how to choose one.`,
  );
  return {
    rule: 'S15',
    sentence:
      `an operator replaced this cluster with another, which runs without e2d at ${named}. ` +
      'Both may accept writes (split brain)',
    ...advise(start),
  };
}

/** A node without usable data sees the recovered cluster before it joins it. That is no split. */
function ownClusterMayServe(context: NodeContext): boolean {
  const isDataLost = context.data.kind === 'none' || context.data.kind === 'unreadable';
  return !isDataLost || !etcdIsNotRunning(context) || nodesWithQuorum(context).length > 0;
}
