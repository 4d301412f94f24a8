import { words } from '../advice/wording.ts';
import { isListedAt, quorumOf } from '../quorum.ts';
import { advise, takeAction } from '../remedy.ts';
import type { Decision } from './decision.ts';
import { remediesAfterEtcdutl } from './etcdutl-restore.ts';
import { cite, type LifecycleFacts } from './lifecycle-facts.ts';
import { memberOfData } from './local-disk.ts';

/**
 * Decides what to do with data whose member the cluster lists at another address. Either the
 * machine's address has changed, or this is a copy of a running member. Two etcd processes for one
 * member would vote twice, so the cluster is asked before anything starts (S22). Returns null if
 * etcd may start.
 */
export function decideNewAddress(facts: LifecycleFacts): Decision | null {
  const { answer, identity, data } = facts;
  const { movedFrom, mayBeCopy, peerUrl } = identity;
  const memberId = memberOfData(facts);
  if (data.kind === 'readable' && data.runsAt !== undefined) {
    return {
      kind: 'ask',
      rule: 'S22',
      facts: cite(facts, { memberId, runsAt: data.runsAt }),
      reason:
        `etcd is not started, because this data is a copy of member ${memberId}, which is ` +
        `running at ${data.runsAt}`,
      ...advise(
        takeAction(
          'stop-node',
          words`${{ action: 'switch-off' }}. To move the member here instead, stop e2d and etcd at ${data.runsAt}.`,
        ),
      ),
    };
  }
  if (movedFrom === undefined) return null;
  const common = { rule: 'S22', facts: cite(facts, { memberId, movedFrom }) } as const;
  const register = { kind: 'act', path: 'register-address', ...common } as const;
  const members = answer.kind === 'answers' ? answer.members : [];
  const own = members.find(({ id }) => id === memberId);
  if (own !== undefined && isListedAt(own, peerUrl)) {
    // The cluster already accepted the move, but e2d died before it could record that.
    return {
      ...register,
      reason:
        `the cluster already lists member ${memberId} at this address. Recording the new ` +
        'address',
    };
  }
  if (mayBeCopy) {
    // A sole member has no cluster to rejoin, so its data must not be moved away.
    const rejoin = takeAction(
      'move-data-aside',
      'If neither applies, move the directory "member" out of the data directory, and this node joins as a new member once the others have quorum.',
    );
    return {
      kind: 'ask',
      ...common,
      reason:
        `etcd is not started, because this data may be a copy of member ${memberId}, which the ` +
        `cluster lists at ${movedFrom}`,
      ...advise(
        takeAction('change-flags', `If this is that member, start it at ${movedFrom}.`),
        takeAction(
          'stop-node',
          words`If that member is running elsewhere, ${{ action: 'switch-off' }}.`,
        ),
        ...(identity.requiredSize === 1 ? [] : [rejoin, ...remediesAfterEtcdutl(facts)]),
      ),
    };
  }
  const moved = `member ${memberId} is listed at ${movedFrom}, but its data is now at ${peerUrl}`;
  if (answer.kind === 'answers') {
    const reason =
      `${moved}. Asking the cluster to update the address, unless the member is ` +
      'running elsewhere';
    return { ...register, reason };
  }
  if (isMajorityWithoutQuorum(facts)) return null;
  const reason =
    `${moved}. etcd starts when the cluster answers, or when a majority of its nodes ` +
    'is present';
  return { kind: 'wait', ...common, reason };
}

/**
 * Tells whether a majority of nodes is present but none has quorum. Others have moved too, or are
 * still starting, so there is no cluster to ask. Once etcd runs, each member finds those that did
 * not move. If all have moved, `e2d recover` needs them to be running.
 */
function isMajorityWithoutQuorum({ peers, identity }: LifecycleFacts): boolean {
  const clusterPeers = peers.filter(
    ({ liveness, clusterId }) => liveness === 'alive' && clusterId === identity.clusterId,
  );
  const hasQuorum = clusterPeers.some(({ status }) => status === 'running');
  return !hasQuorum && 1 + clusterPeers.length >= quorumOf(identity.requiredSize);
}
