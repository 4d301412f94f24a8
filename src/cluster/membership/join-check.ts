import { machine, outsideHelm } from '../../../machines/advice/wording.ts';
import type { Member, MemberId, MemberList, Peer } from '../../../machines/facts.ts';
import { refuseWhileAddressIsShared } from '../../../machines/membership/refuse-change.ts';
import { isListedAt, memberName, runsWithQuorum, votersOf } from '../../../machines/quorum.ts';
import type { Refusal } from '../../../machines/rules.ts';
import {
  type ClusterVersions,
  clusterVersionOf,
} from '../../../machines/versions/version-conflicts.ts';
import type { CallOptions, EtcdEndpoint } from '../../adapters/etcd/client/endpoint.ts';
import type { EndpointPool } from '../../adapters/etcd/client/endpoint-pool.ts';
import { plainErrorOf } from '../../adapters/etcd/client/etcd-error.ts';
import { nullWithoutHttp } from '../../adapters/etcd/client/http-route.ts';
import { firstWithQuorum } from '../../adapters/etcd/client/require-quorum.ts';
import { forbidsLearners } from '../../adapters/etcd/flags/forbids-learners.ts';
import { queryMembers } from '../../adapters/etcd/probes/member-statuses.ts';
import { startedFlags } from '../../adapters/etcd/process/started-flags.ts';
import { say } from '../../base/errors/say.ts';

/** A node, with what it knows about the flags and files of its own etcd. */
export type FlaggedNode = Pick<
  Peer,
  'name' | 'peerUrl' | 'liveness' | 'forbidsLearners' | 'lacksFiles' | 'removalMarks'
>;

interface JoinProbe {
  /** This node and its peers in gossip. */
  readonly nodes: readonly FlaggedNode[];
  readonly endpoints: EndpointPool;
  readonly callOptions: CallOptions;
  /** A member that will be gone before the join. */
  readonly leavingId?: MemberId;
}

interface JoinConditions {
  readonly versions: ClusterVersions;
  /** Why the members accept no new member, whichever node asks. Null if nothing is known. */
  readonly refusal: Refusal | null;
}

/** Asks the members everything that a node needs to know before it joins. Changes nothing. */
export async function readJoinConditions(
  endpoint: EtcdEndpoint,
  { endpoints, callOptions, leavingId, nodes }: JoinProbe,
): Promise<JoinConditions> {
  const [reported, list] = await Promise.all([
    // Without HTTP, the members' own versions decide. etcd derives the cluster version from them.
    endpoint.versions(callOptions).catch(nullWithoutHttp),
    endpoint.memberList(callOptions),
  ]);
  const members = list.members.filter(({ id }) => id !== leavingId);
  const { statuses, found } = await queryMembers({ ...list, members }, endpoints, callOptions);
  const running = Object.values(statuses).map(({ version }) => version);
  const refusals = await Promise.all(
    members.map((member) => refuseFlagsOf(member, found.get(member.id), { nodes, callOptions })),
  );
  return {
    versions: { cluster: clusterVersionOf(running, reported?.cluster), members: running },
    refusal: refusals.find((refusal) => refusal !== null) ?? null,
  };
}

async function refuseFlagsOf(
  member: Member,
  endpoint: EtcdEndpoint | undefined,
  { nodes, callOptions }: Pick<JoinProbe, 'nodes' | 'callOptions'>,
): Promise<Refusal | null> {
  const own = nodes.filter((one) => one.name === member.name || isListedAt(member, one.peerUrl));
  const alive = own.filter(({ liveness }) => liveness === 'alive');
  // etcd outlives its e2d, so the last announcement counts until a live node replaces it.
  if ((alive.length > 0 ? alive : own).some((one) => one.forbidsLearners)) {
    return learnerRefusal(memberName(member));
  }
  // An older e2d announces nothing. S1: flags that cannot be read are not known to be wrong.
  const commandLine = (await endpoint?.commandLine(callOptions).catch(() => null)) ?? [];
  return forbidsLearners(startedFlags(commandLine, [])) ? learnerRefusal(memberName(member)) : null;
}

export function learnerRefusal(name: string): Refusal {
  const sentence =
    `${name} has etcd's --max-learners=0, which forbids new members. Remove the flag on ${name}, ` +
    'and restart e2d and etcd there';
  return { rule: 'S27', sentence };
}

/** The cluster as a node sees it, with that node's peers in gossip. */
interface SeenCluster extends MemberList {
  readonly found: ReadonlyMap<MemberId, EtcdEndpoint>;
  readonly peers: readonly (Pick<Peer, 'liveness' | 'status' | 'peerUrl'> &
    Partial<Pick<Peer, 'unreachable'>>)[];
}

interface ReturnCheck extends Omit<JoinProbe, 'leavingId'> {
  /** True if the leaving member's node may rejoin, which it does with the same flags. */
  readonly mayReturn: boolean;
}

/**
 * S27: returns why no node could join after this member has left, or null. It makes the requests
 * of a joining node to the remaining members. That node need not exist yet.
 */
export async function refuseFailingJoin(
  leaving: Member,
  { clusterId, members, found, peers }: SeenCluster,
  { mayReturn, ...probe }: ReturnCheck,
): Promise<Refusal | null> {
  const remaining = members.filter(({ id }) => id !== leaving.id);
  const refused = (why: string): Refusal => ({
    rule: 'S27',
    sentence: `no node could join in place of ${memberName(leaving)}: ${why.replace(/\.$/, '')}`,
  });
  // A node always reaches its own member, but a new one comes from another machine.
  const isHidden = (member: Member) => {
    const others = peers.filter(
      (peer) => runsWithQuorum(peer) && !isListedAt(member, peer.peerUrl),
    );
    return others.length > 0 && others.every(({ unreachable }) => unreachable?.includes(member.id));
  };
  const reachable = votersOf(remaining).flatMap((member) =>
    isHidden(member) ? [] : (found.get(member.id) ?? []),
  );
  if (reachable.length === 0) {
    return refused(
      say`other ${machine}s cannot reach any remaining member at its client URL` +
        say`${outsideHelm(", which is set by --client-addr, or by etcd's --advertise-client-urls")}`,
    );
  }
  try {
    const endpoint = await firstWithQuorum(clusterId, reachable, probe.callOptions);
    const conditions = await readJoinConditions(endpoint, { ...probe, leavingId: leaving.id });
    const refusal =
      conditions.refusal ??
      (mayReturn ? await refuseFlagsOf(leaving, found.get(leaving.id), probe) : null) ??
      refuseWhileAddressIsShared(remaining);
    return refusal && refused(refusal.sentence);
  } catch (error) {
    return refused(plainErrorOf(error).message);
  }
}
