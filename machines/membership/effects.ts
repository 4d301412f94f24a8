import type { ClusterId, ErrorInfo, Member, MemberId } from '../facts.ts';
import type { Refusal } from '../rules.ts';
import { effect, type ShadowNames } from '../runtime/declare.ts';
import type { MembershipChange, MembershipPolicy } from './evidence.ts';
import type { NodeZone } from './zones.ts';

/** The outcome of a membership change. Only `done` is certain to have changed anything. */
export type ChangeOutcome =
  | {
      readonly kind: 'done';
      readonly clusterId: ClusterId;
      readonly members: readonly Member[];
      /** The member that was added, promoted or removed. */
      readonly memberId: MemberId;
    }
  | ({
      readonly kind: 'refused';
      readonly refusal: Refusal;
      /** Set if the change was refused because the cluster is paused, which is temporary. */
      readonly isPaused?: true;
    } & RemovalTarget)
  | { readonly kind: 'busy'; readonly holder: string }
  | ({ readonly kind: 'failed'; readonly fault: ErrorInfo } & RemovalTarget);

interface RemovalTarget {
  /** The member that was to be removed. Absent for other changes, and in older event logs. */
  readonly memberId?: MemberId;
}

/** How to reach the cluster through other members. */
export interface ClusterEndpoints {
  /** Client URLs, in the order in which they are tried. */
  readonly endpoints: readonly string[];
  /** The cluster that must answer there (S22), or null if it is not known yet. */
  readonly clusterId: ClusterId | null;
}

/** A request for work under the membership lock. A member is changed through another member. */
export interface ChangeRequest extends ClusterEndpoints {
  readonly requiredSize: number;
  readonly policy: MembershipPolicy;
  /** This node's zone, if any. A removal needs it, because gossip only reports the other nodes. */
  readonly place?: NodeZone;
}

export const membershipActors = {
  addLearner: effect<ChangeRequest & { readonly peerUrl: string }, ChangeOutcome>(
    'Adds this node to the cluster as a learner, under the membership lock.',
    {
      words: ({ peerUrl }, names) =>
        describeMembershipChange({ kind: 'addLearner', peerUrl }, names),
    },
  ),
  replaceMember: effect<
    ChangeRequest & { readonly peerUrl: string; readonly memberId: MemberId },
    ChangeOutcome
  >('Removes this node’s dead member and adds the node as a learner, under one lock.', {
    words: ({ memberId }, { nameOf }) =>
      `replaced member ${nameOf(memberId)}, which lost its data, with a new member at the same ` +
      'address',
    removes: ({ memberId }) => memberId,
  }),
  changeMembership: effect<ChangeRequest & { readonly change: MembershipChange }, ChangeOutcome>(
    'Promotes a learner, updates peer URLs or removes a member, after checking the evidence again.',
    {
      words: ({ change }, names) => describeMembershipChange(change, names),
      removes: ({ change }) => (change.kind === 'remove' ? change.memberId : null),
    },
  ),
  /** Completes a resize. */
  concludeSize: effect<{ readonly size: number }>(
    'Writes to the cluster record that the cluster has reached its desired size.',
  ),
  leaveCluster: effect<{ readonly name: string }>(
    'Requests the removal of this node’s member, and waits until it has been removed.',
  ),
};

function describeMembershipChange(change: MembershipChange, { node, nameOf }: ShadowNames): string {
  switch (change.kind) {
    case 'remove':
      return `removed member ${nameOf(change.memberId)}`;
    case 'promote':
      return `promoted ${nameOf(change.memberId)} to a voter`;
    case 'move':
      return `changed the peer URL of member ${nameOf(change.memberId)} to ${change.peerUrl}`;
    case 'relist':
      return (
        `changed the peer URLs of member ${nameOf(change.memberId)} to ` +
        `${change.peerUrls.join(' and ')}`
      );
    case 'addLearner':
      return `added ${node} to the cluster as a learner`;
  }
}
