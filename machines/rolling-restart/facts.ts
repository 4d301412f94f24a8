import type { ErrorInfo } from '../facts.ts';
import type { RestartLockOutcome } from './effects.ts';

export interface RestartFacts {
  readonly restart: RestartState;
  /** The requested etcd version whose binary is on this node, or null. */
  readonly fetchedEtcd: string | null;
  /** The hash of the settings for which etcd has downgraded its data. */
  readonly loweredSettings: string | undefined;
}

export interface RestartState {
  /** The restart lock, while this node holds it. */
  readonly turn: {
    /** Null if etcd restarts without a lock, because it has no quorum. */
    readonly leaseId: string | null;
    readonly untilMs: number | null;
    /** True once etcd has been stopped, or if it no longer has to be. */
    readonly isUsed: boolean;
  } | null;
  /** The answer to the last request for the lock. */
  readonly lastTurn: RestartLockOutcome | null;
  /** The number of attempts in a row that were denied or failed. */
  readonly deniedRestarts: number;
  /** The last error, or null. */
  readonly fault: RestartError | null;
  readonly isUnderWay: boolean;
}

export interface RestartError extends ErrorInfo {
  /** Set if the node could not prepare the requested etcd version. */
  readonly work?: 'order';
}

export const noRestart: RestartState = {
  turn: null,
  lastTurn: null,
  deniedRestarts: 0,
  fault: null,
  isUnderWay: false,
};
