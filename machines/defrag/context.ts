import { clusterView } from '../context.ts';
import { type ContextOf, defineContext, type UpdateOf } from '../runtime/chart-context.ts';

export const defragContext = defineContext({
  publishes: { space: null, defragmentation: undefined },
  privateFields: {
    /** The number of attempts in a row after which etcd still refused writes. */
    failedSpaceAttempts: 0,
  },
  reads: [...clusterView, 'observedAtMs', 'silentSinceMs', 'suspicions', 'lastChange'],
});

export type DefragContext = ContextOf<typeof defragContext>;
export type DefragUpdate = UpdateOf<typeof defragContext>;
