import type { NodeContext } from './context.ts';
import type { NodeEffects } from './effects.ts';
import type { NodeObservers } from './observers.ts';
import { because } from './requests.ts';

export function followRequest({ backup }: NodeContext): NodeObservers['followChanges'] {
  return { snapshotId: backup.last?.id ?? '' };
}

export function storeChangesRequest({ backup }: NodeContext): NodeEffects['storeChanges']['input'] {
  return {
    snapshotId: backup.last?.id ?? '',
    ...because('S6', 'what was written is safe only once it is in the store'),
  };
}

export function lastChangesRequest(context: NodeContext): NodeEffects['storeChanges']['input'] {
  const { lineage } = context.identity;
  return {
    ...storeChangesRequest(context),
    areLast: true,
    ...(context.changes?.followed === undefined && lineage !== null && { lineage }),
    ...because('S6', 'this node stops, and all others may do so too'),
  };
}
