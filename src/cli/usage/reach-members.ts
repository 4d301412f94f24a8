import type { MemberStatus } from '../../../machines/facts.ts';
import { haveSameLeader } from '../../../machines/quorum.ts';
import type { EtcdEndpoint } from '../../adapters/etcd/client/endpoint.ts';
import type { EtcdCluster } from '../../cluster/membership/transfer-leadership.ts';

export interface ReachedMember {
  readonly endpoint: EtcdEndpoint;
  readonly status: MemberStatus;
}

/** Returns each voter, the leader last. It is null if no URL is known to reach it from here. */
export async function reachMembers(
  own: ReachedMember,
  { endpoints, givenUrls }: Pick<EtcdCluster, 'endpoints'> & { givenUrls: readonly string[] },
  signal: AbortSignal,
): Promise<{ members: (ReachedMember | null)[]; memberNames: string[] }> {
  const { memberId, leaderId } = own.status;
  const list = await own.endpoint.memberList({ signal, linearizable: false }).catch(() => null);
  if (list === null) return { members: [null], memberNames: [] };
  const voters = list.members.filter(({ learner }) => !learner);
  // S22: at this end of a tunnel, the URLs that the members advertise can belong to another etcd.
  const isDirect = voters.some(
    ({ id, clientUrls }) => id === memberId && clientUrls.includes(own.endpoint.url),
  );
  const others = isDirect ? voters.filter(({ id }) => id !== memberId) : [];
  const probe = async (url: string): Promise<ReachedMember | null> => {
    const endpoint = endpoints.at(url);
    const status = await endpoint.status({ signal });
    return haveSameLeader(status, own.status) ? { endpoint, status } : null;
  };
  const urls = [...new Set([...givenUrls, ...others.flatMap(({ clientUrls }) => clientUrls)])];
  const reached = [own, ...(await Promise.all(urls.map((url) => probe(url).catch(() => null))))];
  const members = voters
    .sort((first, second) => Number(first.id === leaderId) - Number(second.id === leaderId))
    .map(({ id }) => reached.find((member) => member?.status.memberId === id) ?? null);
  return { members, memberNames: voters.map(({ name }) => name) };
}

/** S36: a snapshot loads the member that sends it, and every write waits for the leader. */
export async function preferFollower(
  own: ReachedMember,
  members: readonly (ReachedMember | null)[],
  signal: AbortSignal,
): Promise<ReachedMember> {
  if (own.status.memberId !== own.status.leaderId) return own;
  const followers = members.filter((member) => member !== null).filter((member) => member !== own);
  const caughtUp = followers.map(async (member) => {
    await member.endpoint.linearizableRead({ signal });
    return member;
  });
  return Promise.any(caughtUp).catch(() => own);
}
