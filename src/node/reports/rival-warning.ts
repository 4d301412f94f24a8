import type { NodeContext } from '../../../machines/context.ts';
import { rivalsOf } from '../../../machines/lifecycle/rival-clusters.ts';
import { runsWithQuorum } from '../../../machines/quorum.ts';

/**
 * Returns a warning if another cluster of the same origin accepts writes or soon may, with the
 * names of its nodes. Otherwise null.
 */
export function rivalWarning(context: NodeContext): string | null {
  const rivals = rivalsOf(context);
  if (rivals.length === 0) return null;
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
