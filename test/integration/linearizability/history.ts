/** What the clients saw. `checker/history.go` reads this format. */
export interface History {
  readonly operations: Operation[];
  readonly watches: { readonly events: WatchEvent[] }[];
}

/** A value and the revision that wrote it. An absent key has the value '' and revision 0. */
export interface Version {
  value: string;
  revision: number;
}

export type Request =
  | { kind: 'get'; key: string }
  /** No two writes in a history have the same value. */
  | { kind: 'put'; key: string; value: string }
  /** Compare-and-swap. It expects '' for an absent key. */
  | { kind: 'cas'; key: string; value: string; expected: string };

export interface Result {
  /** `failed`: the request was never sent. `unknown`: it may take effect at any later time. */
  outcome: 'ok' | 'failed' | 'unknown';
  /** The revision in the response header. */
  revision?: number;
  /** What a read or an unsuccessful compare-and-swap found. */
  found?: Version;
  swapped?: boolean;
  error?: string;
}

export type Operation = Request &
  Result & {
    client: number;
    endpoint: string;
    /** Microseconds on the monotonic clock of the test process. */
    start: number;
    end: number;
  };

export interface WatchEvent extends Version {
  endpoint: string;
  key: string;
}

export function isAcknowledgedWrite({ kind, outcome, swapped }: Operation): boolean {
  return outcome === 'ok' && (kind === 'put' || swapped === true);
}
