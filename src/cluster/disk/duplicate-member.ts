import type { HostCheck } from '../../../machines/disk-facts.ts';
import { isLoopbackPeerUrl, isSameAddress } from '../../../machines/quorum.ts';
import type { EndpointPool } from '../../adapters/etcd/client/endpoint-pool.ts';
import { clientUrlAt, hostOf } from '../../base/config/host-of.ts';
import type { NodeConfig } from '../../base/config/node-config.ts';

const statusTimeoutMs = 1_000;

/**
 * S22: adds to a host check the URL at which another etcd runs as the same member as the local
 * data. This is checked only for a single-member cluster whose recorded address differs from this
 * machine's. In larger clusters, the other members detect it.
 */
export async function withDuplicateMember(
  hostCheck: HostCheck,
  { urls }: Pick<NodeConfig, 'urls'>,
  endpoints: Pick<EndpointPool, 'at'>,
): Promise<HostCheck> {
  const { data } = hostCheck;
  if (data.kind !== 'readable' || data.member === null) return hostCheck;
  const { listedAt, members = [], member } = data;
  if (listedAt === undefined || members.length !== 1 || isLoopbackPeerUrl(listedAt))
    return hostCheck;
  if (isSameAddress(listedAt, urls.peerAdvertise)) return hostCheck;
  const runsAt = clientUrlAt(hostOf(listedAt), urls.clientAdvertise);
  if (runsAt === urls.clientAdvertise) return hostCheck;
  const status = await endpoints
    .at(runsAt)
    .status({ timeoutMs: statusTimeoutMs })
    .catch(() => null);
  const isSameMemberId =
    status?.memberId === member.memberId && status.clusterId === member.clusterId;
  return isSameMemberId ? { ...hostCheck, data: { ...data, runsAt } } : hostCheck;
}
