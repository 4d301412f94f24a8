/**
 * What went wrong, for programs to match on:
 * - `exists` a row has that primary key, or that value of a unique index, already
 * - `missing` there is no row with that primary key
 * - `invalid` a value does not fit its column, or is missing
 * - `conflict` others changed what a transaction had read, each time that it was tried
 * - `too-large` etcd does not take so much in one transaction
 * - `refused` the database cannot do that: an order by an encrypted column, for one
 * - `schema` the tables in etcd are not those that this program declares
 * - `migrating` another program is bringing the table to a new version
 * - `encryption` a key is missing, or a value was changed or moved outside of e2db
 * - `damaged` what is stored in etcd is not a row of the table
 * - `compacted` etcd has forgotten the moment that a long read is at
 * - `lock-taken` somebody else held the lock for all the time that was allowed
 * - `lock-lost` the lock or lease ended before the work did
 * - `unavailable` no member answered within `patienceMs`, and the transaction was not applied
 * - `outcome-unknown` the transaction may have been applied; check before you repeat it
 * - `etcd` etcd refused; its own words are in the message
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

/** The one error of e2db. No message holds a value of an encrypted column. */
export class E2dbError extends Error {
  override readonly name = 'E2dbError';
  readonly code: E2dbErrorCode;

  constructor(code: E2dbErrorCode, message: string, cause?: unknown) {
    super(message, cause === undefined ? undefined : { cause });
    this.code = code;
  }
}

export function hasCode<Code extends E2dbErrorCode>(
  problem: unknown,
  code: Code,
): problem is E2dbError & { readonly code: Code } {
  return problem instanceof E2dbError && problem.code === code;
}

/** What was read is no longer so: the work that needed it begins anew. */
export class Changed extends E2dbError {
  constructor(message: string) {
    super('conflict', message);
  }
}
