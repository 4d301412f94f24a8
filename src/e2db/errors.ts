/**
 * Error codes for programs to match on:
 * - `exists` a row already has that primary key or unique value
 * - `missing` no row has that primary key
 * - `invalid` a value is missing or does not fit its column
 * - `conflict` other clients changed what the transaction read, on every attempt
 * - `too-large` the transaction exceeds etcd's limits
 * - `refused` the operation is not supported, such as sorting by an encrypted column
 * - `schema` the tables in etcd differ from those that this program declares
 * - `migrating` another program is migrating the table to a new version
 * - `encryption` a key is missing, or a value was changed or moved outside of e2db
 * - `damaged` the data in etcd is not a valid row of the table
 * - `compacted` etcd has compacted the revision that a long read uses
 * - `lock-taken` another caller held the lock for the whole wait
 * - `lock-lost` the lock or lease ended before the work finished
 * - `unavailable` no member answered within `patienceMs`, and the transaction was not applied
 * - `outcome-unknown` the transaction may have been applied; check before you repeat it
 * - `etcd` etcd rejected the request; the message includes its error
 */
export type E2dbErrorCode =
  | 'exists'
  | 'missing'
  | 'invalid'
  | 'conflict'
  | 'too-large'
  | 'refused'
  | 'schema'
  | 'migrating'
  | 'encryption'
  | 'damaged'
  | 'compacted'
  | 'lock-taken'
  | 'lock-lost'
  | 'unavailable'
  | 'outcome-unknown'
  | 'etcd';

/** The only error class of e2db. Messages never contain values of encrypted columns. */
export class E2dbError extends Error {
  override readonly name = 'E2dbError';
  readonly code: E2dbErrorCode;

  constructor(code: E2dbErrorCode, message: string, cause?: unknown) {
    super(message, cause === undefined ? undefined : { cause });
    this.code = code;
  }
}

export function hasCode<Code extends E2dbErrorCode>(
  error: unknown,
  code: Code,
): error is E2dbError & { readonly code: Code } {
  return error instanceof E2dbError && error.code === code;
}

/** Data that a transaction read has changed, so the transaction must run again. */
export class StaleReadError extends E2dbError {
  constructor(message: string) {
    super('conflict', message);
  }
}
