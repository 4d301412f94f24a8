import { unmarked } from '../rolling-restart/next-settings.ts';
import type { ContextOf, UpdateOf } from '../runtime/chart-context.ts';
import { defineContext } from '../runtime/chart-context.ts';

interface Private {
  /** The time since which this learner has been within the allowed lag, without a break. */
  readonly steadySinceMs: number | null;
  /** The time since which our learner's log has caught up while its etcd does not serve. */
  readonly muteSinceMs: number | null;
  /** The time since which our cluster serves without the coordinator of the plan that binds us. */
  readonly orphanedSinceMs: number | null;
  /** True once etcd was restarted for that: at most once for each admission. */
  readonly wasRoused: boolean;
  /** The number of changes of the member list, in a row, that came to nothing. */
  readonly failedChanges: number;
  /** The number of failed attempts, in a row, to record this node's identity. */
  readonly failedSettles: number;
}

const keeps: Private = {
  steadySinceMs: null,
  muteSinceMs: null,
  orphanedSinceMs: null,
  wasRoused: false,
  failedChanges: 0,
  failedSettles: 0,
};

export const memberContext = defineContext({
  publishes: {
    probe: null,
    observation: null,
    observedAtMs: null,
    silentSinceMs: {},
    suspicions: [],
    hasServed: false,
    hangExcuse: null,
    failedStarts: 0,
    lastExit: null,
    crashes: undefined,
    outdatedFlags: null,
    startedWith: unmarked,
    refusedSettings: null,
    settingsBlocker: null,
    fallback: null,
  },
  keeps,
  reads: [
    'settings',
    'identity',
    'peers',
    'answer',
    'data',
    'dataIsSeen',
    'pid',
    'adoptedPid',
    'etcdVersion',
    'decision',
    'launch',
    'order',
    'successor',
    'lastChange',
    'certificates',
    'restart',
    'fetchedEtcd',
    'loweredSettings',
    'wayBackIsGone',
  ],
});

export type MemberContext = ContextOf<typeof memberContext>;
export type MemberUpdate = UpdateOf<typeof memberContext>;
