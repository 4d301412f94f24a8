import type { HostSurvey } from '../../machines/disk-facts.ts';
import { runsWithQuorum } from '../../machines/quorum.ts';
import { withClientUrls } from '../backup/restore/living-mates.ts';
import { isDistrust, isForUsers, toEtcdFault } from '../etcd/client/etcd-fault.ts';
import type { NodeResources } from '../runtime/resources.ts';

const answersWithinMs = 1_000;

/**
 * Tells whether the other members of the cluster whose data is here serve without this one, so that
 * etcd can compare its data with theirs before it starts. After a loss of power everywhere nobody
 * serves yet: members would wait for one another, and one with damaged data, if it is the first,
 * would keep all others from serving.
 */
export async function othersServe(
  { endpoints, config, gossip }: Pick<NodeResources, 'endpoints' | 'config' | 'gossip'>,
  { data }: Pick<HostSurvey, 'data'>,
): Promise<boolean> {
  const { member = null, members = [] } = data.kind === 'readable' ? data : {};
  const others = members.filter(({ id }) => id !== member?.memberId);
  // Where it is not known who they are, etcd looks for them itself.
  if (others.length === 0) return true;
  const peers = gossip?.peers() ?? [];
  if (peers.some(runsWithQuorum)) return true;
  const guessed = withClientUrls(
    others.map((one) => ({ ...one, clientUrls: [] })),
    config.urls.clientAdvertise,
  );
  const told = peers.map(({ clientUrl }) => clientUrl);
  const urls = new Set([...guessed.flatMap(({ clientUrls }) => clientUrls), ...told]);
  const serves = async (url: string) => {
    const { leaderId } = await endpoints.at(url).status({ timeoutMs: answersWithinMs });
    return leaderId !== null;
  };
  const answers = await Promise.all([...urls].map((url) => serves(url).catch(mayServe)));
  return answers.includes(true);
}

/** An etcd that refuses this node as such serves others (S1). */
function mayServe(problem: unknown): boolean {
  const fault = toEtcdFault(problem);
  return isDistrust(fault) || isForUsers(fault);
}
