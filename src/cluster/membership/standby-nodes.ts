import type { ClusterRecord, Member } from '../../../machines/facts.ts';
import { isNodeOfMember } from '../../../machines/quorum.ts';
import type { StatusReport } from '../../../machines/status-report.ts';

/** Returns the standby nodes that could join, according to gossip. May include the queried node. */
export function standingBy(
  report: StatusReport | null,
  members: readonly Member[],
  { leaving = [] }: Pick<ClusterRecord, 'leaving'>,
): readonly string[] {
  if (report === null) return [];
  const { node: local, etcd, peers } = report;
  const nodes = [
    ...(local.state.startsWith('active.deciding')
      ? [{ name: local.name, peerUrl: '', clientUrl: etcd.clientUrl }]
      : []),
    ...peers.filter(({ liveness, status }) => liveness === 'alive' && status === 'surveying'),
  ];
  return nodes
    .filter((node) => !members.some((member) => isNodeOfMember(node, member)))
    .map(({ name }) => name)
    .filter((name) => !leaving.some((one) => one.name === name))
    .toSorted();
}
