import { outsideHelm } from '../advice/wording.ts';
import type { MemberId } from '../facts.ts';
import { advise, takeAction } from '../remedy.ts';
import type { Decision } from './decision.ts';
import { remediesAfterEtcdutl } from './etcdutl-restore.ts';
import { cite, type LifecycleFacts } from './lifecycle-facts.ts';

/**
 * S1: a node that cannot inspect its own data decides nothing, even if no peer knows of the data.
 */
export function waitForOwnData(facts: LifecycleFacts): Decision | null {
  const { data } = facts;
  if (data.kind !== 'unknown') return null;
  const reason = `this node may have data, but cannot check that now: ${data.problem}`;
  const common = { rule: 'S1', reason, facts: cite(facts) } as const;
  return data.remedy === undefined
    ? { kind: 'wait', ...common }
    : { kind: 'ask', ...advise(takeAction('repair-disk', data.remedy)), ...common };
}

/**
 * S22: etcd is not started while another program listens on its address, because that program would
 * answer in its place.
 */
export function waitForAddress(facts: LifecycleFacts): Decision | null {
  const { occupied, adoptedPid } = facts;
  if (occupied === null || adoptedPid !== null) return null;
  return {
    kind: 'ask',
    rule: 'S22',
    reason: `etcd cannot listen on its address: ${occupied}`,
    ...advise(
      takeAction('change-flags', [
        outsideHelm(
          'Restart this node with other addresses (--host, or --client-addr and --peer-addr).',
        ),
      ]),
      takeAction('stop-node', 'Stop that program only if it is not needed.'),
    ),
    facts: cite(facts, { occupied }),
  };
}

/**
 * S22: the configured address is one that the machine had when e2d started, and has since lost. A
 * restart of e2d detects the current address, and the member list is then updated.
 */
export function refuseLostAddress(facts: LifecycleFacts): Decision | null {
  const { lostAddress, adoptedPid } = facts;
  if (lostAddress === null || adoptedPid !== null) return null;
  return {
    kind: 'refuse',
    rule: 'S22',
    reason: `${lostAddress}. Restart e2d so that it uses the current address`,
    facts: cite(facts, { lostAddress }),
  };
}

/** Returns the member id that etcd will have on this data, from the data or else the identity. */
export function memberOfData({
  data,
  identity,
}: Pick<LifecycleFacts, 'data' | 'identity'>): MemberId | null {
  return (data.kind === 'readable' ? data.member?.memberId : undefined) ?? identity.memberId;
}

/** S22: a swapped or outdated disk would make this node run as a different member. */
export function askForeignData(facts: LifecycleFacts): Decision | null {
  const { data, identity, answer } = facts;
  const owner = data.kind === 'readable' ? data.member : null;
  if (owner === null || identity.memberId === null) return null;
  if (owner.clusterId === identity.clusterId) {
    const members = answer.kind === 'answers' ? answer.members : null;
    const isRemoved = members !== null && !members.some(({ id }) => id === owner.memberId);
    if (owner.memberId === identity.memberId || isRemoved) return null;
  }
  return {
    kind: 'ask',
    rule: 'S22',
    reason:
      `the data directory belongs to member ${owner.memberId} of cluster ${owner.clusterId}, ` +
      `but this node is member ${identity.memberId} of cluster ${identity.clusterId}`,
    ...advise(
      takeAction('repair-disk', [{ action: 'attach-disk' }]),
      takeAction(
        'move-data-aside',
        identity.requiredSize === 1
          ? 'Or move the directory "member" out of the data directory, and e2d treats that as a lost disk.'
          : 'Or move the directory "member" out of the data directory, and this node joins as a new member once the others have quorum.',
      ),
      ...remediesAfterEtcdutl(facts),
    ),
    facts: cite(facts, { dataMemberId: owner.memberId }),
  };
}
