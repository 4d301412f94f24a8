import type { EtcdExitReason } from '../../../../machines/exit-facts.ts';
import type { FailedSettings } from '../../../../machines/rolling-restart/fallback.ts';
import type { ProcessCondition } from './process-condition.ts';
import type { StopOptions } from './running-etcd.ts';

/** A handle for a running etcd process. */
export interface EtcdProcess {
  readonly pid: number;
  /** For an adopted etcd, a message about flags that differ from those it would get now. */
  readonly outdatedFlags?: string;
  /** The fingerprint of the cluster-wide settings that it was started with, if any. */
  readonly startedWith?: string;
  /** Present if an adopted etcd was started as a fallback. */
  readonly fallback?: FailedSettings;
  /** For an adopted etcd: its data has not been compared with its peers' since it started. */
  readonly isUncompared?: true;
  /** For a launched etcd: its data needs no comparison with its peers' (S36). */
  readonly isTrusted?: true;
  /** Records that the data was compared, for the next e2d. */
  recordCompared?(): Promise<void>;
  readonly exited: Promise<{ readonly reason: EtcdExitReason }>;
  /** Asks it to exit, and kills it after `graceMs`. */
  stop(options: Pick<StopOptions, 'graceMs' | 'hang' | 'isTrusted'>): Promise<unknown>;
  /** Stops watching it and leaves it running (S16). */
  release(): void;
}

/** Signs of life of an etcd process that does not answer. */
export interface ProcessActivity {
  readonly condition: ProcessCondition;
  /**
   * True if the process answers or closes a connection at one of its listen addresses. Null if
   * those addresses are unknown.
   */
  readonly responds: boolean | null;
  /** The same for its client addresses, where it responds only once it has found a leader. */
  readonly serves: boolean | null;
}
