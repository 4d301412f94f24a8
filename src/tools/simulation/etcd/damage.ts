import type { Keyspace } from './keyspace.ts';

/** A key whose value has changed in a member's database, but not in its log. */
export interface Damage {
  readonly key: string;
  /** The index of the last entry that was applied before it changed. */
  readonly index: number;
}

/** No client writes this, so the checkers can recognize a damaged value. */
export const damageMark = ' (damaged)';

export function hasDamage({ keys }: Pick<Keyspace, 'keys'>): boolean {
  return keys.some(([, { value }]) => value.endsWith(damageMark));
}

/** Returns the keys as the client wrote them, for the checkers that leave damage to S38's. */
export function withoutDamage(keys: Keyspace['keys']): Keyspace['keys'] {
  return keys.map(([key, one]) => [key, { ...one, value: one.value.replace(damageMark, '') }]);
}
