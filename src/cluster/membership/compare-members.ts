import type { Member, MemberId, MemberStatus } from '../../../machines/facts.ts';
import { joinWithAnd } from '../../../machines/phrases.ts';
import type { EtcdEndpoint } from '../../adapters/etcd/client/endpoint.ts';
import type { EndpointPool } from '../../adapters/etcd/client/endpoint-pool.ts';
import { queryMembers } from '../../adapters/etcd/probes/member-statuses.ts';
import { firstAvailableLister } from '../../adapters/etcd/probes/probe-members.ts';

/** One member's view of itself and the cluster. A field is null if the member did not report it. */
export interface MemberView {
  readonly name: string;
  readonly clientUrl: string | null;
  readonly clusterId: string | null;
  /** The name of its leader. */
  readonly leader: string | null;
  /** The sorted names in its member list. */
  readonly members: string | null;
  readonly version: string | null;
  readonly revision: number | null;
  /** The hash of its keys. Only `compareData` reads it (S36). */
  readonly hash: number | null;
  /**
   * True if the member may have received the leader's database. Its hash then does not confirm the
   * leader's. It is queried only if the hashes differ.
   */
  readonly mayBeCopy?: true;
}

/** A comparison of a cluster's members, each queried at its own address. */
export interface MemberComparison {
  /** The newest revision that all members have; null when no member answered. */
  readonly revision: number | null;
  readonly members: readonly MemberView[];
  /** One message for each difference between the members. */
  readonly differences: readonly string[];
}

export interface QueriedMember {
  readonly view: MemberView;
  /** Null if it did not answer. */
  readonly reached: { readonly endpoint: EtcdEndpoint; readonly status: MemberStatus } | null;
}

const timeoutMs = 2_000;

/**
 * Compares every member's cluster ID, leader, member list and version, and reads no keys (S36). A
 * brief comparison reports only signs of a split brain.
 */
export async function compareMembers(
  endpoints: EndpointPool,
  clientUrls: readonly string[],
  { isBrief = false }: { readonly isBrief?: boolean } = {},
): Promise<MemberComparison> {
  const { revision, queried } = await queryViews(endpoints, clientUrls);
  const members = queried.map(({ view }) => view);
  const differences = (isBrief ? splitBrainMessages : differencesOf)(members);
  return { revision, members, differences };
}

/** The member list comes from the first client URL that responds. Rejects if none does. */
export async function queryViews(endpoints: EndpointPool, clientUrls: readonly string[]) {
  const lister = firstAvailableLister(clientUrls.map((url) => endpoints.at(url)));
  const list = await lister.memberList({ timeoutMs, linearizable: false });
  const { statuses, found: reachable } = await queryMembers(list, endpoints, { timeoutMs });
  const revisions = Object.values(statuses).map((status) => status.revision);
  const nameOf = nameIn(list.members);
  const queried = await Promise.all(
    list.members.map(async (member): Promise<QueriedMember> => {
      const identity = { name: nameOf(member.id), clientUrl: member.clientUrls[0] ?? null };
      const status: MemberStatus | undefined = statuses[member.id];
      const endpoint = reachable.get(member.id);
      if (status === undefined || endpoint === undefined)
        return { view: { ...identity, ...unreachableView }, reached: null };
      const callOptions = { timeoutMs, linearizable: false };
      const ownList = await endpoint.memberList(callOptions).catch(() => null);
      const { clusterId, leaderId, version, revision } = status;
      const leader = leaderId && nameOf(leaderId);
      const members = ownList === null ? null : namesIn(ownList.members, nameOf);
      const view = { ...identity, clusterId, version, revision, leader, members, hash: null };
      return { view, reached: { endpoint, status } };
    }),
  );
  return { revision: revisions.length === 0 ? null : Math.min(...revisions), queried };
}

const unreachableView = {
  clusterId: null,
  leader: null,
  members: null,
  version: null,
  revision: null,
  hash: null,
} as const;

function namesIn(members: readonly Member[], nameOf: (id: MemberId) => string): string {
  const names = members.map(({ id }) => nameOf(id));
  return names.toSorted().join(', ');
}

function nameIn(members: readonly Member[]): (id: MemberId) => string {
  const names = new Map(members.map(({ id, name }) => [id, name || id]));
  return (id) => names.get(id) ?? id;
}

const comparedFields = {
  clusterId: 'belong to different clusters',
  leader: 'follow different leaders',
  members: 'have different member lists',
  version: 'run different versions of etcd',
} as const;

/**
 * Returns a message for each sign of a split brain: different cluster IDs or different leaders.
 * Members that are unreachable or have no leader are ignored.
 */
export function splitBrainMessages(views: readonly MemberView[]): readonly string[] {
  return (['clusterId', 'leader'] as const).flatMap((field) => {
    const reported = views.filter((view) => view[field] !== null);
    if (new Set(reported.map((view) => view[field])).size < 2) return [];
    const values = reported.map((view) => `${view.name}: ${view[field]}`).join('; ');
    return [`the members ${comparedFields[field]} (${values})`];
  });
}

export function differencesOf(views: readonly MemberView[]): readonly string[] {
  const unresponsive = views
    .filter(({ revision }) => revision === null)
    .map(({ name }) => name)
    .toSorted();
  const responding = views.filter(({ revision }) => revision !== null);
  const differing = Object.entries(comparedFields).flatMap(([field, description]) => {
    const reported = responding
      .map((view) => [view.name, view[field as keyof typeof comparedFields]] as const)
      // A null leader is a real answer. Any other null is unknown, and may be equal.
      .filter(([, value]) => value !== null || field === 'leader');
    if (new Set(reported.map(([, value]) => value)).size < 2) return [];
    const values = reported.map(([name, value]) => `${name}: ${value ?? 'unknown'}`).join('; ');
    return [`the members ${description} (${values})`];
  });
  return [
    ...(unresponsive.length === 0
      ? []
      : [`${joinWithAnd(unresponsive)} ${unresponsive.length === 1 ? 'is' : 'are'} unreachable`]),
    ...differing,
  ];
}

/** S38: the hashes alone never show which member to replace. Status also asks the backup. */
export const findWrongMember =
  'Follow docs/runbooks/members-have-different-data.md to find out which member to replace';

/** Returns a clause that explains why the majority's data may not be the correct data. */
export function describePossibleCopies(copies: readonly string[]): string {
  return (
    `but ${joinWithAnd(copies)} may have copied the leader's data, so e2d cannot tell which ` +
    'data is correct'
  );
}
