import { matchesState } from 'xstate';
import type { MemberId } from '../../machines/facts.ts';
import type { NodeSnapshot } from '../../machines/runtime/snapshot.ts';

const voting = { active: { running: { standing: 'voting' } } };

/**
 * Returns our own member once it votes and has its id written down, else null: before that it
 * cannot tell the others anything.
 */
export function ownVoter({ value, context }: Pick<NodeSnapshot, 'value' | 'context'>): {
  readonly id: MemberId;
  readonly name: string;
} | null {
  const { memberId, name } = context.identity;
  return memberId !== null && matchesState(voting, value) ? { id: memberId, name } : null;
}
