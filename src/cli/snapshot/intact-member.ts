import { memberName } from '../../../machines/quorum.ts';
import type { StatusReport } from '../../../machines/status-report.ts';
import type { EtcdEndpoint } from '../../adapters/etcd/client/endpoint.ts';
import type { EndpointPool } from '../../adapters/etcd/client/endpoint-pool.ts';
import { systemClock } from '../../base/clock/clock.ts';
import { Arbiter } from '../../cluster/backup/disputes/arbiter.ts';
import { DamagedMemberError } from '../../cluster/backup/disputes/damaged-member-error.ts';
import { pooledMembers, seatOf } from '../../cluster/backup/disputes/other-members.ts';

/** S38: a file or another backup store has no verdicts, so those in the node's status decide. */
export async function intactMember(
  { own, endpoints }: { readonly own: EtcdEndpoint; readonly endpoints: Pick<EndpointPool, 'at'> },
  report: StatusReport | null,
  { signal, warn }: { readonly signal: AbortSignal; readonly warn: (message: string) => void },
): Promise<EtcdEndpoint> {
  const names = report?.snapshots?.health?.damagedMembers ?? [];
  if (names.length === 0) return own;
  const { clusterId, voters } = await seatOf(own, signal);
  const damaged = voters.filter((voter) => names.includes(memberName(voter))).map(({ id }) => id);
  const otherMembers = pooledMembers(endpoints);
  const arbiter = new Arbiter({ otherMembers, clock: systemClock, onProblem: warn });
  await arbiter.verdicts.record(damaged, 'damaged', { clusterId, signal });
  const intact = await arbiter
    .withIntactMember(own, signal, async (member) => member)
    .catch((error: unknown) => {
      if (error instanceof DamagedMemberError) return null;
      throw error;
    });
  if (intact === own) return own;
  const cause = `The member at ${own.url} is damaged (S38)`;
  warn(
    intact
      ? `${cause}, so the snapshot is taken from ${intact.url}.`
      : `${cause}, and no intact member answers. The snapshot may have damaged values.`,
  );
  return intact ?? own;
}
