import type { ClusterId, Member, MemberId } from '../../../../machines/facts.ts';
import { votersOf } from '../../../../machines/quorum.ts';
import type { EtcdEndpoint } from '../../../adapters/etcd/client/endpoint.ts';
import type { EndpointPool } from '../../../adapters/etcd/client/endpoint-pool.ts';

export const answerTimeoutMs = 5_000;

/** How a backup writer reaches the members that it does not read from. */
export interface OtherMembers {
  urlsOf(members: readonly Member[]): readonly string[];
  dial(url: string): Promise<EtcdEndpoint>;
  release(endpoint: EtcdEndpoint): void;
}

export function pooledMembers(endpoints: Pick<EndpointPool, 'at'>): OtherMembers {
  return {
    urlsOf: (members) => members.flatMap(({ clientUrls }) => clientUrls),
    dial: async (url) => endpoints.at(url),
    // The pool owns its connections.
    release: () => undefined,
  };
}

/** A member's own ID, and its view of the cluster. */
export interface Seat {
  readonly clusterId: ClusterId;
  readonly memberId: MemberId;
  readonly voters: readonly Member[];
}

export async function seatOf(endpoint: EtcdEndpoint, signal: AbortSignal): Promise<Seat> {
  const bounds = { signal, isPatient: true };
  const { clusterId, memberId } = await endpoint.status(bounds);
  const { members } = await endpoint.memberList({ ...bounds, linearizable: false });
  return { clusterId, memberId, voters: votersOf(members) };
}

export interface ReachedMember {
  readonly memberId: MemberId;
  readonly endpoint: EtcdEndpoint;
}

/** Runs `work` with one connection to each other voter that takes part in the quorum. */
export async function withOtherVoters<T>(
  others: OtherMembers | undefined,
  { signal, ...seat }: Seat & { readonly signal: AbortSignal },
  work: (reached: readonly ReachedMember[]) => Promise<T>,
): Promise<T> {
  const wanted = seat.voters.filter(({ id }) => id !== seat.memberId);
  if (others === undefined || wanted.length === 0) return work([]);
  const bounds = { signal, timeoutMs: answerTimeoutMs };
  const dialed: EtcdEndpoint[] = [];
  const reach = async (url: string): Promise<ReachedMember[]> => {
    const endpoint = await others.dial(url);
    dialed.push(endpoint);
    const { clusterId, memberId } = await endpoint.status(bounds);
    // S22: an address may lead to another cluster, or back to the member in question.
    if (clusterId !== seat.clusterId || !wanted.some(({ id }) => id === memberId)) return [];
    await endpoint.linearizableRead(bounds);
    return [{ memberId, endpoint }];
  };
  try {
    const answers = await Promise.all(
      others.urlsOf(wanted).map((url) => reach(url).catch(() => [])),
    );
    signal.throwIfAborted();
    return await work([...new Map(answers.flat().map((one) => [one.memberId, one])).values()]);
  } finally {
    for (const endpoint of dialed) others.release(endpoint);
  }
}
