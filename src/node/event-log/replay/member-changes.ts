import type { AnyEventObject } from 'xstate';
import type { Member, MemberId, MembersObservation } from '../../../../machines/facts.ts';
import { memberName } from '../../../../machines/quorum.ts';

/** A change to the member list that a node observed. */
export interface MemberChange {
  readonly kind: 'added' | 'removed';
  readonly member: Member;
  /** Whether the member answered its last probe. */
  readonly hadAnswered: boolean;
  /** The time since that node's previous observation. */
  readonly unseenMs: number;
}

interface TimedObservation {
  readonly observation: MembersObservation;
  readonly atMs: number;
}

/**
 * Finds member list changes in the events of several nodes. Each is reported once, because etcd
 * never reuses a member id. Changes made while no node was observing are missed.
 */
export class MemberChanges {
  readonly #names = new Map<MemberId, string>();
  readonly #lastObservations = new Map<string, TimedObservation>();
  readonly #removed = new Set<MemberId>();

  readonly nameOf = (id: MemberId): string => this.#names.get(id) ?? id;

  /** Returns the changes that a node learned from an event. */
  take(node: string, event: AnyEventObject, atMs: number): readonly MemberChange[] {
    if (event.type !== 'members.observed') return [];
    const observation = event['observation'] as MembersObservation;
    const previous = this.#lastObservations.get(node);
    this.#lastObservations.set(node, { observation, atMs });
    const { members, statuses } = observation;
    const added = members.filter(({ id }) => !this.#names.has(id));
    for (const member of members) {
      if (member.name !== '' || !this.#names.has(member.id)) {
        this.#names.set(member.id, memberName(member));
      }
    }
    if (previous === undefined) return [];
    const { observation: before } = previous;
    const unseenMs = atMs - previous.atMs;
    const isRemoved = ({ id }: Member) =>
      !members.some((one) => one.id === id) && !this.#removed.has(id);
    const removed = before.members.filter(isRemoved);
    for (const { id } of removed) this.#removed.add(id);
    return [
      ...removed.map((member) => {
        const hadAnswered = before.statuses[member.id] !== undefined;
        return { kind: 'removed', member, hadAnswered, unseenMs } as const;
      }),
      ...added.map((member) => {
        const hadAnswered = statuses[member.id] !== undefined;
        return { kind: 'added', member, hadAnswered, unseenMs } as const;
      }),
    ];
  }
}
