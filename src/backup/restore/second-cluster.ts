import { filter, firstValueFrom, of, timeout } from 'rxjs';
import type { Peer } from '../../../machines/facts.ts';
import { inSeries } from '../../../machines/in-series.ts';
import {
  isRivalOf,
  planRestoredByHand,
  servesReplaced,
} from '../../../machines/lifecycle/second-cluster.ts';
import { E2dError } from '../../errors/e2d-error.ts';
import { requireQuorumOf } from '../../etcd/client/quorum-of.ts';
import type { NodeResources } from '../../runtime/resources.ts';

/**
 * The longest wait for other nodes. Those that are there are known by then, since gossip asks the
 * bootstrap addresses at once.
 */
const meetWithinMs = 3_000;

/**
 * S2, S7: refuses to start etcd on a node that was restored by hand, beside the cluster that it was
 * to replace, or beside another node that was restored as a cluster of its own from the same
 * snapshot. Throws `E2D_DATA_AT_STAKE`.
 */
export async function refuseSecondCluster({
  host,
  gossip,
  scheduler,
  config,
}: NodeResources): Promise<void> {
  const identity = await host.readIdentity();
  const plan = planRestoredByHand(identity);
  if (identity === null || plan === null || gossip === null) return;
  const { clusterId = null } = (await host.readOwner()) ?? {};
  const isRival = (peer: Peer) => isRivalOf({ identity, plan, clusterId }, peer);
  const met = gossip.peers$().pipe(
    filter((peers) => peers.some(isRival) || peers.length >= config.requiredSize - 1),
    timeout({ first: meetWithinMs, scheduler, with: () => of([]) }),
  );
  const rivals = (await firstValueFrom(met)).filter(isRival);
  if (rivals.length === 0) return;
  const names = inSeries(rivals.map(({ name }) => name));
  const isOne = rivals.length === 1;
  const why = rivals.some((peer) => servesReplaced(peer, plan))
    ? `in the place of lineage ${plan.snapshot?.replaces}, and ${names} ${isOne ? 'serves' : 'serve'} that one`
    : identity.parentLineage === undefined
      ? `as a cluster of its own, from a snapshot that does not tell its cluster, and ${names} ${isOne ? 'serves' : 'serve'} already`
      : `as a cluster of its own, and so ${isOne ? 'was' : 'were'} ${names}, from the same snapshot`;
  throw new E2dError(
    `This node was restored by hand ${why}: a second cluster is not started (S2).`,
    {
      code: 'E2D_DATA_AT_STAKE',
      remedy: `Restore on one node only, and have the others join it: on each of those stop e2d and its etcd, move ${config.dataDir} away as a whole, and start e2d again.`,
    },
  );
}

/**
 * S15: refuses to start a cluster that was rebuilt from this node, and has not served yet, while
 * the one that was taken for lost has quorum after all: this e2d may have stood still, or lost
 * power, since that was looked at. Throws `E2D_DATA_AT_STAKE`.
 */
export async function refuseNeedlessRebuild({
  host,
  gossip,
  endpoints,
}: Pick<NodeResources, 'host' | 'gossip' | 'endpoints'>): Promise<void> {
  const identity = await host.readIdentity();
  const { stage, plan } = identity?.plan ?? {};
  const { isRebuild, replaces } = plan?.snapshot ?? {};
  if (stage !== 'launched' || !isRebuild || identity?.memberId !== null) return;
  const mates = (gossip?.peers() ?? []).filter(({ lineage }) => lineage === replaces);
  const asked = mates.map(async ({ name, clientUrl, clusterId }) => {
    await requireQuorumOf(clusterId, endpoints.at(clientUrl), { timeoutMs: 1_000 });
    return name;
  });
  const serving = await Promise.any(asked).catch(() => null);
  if (serving === null) return;
  throw new E2dError(
    `The cluster that was to be rebuilt has quorum again, by the word of ${serving}: no second one is started (S15).`,
    { code: 'E2D_DATA_AT_STAKE', remedy: 'This node joins it again by itself.' },
  );
}
