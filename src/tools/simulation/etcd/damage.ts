import { volatilePrefix } from '../../../adapters/etcd/e2d-keys/keys.ts';
import type { Command } from './commands.ts';
import type { Keyspace } from './keyspace.ts';

/** What is wrong in a member's database. Its log is intact. */
export type Damage = {
  /** The index of the last entry that was applied before the damage. */
  readonly index: number;
  /** Set if the member got the damage with the leader's database. */
  readonly isCopy?: true;
} & (
  | { readonly kind: 'value'; readonly key: string }
  /** The member counts this many writes of clients as applied, although it never applied them. */
  | { readonly kind: 'skipped'; readonly count: number }
);

export function isClientWrite(command: Command): boolean {
  return (
    command.kind === 'transaction' &&
    command.transaction.success.some(({ key }) => !key.startsWith(volatilePrefix))
  );
}

/** No client writes this, so the checkers can recognize a damaged value. */
export const damageMark = ' (damaged)';

export function hasDamagedValue({ keys }: Pick<Keyspace, 'keys'>): boolean {
  return keys.some(([, { value }]) => value.endsWith(damageMark));
}

/** Returns the keys as the client wrote them, for the checkers that leave damage to S38's. */
export function withoutDamage(keys: Keyspace['keys']): Keyspace['keys'] {
  return keys.map(([key, one]) => [key, { ...one, value: one.value.replace(damageMark, '') }]);
}
