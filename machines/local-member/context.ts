import { splitFacts } from '../lifecycle/split.ts';
import { noSettingsHash } from '../rolling-restart/next-settings.ts';
import { type ContextOf, defineContext, type UpdateOf } from '../runtime/chart-context.ts';

interface Private {
  /** Since when this learner has continuously been within the allowed lag. */
  readonly steadySinceMs: number | null;
  /** Since when this learner's log has been caught up while its etcd does not serve. */
  readonly muteSinceMs: number | null;
  /** Since when `learnerBlocksRecovery` has been true, or null if it is false. */
  readonly strandedSinceMs: number | null;
  /** Since when the cluster has served without the node that proposed our pending rollback. */
  readonly orphanedSinceMs: number | null;
  /** True once an unresponsive learner was restarted, which happens at most once per admission. */
  readonly wasRoused: boolean;
  /** The number of consecutive membership changes that were refused or failed. */
  readonly failedChanges: number;
  /** The number of consecutive failures to record this node's identity. */
  readonly failedSettles: number;
  /** From the disk at first, and then from the latest probe. It is kept while etcd restarts. */
  readonly databaseBytes: number | undefined;
}

const privateFields: Private = {
  steadySinceMs: null,
  muteSinceMs: null,
  strandedSinceMs: null,
  orphanedSinceMs: null,
  wasRoused: false,
  failedChanges: 0,
  failedSettles: 0,
  databaseBytes: undefined,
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
    startedWith: noSettingsHash,
    probedVersion: undefined,
    refusedSettings: null,
    settingsBlocker: null,
    fallback: null,
  },
  privateFields,
  reads: [
    'settings',
    'identity',
    'peers',
    'answer',
    ...splitFacts,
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
