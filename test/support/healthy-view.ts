import type { Member, MemberList } from '../../machines/facts.ts';
import type { EtcdGateway } from './etcd-gateway.ts';

/** An expected member, and a client for it. */
export interface ExpectedMember {
  readonly peerUrl: string;
  readonly gateway: EtcdGateway;
}

/** The state of a cluster at a time when all its members are healthy. */
export interface HealthyView {
  readonly clusterId: string;
  readonly leaderId: string;
  readonly raftTerm: number;
  /** Sorted by ID. */
  readonly members: readonly Member[];
}

/**
 * Returns the view that all members share, if exactly the expected members are started voters and
 * each answers a linearizable read. Otherwise it returns null or rejects.
 */
export async function healthyView(
  expected: readonly ExpectedMember[],
): Promise<HealthyView | null> {
  const gateways = expected.map((member) => member.gateway);
  const lists = await Promise.all(gateways.map((one) => one.members({ linearizable: true })));
  const statuses = await Promise.all(gateways.map((one) => one.status()));
  await Promise.all(gateways.map((one) => one.readLinearizably()));
  const [list] = lists;
  const [status] = statuses;
  if (list === undefined || status === undefined || status.leaderId === null) return null;
  const { leaderId, raftTerm } = status;
  const urls = list.members.flatMap((member) => member.peerUrls);
  const isHealthy =
    sameJson(urls.sort(), expected.map((member) => member.peerUrl).sort()) &&
    lists.every((other) => sameJson(sorted(other), sorted(list))) &&
    statuses.every((other) => other.leaderId === leaderId && !other.learner) &&
    list.members.every((member) => !member.learner && member.name !== '');
  return isHealthy
    ? { clusterId: list.clusterId, leaderId, raftTerm, members: sorted(list).members }
    : null;
}

function sorted(list: MemberList): MemberList {
  return { ...list, members: [...list.members].sort((a, b) => (a.id < b.id ? -1 : 1)) };
}

function sameJson(left: unknown, right: unknown): boolean {
  return JSON.stringify(left) === JSON.stringify(right);
}
