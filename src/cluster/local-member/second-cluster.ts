import { filter, firstValueFrom, of, timeout } from 'rxjs';
import { words } from '../../../machines/advice/wording.ts';
import type { Peer } from '../../../machines/facts.ts';
import {
  isRivalOf,
  manualRestorePlan,
  servesReplaced,
} from '../../../machines/lifecycle/second-cluster.ts';
import { joinWithAnd } from '../../../machines/phrases.ts';
import { runsWithQuorum } from '../../../machines/quorum.ts';
import { requireQuorumOf } from '../../adapters/etcd/client/require-quorum.ts';
import { E2dError } from '../../base/errors/e2d-error.ts';
import type { DiskHost } from '../disk/host.ts';
import type { NodeResources } from '../shared/resources.ts';

/**
 * How long to wait for other nodes. This is enough to find all running ones, because gossip
 * contacts the bootstrap addresses immediately.
 */
const peerDiscoveryTimeoutMs = 3_000;

/**
 * S2, S7: throws `E2D_DATA_AT_STAKE` if starting this manually restored node would create a second
 * cluster. That is the case if the cluster it replaces is still running, or if another node was
 * restored from the same snapshot as a separate cluster.
 */
export async function refuseSecondCluster({
  host,
  gossip,
  scheduler,
  config,
}: NodeResources<DiskHost>): Promise<void> {
  const identity = await host.readIdentity();
  const plan = manualRestorePlan(identity);
  if (identity === null || plan === null || gossip === null) return;
  const { clusterId = null } = (await host.readOwner()) ?? {};
  const isConflicting = (peer: Peer) => isRivalOf({ identity, plan, clusterId }, peer);
  const discovered$ = gossip.peers$().pipe(
    filter((peers) => peers.some(isConflicting) || peers.length >= config.requiredSize - 1),
    timeout({ first: peerDiscoveryTimeoutMs, scheduler, with: () => of([]) }),
  );
  const conflictingPeers = (await firstValueFrom(discovered$)).filter(isConflicting);
  if (conflictingPeers.length === 0) return;
  const names = joinWithAnd(conflictingPeers.map(({ name }) => name));
  const isSingular = conflictingPeers.length === 1;
  const reason = conflictingPeers.some((peer) => servesReplaced(peer, plan))
    ? `to replace lineage ${plan.snapshot?.replaces}, which ${names} still ` +
      `${isSingular ? 'serves' : 'serve'}`
    : identity.parentLineage === undefined
      ? `as a separate cluster, from a snapshot of unknown origin, and ${names} ` +
        `${isSingular ? 'is' : 'are'} already serving`
      : `as a separate cluster, and so ${isSingular ? 'was' : 'were'} ${names}, from the same snapshot`;
  throw new E2dError(
    `Refusing to start a second cluster (S2). This node was restored manually ${reason}.`,
    {
      code: 'E2D_DATA_AT_STAKE',
      remedy: words`Restore on one node only, and let the others join it. ${{ action: 'stop', on: 'each of the others', withEtcd: true }}, move all of ${config.dataDir} aside, and ${{ action: 'start-again', on: 'each' }}.`,
    },
  );
}

/**
 * S15: throws `E2D_DATA_AT_STAKE` if a cluster rebuilt from this node has not served yet, and the
 * old cluster has quorum again. This e2d may have been frozen or lost power since it last checked.
 */
export async function refuseNeedlessRebuild({
  host,
  gossip,
  endpoints,
}: Pick<NodeResources<DiskHost>, 'host' | 'gossip' | 'endpoints'>): Promise<void> {
  const identity = await host.readIdentity();
  const { stage, plan } = identity?.plan ?? {};
  const { isRebuild, replaces } = plan?.snapshot ?? {};
  if (stage !== 'launched' || !isRebuild || identity?.memberId !== null) return;
  const formerPeers = () => (gossip?.peers() ?? []).filter(({ lineage }) => lineage === replaces);
  const probes = formerPeers().map(async ({ name, clientUrl, clusterId }) => {
    await requireQuorumOf(clusterId, endpoints.at(clientUrl), { timeoutMs: 1_000 });
    return name;
  });
  // A firewall may block etcd's ports and still let gossip through (S1).
  const serving = await Promise.any(probes).catch(() => formerPeers().find(runsWithQuorum)?.name);
  if (serving === undefined) return;
  throw new E2dError(
    `Refusing to start a second cluster (S15): ${serving} reports that the original cluster ` +
      'has quorum again.',
    { code: 'E2D_DATA_AT_STAKE', remedy: 'This node rejoins it automatically.' },
  );
}
