/**
 * S24: a statement about the node or its cluster. It has a state only together with the age of the
 * observation behind it. Otherwise it says since when e2d does not know, and why.
 */
export type Verdict<State extends string> = Observed<State> | Unknown;

export interface Observed<State extends string> {
  readonly state: State;
  readonly checkedAgoMs: number;
}

export interface Unknown {
  readonly state: 'unknown';
  /** How long e2d has not known. */
  readonly sinceMs: number;
  readonly cause: UnknownCause;
  /** What failed, with the underlying error, as a clause. */
  readonly error: string;
}

/** The source of information that failed. Later releases may add more. */
export type UnknownCause = 'connection' | 'tls' | 'permission' | 'slow' | 'store' | 'not-checked';

/** Why a check gave no answer. */
export type FailedCheck = Pick<Unknown, 'cause' | 'error'>;

/** Status, metrics, the web page and the commands' refusals are all built from these. */
export interface Verdicts {
  /** The local etcd. `healthy` means that it answers, which it also does without a leader. */
  readonly etcd: Verdict<'healthy' | 'stopped'>;
  /** The cluster's quorum, according to the local etcd or to the peers that report it. */
  readonly quorum: Verdict<'held' | 'lost'>;
  /** Null without a backup store. */
  readonly backup: BackupVerdict | null;
  /** Null without TLS, and in observe mode. */
  readonly certificates: Verdict<'valid' | 'expired'> | null;
  /** The local data. Null unless e2d or etcd has failed to use it. Absent in earlier versions. */
  readonly data?: Verdict<DataCondition> | null;
}

/**
 * `damaged` needs a completed check that found a defect in the files. `unusable` data cannot be
 * started on for any other reason, or for a reason that is not known.
 */
export type DataCondition = 'damaged' | 'unusable';

/** `behind` is within the allowed lag, and `unhealthy` is not. `empty` has no snapshot yet. */
export type BackupVerdict = Verdict<'up-to-date' | 'behind' | 'unhealthy' | 'empty'>;

/** etcd is checked every 2 seconds, so an older check means that e2d itself was stalled. */
export const maxCheckAgeMs = 30_000;

export function unknown({ cause, error }: FailedCheck, sinceMs: number): Unknown {
  return { state: 'unknown', sinceMs: Math.max(0, Math.round(sinceMs)), cause, error };
}

/** Returns the state that a check of etcd showed, unless that check is too old. */
export function observed<State extends string>(state: State, checkedAgoMs: number): Verdict<State> {
  return checkedAgoMs > maxCheckAgeMs
    ? unknown(noRecentCheck, checkedAgoMs)
    : { state, checkedAgoMs };
}

export const noRecentCheck: FailedCheck = {
  cause: 'slow',
  error: 'e2d has not completed a check of etcd in that time. It may be stalled or overloaded',
};

export function isUnknown(verdict: Verdict<string> | null | undefined): verdict is Unknown {
  return verdict?.state === 'unknown';
}

/** Returns `unknown for 12s (the error)`. */
export function describeUnknown(
  { sinceMs, error }: Unknown,
  formatAge: (ms: number) => string,
): string {
  return `unknown for ${formatAge(sinceMs)} (${error})`;
}
