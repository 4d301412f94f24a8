import { clusterView, type NodeContext } from '../context.ts';
import { type ContextOf, defineContext, type UpdateOf } from '../runtime/chart-context.ts';
import { noRestart, type RestartFacts } from './facts.ts';

/** The facts that say which settings this node's etcd runs with, and which it gets next. */
const settingsView = [
  ...clusterView,
  'data',
  'order',
  'etcdVersion',
  'probedVersion',
  'hasServed',
  'startedWith',
  'refusedSettings',
  'settingsBlocker',
  'fallback',
] as const;

export type SettingsView = Pick<NodeContext, (typeof settingsView)[number]> & RestartFacts;

export const restartContext = defineContext({
  publishes: { restart: noRestart, fetchedEtcd: null, loweredSettings: undefined },
  privateFields: {
    /** The hash of the requested settings before which a snapshot was taken. */
    securedSettings: null as string | null,
    /** The number of consecutive failed attempts to take that snapshot. */
    failedSnapshots: 0,
    /** Identifies the request for which the current step began. */
    stepRequest: undefined as string | undefined,
  },
  reads: [...settingsView, 'certificates', 'pid', 'observedAtMs'],
});

export type RestartContext = ContextOf<typeof restartContext>;
export type RestartUpdate = UpdateOf<typeof restartContext>;
