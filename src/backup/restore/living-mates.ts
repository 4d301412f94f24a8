import type { Identity, Member, MemberId, MemberStatus } from '../../../machines/facts.ts';
import { inSeries } from '../../../machines/in-series.ts';
import { isBeside, isListedAt, quorumOf } from '../../../machines/quorum.ts';
import { endpointTls } from '../../certificates/tls.ts';
import type { NodeConfig } from '../../config/node-config.ts';
import { E2dError } from '../../errors/e2d-error.ts';
import { howToStart } from '../../errors/how-to-start.ts';
import type { EtcdEndpoint } from '../../etcd/client/endpoint.ts';
import { createEndpointPool, type EndpointPool } from '../../etcd/client/endpoint-pool.ts';
import { isDistrust, isForUsers, toEtcdFault } from '../../etcd/client/etcd-fault.ts';
import { readDatabaseMembers } from '../../etcd/data-dir/database-members.ts';
import { clientUrlAt, hostOf } from '../../runtime/host-of.ts';

export type Mate = Omit<Member, 'learner'>;

export interface Here {
  readonly config: Pick<NodeConfig, 'urls' | 'tls'>;
  readonly identity: Pick<Identity, 'peerUrl'> | null;
}

/**
 * Reads the members of a cluster from the database of one of them. Empty when it cannot be read,
 * which may be the very reason for a restore.
 */
export async function membersOf(database: string): Promise<readonly Mate[]> {
  return readDatabaseMembers(database).catch(() => []);
}

/** Returns these members if this node is one of them, by its address; else none. */
export function matesAmong(members: readonly Mate[], here: Here): readonly Mate[] {
  const isOurs = members.some((one) => isHere(one, here));
  return isOurs ? withClientUrls(members, here.config.urls.clientAdvertise) : [];
}

function isHere(member: Mate, { config: { urls }, identity }: Here): boolean {
  const clientUrl = urls.clientAdvertise;
  const known = [urls.peerAdvertise, identity?.peerUrl ?? urls.peerAdvertise];
  return known.some((peerUrl) => isBeside({ peerUrl, clientUrl }, member));
}

/**
 * S2: names the members that a restore of this node leaves out. They may have newer data, and come
 * back as a second cluster. Those that are restored with it do not: too few are left of theirs.
 */
export function matesLeftOut(
  mates: readonly Mate[],
  restored: readonly { readonly peerUrl: string }[],
  here: Here,
): readonly string[] {
  const isRestored = (mate: Mate) => restored.some(({ peerUrl }) => isListedAt(mate, peerUrl));
  const leftOut = mates.filter((mate) => !isHere(mate, here) && !isRestored(mate));
  return [...new Set(leftOut.map(({ name, id, peerUrls }) => `${name || id} at ${peerUrls[0]}`))];
}

/**
 * Adds missing client URLs, with the port of this node's: etcd does not write down those of its
 * first members.
 */
export function withClientUrls(members: readonly Mate[], clientUrl: string): readonly Mate[] {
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

interface MateAnswer {
  readonly name: string;
  readonly status: MemberStatus;
  readonly endpoint: EtcdEndpoint;
}

const bounds = { timeoutMs: 1_000 };

/**
 * Asks these members for their status at their client URLs. The promise of one that does not answer
 * there as itself rejects.
 */
async function askMates<T>(
  mates: readonly Mate[],
  { config, signal }: Asking,
  gather: (answers: readonly Promise<MateAnswer>[]) => Promise<T>,
): Promise<T> {
  const pool = createEndpointPool(await endpointTls(config.tls));
  const ask = async ({ id, name }: Mate, url: string): Promise<MateAnswer> => {
    const endpoint = pool.at(url);
    const status = await endpoint.status({ ...bounds, signal });
    if (status.memberId === id) return { name, status, endpoint };
    throw new Error(`${url} is of member ${status.memberId}, not ${id}`);
  };
  const asked = mates.flatMap((mate) => mate.clientUrls.map((url) => ask(mate, url)));
  const gathered = await gather(asked);
  pool.close();
  signal.throwIfAborted();
  return gathered;
}

/**
 * Returns the present members, by the first of these that answers as itself: others may have joined
 * since. Returns `members` when none answers.
 */
export async function membersNow(
  members: readonly Mate[],
  asking: Asking & Pick<Here, 'config'>,
): Promise<readonly Mate[]> {
  if (members.length === 0) return members;
  const { config, signal } = asking;
  const listOf = async (answer: Promise<MateAnswer>) => {
    const { endpoint } = await answer;
    return (await endpoint.memberList({ ...bounds, signal, linearizable: false })).members;
  };
  return askMates(withClientUrls(members, config.urls.clientAdvertise), asking, (answers) =>
    Promise.any(answers.map(listOf)).catch(() => members),
  );
}

/**
 * S2: throws `E2D_DATA_AT_STAKE` while one of these members answers: it has data, whatever gossip
 * shows.
 */
export async function refuseWhileMembersAnswer(
  members: readonly Mate[],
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
    `Members of the cluster that the snapshot is of still answer: ${alive.join(', ')}.`,
    {
      code: 'E2D_DATA_AT_STAKE',
      remedy:
        'They have data, and data outranks a snapshot (S2). If their addresses are those of ' +
        'others by now, "e2d restore ID" restores all the same.',
    },
  );
}

interface AskingFrom {
  readonly endpoints: EndpointPool;
  /** The client URL of this node: others have the same port, where nothing says another. */
  readonly clientUrl: string;
  readonly signal: AbortSignal;
}

/** An etcd that refuses this node as such may be any member (S1). */
async function mayAnswerAs(
  memberId: MemberId,
  endpoint: EtcdEndpoint,
  signal: AbortSignal,
): Promise<boolean> {
  try {
    return (await endpoint.status({ signal, timeoutMs: 1_000 })).memberId === memberId;
  } catch (problem) {
    const fault = toEtcdFault(problem);
    return isDistrust(fault) || isForUsers(fault);
  }
}

/**
 * S2: throws `E2D_DATA_AT_STAKE` while the cluster that this node leaves serves, or is about to. A
 * node that is restored by itself begins another cluster, at an address where clients look for the
 * one that it leaves.
 */
export async function refuseWhileServing(mates: readonly Mate[], asking: Asking): Promise<void> {
  if (mates.length === 0) return;
  const settled = await askMates(mates, asking, (answers) => Promise.allSettled(answers));
  const answers = settled.flatMap((one) => (one.status === 'fulfilled' ? [one.value] : []));
  const names = [...new Set(answers.map(({ name }) => name))].sort();
  const isMajority = names.length >= quorumOf(new Set(mates.map(({ id }) => id)).size);
  if (!isMajority && !answers.some(({ status }) => status.leaderId !== null)) return;
  const serve = names.length === 1 ? 'serves' : 'serve';
  throw new E2dError(
    `Nothing was restored: ${inSeries(names)} ${serve} the cluster that this node is a member of, and it would become a second one (S2).`,
    {
      code: 'E2D_DATA_AT_STAKE',
      remedy:
        `Start this node with ${howToStart}: it goes on as their member. To take the whole ` +
        'cluster back to the snapshot, use "e2d restore ID" then.',
    },
  );
}
