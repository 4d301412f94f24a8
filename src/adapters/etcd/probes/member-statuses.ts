import type {
  ClusterId,
  ErrorInfo,
  Member,
  MemberId,
  MemberList,
  MemberStatus,
} from '../../../../machines/facts.ts';
import { alternativeClientUrls } from '../client/client-urls.ts';
import type { CallOptions, EtcdEndpoint } from '../client/endpoint.ts';
import type { EndpointPool } from '../client/endpoint-pool.ts';
import { EtcdError, plainErrorOf } from '../client/etcd-error.ts';
import { withClusterCheck } from '../client/with-cluster-check.ts';

/** Each member's status from its own endpoint, or the error if it did not answer. */
export interface MemberStatusResults {
  readonly statuses: Readonly<Record<MemberId, MemberStatus>>;
  /** The error of each member that did not answer. */
  readonly faults: Readonly<Record<MemberId, ErrorInfo>>;
  /** The endpoint at which each member answered. */
  readonly found: ReadonlyMap<MemberId, EtcdEndpoint>;
  /** Set if a member reports that the database is full. */
  readonly isFull?: true;
}

/** Queries all members in parallel at their own client URLs. Never rejects. */
export async function queryMembers(
  { clusterId, members }: MemberList,
  endpoints: EndpointPool,
  options: CallOptions,
): Promise<MemberStatusResults> {
  const statuses: Record<MemberId, MemberStatus> = {};
  const errors: Record<MemberId, ErrorInfo> = {};
  const found = new Map<MemberId, EtcdEndpoint>();
  let isFull = false;
  const query = async (member: Member) => {
    try {
      const { status, endpoint } = await queryMember(member, clusterId, { endpoints, ...options });
      statuses[member.id] = status;
      isFull ||= status.alarms.some(({ kind }) => kind === 'nospace');
      found.set(member.id, withClusterCheck(endpoint, clusterId));
    } catch (error) {
      errors[member.id] = plainErrorOf(error);
    }
  };
  await Promise.all(members.map(query));
  return { statuses, faults: errors, found, ...(isFull ? { isFull: true } : {}) };
}

/** Returns the first client URL's answer that has the expected member id and cluster id. */
async function queryMember(
  member: Member,
  clusterId: ClusterId,
  { endpoints, ...options }: CallOptions & { readonly endpoints: EndpointPool },
) {
  if (member.clientUrls.length === 0) {
    throw new EtcdError(
      'unavailable',
      `Member ${member.id} has not started: it has no client URL.`,
    );
  }
  const query = async (url: string) => {
    const endpoint = endpoints.at(url);
    const status = await endpoint.status(options);
    const answer = { status, endpoint };
    // A URL such as localhost reaches the local etcd, which may be a different member.
    if (status.memberId === member.id && status.clusterId === clusterId) return answer;
    throw new EtcdError('wrong-member', `${url} is served by member ${status.memberId}.`);
  };
  try {
    return await Promise.any(member.clientUrls.map(query));
  } catch (error) {
    const first: unknown = error instanceof AggregateError ? error.errors[0] : error;
    // After a timeout, a second attempt would double the wait for every dead member.
    const isQuick = ['unavailable', 'wrong-member'].includes(plainErrorOf(first).code);
    const others = isQuick ? alternativeClientUrls(member) : [];
    return Promise.any(others.map(query)).catch(() => Promise.reject(first));
  }
}
