import type { NodeContext } from '../../../../machines/context.ts';
import type { Member } from '../../../../machines/facts.ts';
import type { ChangeOutcome } from '../../../../machines/membership/effects.ts';
import { memberAt } from '../../../../machines/quorum.ts';
import type { NodeSnapshot } from '../../../../machines/runtime/snapshot.ts';
import type { Entry } from '../entry.ts';

const hourMs = 3_600_000;

/** The outcome that a recorded removal would have had under another cap, and the reason. */
export interface OtherOutcome {
  readonly outcome: ChangeOutcome;
  readonly because: string;
}

/**
 * Checks whether a different removal limit (S14) would have changed a recorded removal. The effect
 * enforces that limit, not the statechart. Only this run's removals are counted.
 */
export class RemovalCap {
  #doneAtMs: readonly number[] = [];

  /** Returns the outcome of a removal under the changed limit, or null if it is the same. */
  judge(
    { event, atMs }: Entry,
    { context }: NodeSnapshot,
    recordedCap: number,
  ): OtherOutcome | null {
    const isReplacement = event.type === 'xstate.done.actor.replaceMember';
    if (!isReplacement && event.type !== 'xstate.done.actor.remove') return null;
    const cap = context.settings.policy.maxRemovalsPerHour;
    const { kind, memberId, refusal } = Object(event['output']);
    const members = isReplacement ? probedMembers(context) : (context.observation?.members ?? []);
    // A replacement removes the member at our own address, and reports the one that it added.
    const removed = isReplacement
      ? memberAt(members, context.settings.peerUrl)
      : members.find(({ id }) => id === memberId);
    const isVoter = removed?.learner === false;
    if (kind === 'done' && isVoter) {
      const recent = this.#doneAtMs.filter((doneAtMs) => atMs - doneAtMs < hourMs);
      this.#doneAtMs = [...recent, atMs];
      if (recent.length < cap) return null;
      const message =
        `${recent.length} members were removed in the last hour, and the limit ` + `is ${cap}`;
      return {
        outcome: { kind: 'refused', refusal: { rule: 'S14', sentence: message } },
        because: `the removal of ${removed.id} would have been refused (S14): ${message}`,
      };
    }
    if (kind !== 'refused' || refusal?.rule !== 'S14' || cap <= recordedCap) return null;
    const { clusterId } = context.identity;
    return {
      outcome: { kind: 'done', clusterId: clusterId ?? '', members, memberId: '' },
      because: `a limit of ${cap} removals per hour would have allowed the removal (S14)`,
    };
  }
}

function probedMembers({ answer }: NodeContext): readonly Member[] {
  return answer.kind === 'answers' ? answer.members : [];
}
