import type { EtcdSettings } from '../desired-state.ts';
import type { ChangeOutcome, ChangeRequest } from '../membership/effects.ts';
import type { PlanToConfirm } from '../paths/restore-from-snapshot/effects.ts';
import type { LaunchStep } from '../preflight/versions.ts';
import { effect } from '../runtime/declare.ts';

/** The answer to a request for the restart lock. Only one member may restart at a time (S14). */
export type RestartLockOutcome =
  | {
      readonly kind: 'granted';
      /** The lease of the lock, which expires automatically. */
      readonly leaseId: string;
      /** etcd must be stopped before this time on the monotonic clock, or not at all. */
      readonly untilMs: number;
    }
  /** The preflight found that etcd would not start with the settings whose hash is `mark` (S27). */
  | { readonly kind: 'blocked'; readonly mark: string; readonly cause: string }
  | Extract<ChangeOutcome, { readonly kind: 'refused' | 'busy' | 'failed' }>;

export const rollingRestartActors = {
  /** A "turn" is the restart lock. Event logs record the name. */
  takeTurn: effect<
    ChangeRequest & {
      /** The requested settings, which must pass the preflight first. Absent for other restarts. */
      readonly settings?: LaunchStep & { readonly mark: string };
    },
    RestartLockOutcome
  >('Takes the restart lock, if all members are healthy and the restart is safe.'),
  yieldTurn: effect<{ readonly leaseId: string }>('Releases the restart lock.'),
  fetchEtcd: effect<
    {
      readonly version: string;
      /** The cluster-wide flags that this version must accept. */
      readonly flags?: LaunchStep['flags'];
      /** The request that the cluster must confirm. Only set if all keys are to be copied. */
      readonly order?: PlanToConfirm;
    },
    string
  >('Downloads the binaries of another etcd version, without touching the running etcd.'),
  lowerStorage: effect<{
    readonly minor: string;
    /** True if a member already runs that version. */
    readonly isBegun: boolean;
  }>('Asks etcd to downgrade its data to an earlier version, and waits until it has.'),
  concludeSettings: effect<{ readonly settings: EtcdSettings }>(
    'Writes to the cluster record that every member runs with the requested settings.',
  ),
};
