import type { NodeContext } from '../../../machines/context.ts';
import { rivalsOf } from '../../../machines/lifecycle/succession.ts';
import { runsWithQuorum } from '../../../machines/quorum.ts';

/**
 * Returns a warning if another cluster of the same origin accepts writes or soon may, with the
 * names of its nodes. Otherwise null.
 */
export function rivalWarning(context: NodeContext): string | null {
  const rivals = rivalsOf(context);
  if (rivals.length === 0) return null;
  const named = rivals.map(({ name, clusterId }) => `${name} (cluster ${clusterId})`).join(', ');
  const when = rivals.some(runsWithQuorum) ? 'takes writes' : 'once it has quorum, takes writes';
  return `another cluster of the same origin is alive, and ${when} beside this one (rule S15): ${named}; the one that an operator gave up ends by itself once the other confirms it, and if neither ends, stop the one that is not wanted`;
}
