import type { Identity, Member, MemberId, MemberStatus } from '../../../machines/facts.ts';
import { joinWithAnd } from '../../../machines/in-series.ts';
import { isListedAt, isNodeOfMember, quorumOf } from '../../../machines/quorum.ts';
import { endpointTls } from '../../certificates/tls.ts';
import type { NodeConfig } from '../../config/node-config.ts';
import { E2dError } from '../../errors/e2d-error.ts';
import { howToStart } from '../../errors/how-to-start.ts';
import type { EtcdEndpoint } from '../../etcd/client/endpoint.ts';
import { createEndpointPool, type EndpointPool } from '../../etcd/client/endpoint-pool.ts';
import { isCertificateError, isEtcdAuthError, toEtcdFault } from '../../etcd/client/etcd-fault.ts';
import { readDatabaseMembers } from '../../etcd/data-dir/database-members.ts';
import { clientUrlAt, hostOf } from '../../runtime/host-of.ts';

export type ClusterPeer = Omit<Member, 'learner'>;

export interface Here {
  readonly config: Pick<NodeConfig, 'urls' | 'tls'>;
  readonly identity: Pick<Identity, 'peerUrl'> | null;
}

/**
 * Reads the member list from a member's database. Returns an empty list if the database is
 * unreadable, which may be the reason for the restore.
 */
export async function membersOf(database: string): Promise<readonly ClusterPeer[]> {
  return readDatabaseMembers(database).catch(() => []);
}

/** Returns the members if this node's address is among them, and an empty list otherwise. */
export function peersIfMember(members: readonly ClusterPeer[], here: Here): readonly ClusterPeer[] {
  const isOurs = members.some((one) => isHere(one, here));
  return isOurs ? withClientUrls(members, here.config.urls.clientAdvertise) : [];
}

function isHere(member: ClusterPeer, { config: { urls }, identity }: Here): boolean {
  const clientUrl = urls.clientAdvertise;
  const known = [urls.peerAdvertise, identity?.peerUrl ?? urls.peerAdvertise];
  return known.some((peerUrl) => isNodeOfMember({ peerUrl, clientUrl }, member));
}

/**
 * S2: lists the members that this restore leaves out. They may have newer data and come back as a
 * second cluster. Members that are restored too cannot, because too few of their old cluster
 * remain.
 */
export function peersLeftOut(
  mates: readonly ClusterPeer[],
  restored: readonly { readonly peerUrl: string }[],
  here: Here,
): readonly string[] {
  const isRestored = (mate: ClusterPeer) =>
    restored.some(({ peerUrl }) => isListedAt(mate, peerUrl));
  const leftOut = mates.filter((mate) => !isHere(mate, here) && !isRestored(mate));
  return [...new Set(leftOut.map(({ name, id, peerUrls }) => `${name || id} at ${peerUrls[0]}`))];
}

/**
 * Fills in missing client URLs, using this node's port. etcd does not record the client URLs of its
 * initial members.
 */
export function withClientUrls(
  members: readonly ClusterPeer[],
  clientUrl: string,
): readonly ClusterPeer[] {
  return members.map((one) => ({
    ...one,
    clientUrls:
      one.clientUrls.length > 0
        ? one.clientUrls
        : one.peerUrls.map((peerUrl) => clientUrlAt(hostOf(peerUrl), clientUrl)),
  }));
}

interface Asking {
  readonly config: Pick<NodeConfig, 'tls'>;
  readonly signal: AbortSignal;
}

interface PeerStatusResponse {
  readonly name: string;
  readonly status: MemberStatus;
  readonly endpoint: EtcdEndpoint;
}

const bounds = { timeoutMs: 1_000 };

/**
 * Requests each member's status at its client URLs. A promise rejects if there is no response, or
 * if a different member responds.
 */
async function queryPeerStatuses<T>(
  mates: readonly ClusterPeer[],
  { config, signal }: Asking,
  gather: (answers: readonly Promise<PeerStatusResponse>[]) => Promise<T>,
): Promise<T> {
  const pool = createEndpointPool(await endpointTls(config.tls));
  const ask = async ({ id, name }: ClusterPeer, url: string): Promise<PeerStatusResponse> => {
    const endpoint = pool.at(url);
    const status = await endpoint.status({ ...bounds, signal });
    if (status.memberId === id) return { name, status, endpoint };
    throw new Error(`${url} belongs to member ${status.memberId}, not ${id}`);
  };
  const asked = mates.flatMap((mate) => mate.clientUrls.map((url) => ask(mate, url)));
  const gathered = await gather(asked);
  pool.close();
  signal.throwIfAborted();
  return gathered;
}

/**
 * Returns the current member list from the first member that responds with its own ID, because
 * others may have joined since. Returns `members` if none responds.
 */
export async function fetchCurrentMembers(
  members: readonly ClusterPeer[],
  asking: Asking & Pick<Here, 'config'>,
): Promise<readonly ClusterPeer[]> {
  if (members.length === 0) return members;
  const { config, signal } = asking;
  const listOf = async (answer: Promise<PeerStatusResponse>) => {
    const { endpoint } = await answer;
    return (await endpoint.memberList({ ...bounds, signal, linearizable: false })).members;
  };
  return queryPeerStatuses(
    withClientUrls(members, config.urls.clientAdvertise),
    asking,
    (answers) => Promise.any(answers.map(listOf)).catch(() => members),
  );
}

/**
 * S2: throws `E2D_DATA_AT_STAKE` if any of these members responds. It has data, whatever gossip
 * says.
 */
export async function refuseWhileMembersAnswer(
  members: readonly ClusterPeer[],
  { endpoints, clientUrl, signal }: AskingFrom,
): Promise<void> {
  const answers = await Promise.all(
    withClientUrls(members, clientUrl).flatMap(({ id, name, clientUrls }) =>
      clientUrls.map(async (url) =>
        (await mayAnswerAs(id, endpoints.at(url), signal)) ? name || `${id} at ${url}` : null,
      ),
    ),
  );
  const alive = [...new Set(answers.filter((name) => name !== null))];
  if (alive.length === 0) return;
  throw new E2dError(
    `Members of the snapshot's cluster are still responding: ${alive.join(', ')}.`,
    {
      code: 'E2D_DATA_AT_STAKE',
      remedy:
        'They have data, which takes precedence over a snapshot (S2). If other machines now ' +
        'use their addresses, run "e2d restore ID" to restore anyway.',
    },
  );
}

export interface AskingFrom {
  readonly endpoints: EndpointPool;
  /** This node's client URL. Other members are assumed to use the same port by default. */
  readonly clientUrl: string;
  readonly signal: AbortSignal;
}

/** S1: an etcd that rejects this node's credentials could be any member. */
async function mayAnswerAs(
  memberId: MemberId,
  endpoint: EtcdEndpoint,
  signal: AbortSignal,
): Promise<boolean> {
  try {
    return (await endpoint.status({ signal, timeoutMs: 1_000 })).memberId === memberId;
  } catch (problem) {
    const fault = toEtcdFault(problem);
    return isCertificateError(fault) || isEtcdAuthError(fault);
  }
}

/**
 * S2: throws `E2D_DATA_AT_STAKE` if this node's current cluster is serving, or is about to.
 * Restoring one node alone would start a second cluster at an address where clients expect the
 * first.
 */
export async function refuseWhileServing(
  mates: readonly ClusterPeer[],
  asking: Asking,
): Promise<void> {
  if (mates.length === 0) return;
  const settled = await queryPeerStatuses(mates, asking, (answers) => Promise.allSettled(answers));
  const answers = settled.flatMap((one) => (one.status === 'fulfilled' ? [one.value] : []));
  const names = [...new Set(answers.map(({ name }) => name))].sort();
  const isMajority = names.length >= quorumOf(new Set(mates.map(({ id }) => id)).size);
  if (!isMajority && !answers.some(({ status }) => status.leaderId !== null)) return;
  const serve = names.length === 1 ? 'serves' : 'serve';
  throw new E2dError(
    `Nothing was restored: ${joinWithAnd(names)} still ${serve} this node's cluster, so a ` +
      'restore here would create a second cluster (S2).',
    {
      code: 'E2D_DATA_AT_STAKE',
      remedy:
        `Start this node with ${howToStart}. It rejoins that cluster. To roll back the whole ` +
        'cluster, then run "e2d restore ID".',
    },
  );
}
