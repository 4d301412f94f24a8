import type { MemberId } from '../../../machines/facts.ts';
import { memberName } from '../../../machines/quorum.ts';
import type { StatusReport } from '../../../machines/status-report.ts';
import type { EtcdEndpoint } from '../../adapters/etcd/client/endpoint.ts';
import type { EndpointPool } from '../../adapters/etcd/client/endpoint-pool.ts';
import {
  pooledMembers,
  seatOf,
  withOtherVoters,
} from '../../cluster/backup/disputes/other-members.ts';

/** S38: a file or another backup store has no verdicts, so those in the node's status decide. */
export async function intactMember(
  { own, endpoints }: { readonly own: EtcdEndpoint; readonly endpoints: Pick<EndpointPool, 'at'> },
  report: StatusReport | null,
  { signal, warn }: { readonly signal: AbortSignal; readonly warn: (message: string) => void },
): Promise<EtcdEndpoint> {
  const names = report?.snapshots?.health?.damagedMembers ?? [];
  if (names.length === 0) return own;
  const seat = await seatOf(own, signal);
  const isDamaged = (memberId: MemberId) =>
    seat.voters.some((voter) => voter.id === memberId && names.includes(memberName(voter)));
  if (!isDamaged(seat.memberId)) return own;
  const other = await withOtherVoters(pooledMembers(endpoints), { ...seat, signal }, async (all) =>
    all.find(({ memberId, hasQuorum }) => hasQuorum && !isDamaged(memberId)),
  );
  const cause = `The member at ${own.url} is damaged (S38)`;
  warn(
    other
      ? `${cause}, so the snapshot is taken from ${other.endpoint.url}.`
      : `${cause}, and no intact member answers. The snapshot may have damaged values.`,
  );
  return other?.endpoint ?? own;
}
